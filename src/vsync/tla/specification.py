"""A TLA+ module with its constants, and a run that is checked against it step by step."""

from __future__ import annotations

import difflib
import os
import re
import warnings
import weakref
from collections import Counter
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Final

from vsync.check.histories.verdict import Undecided
from vsync.errors import InputError
from vsync.files.locate import module_folders
from vsync.modelcheck.evaluator.client import Evaluator
from vsync.modelcheck.evaluator.messages import CannotEvaluate, Edge, Lineage, ModelSource, State, TooSlow
from vsync.modelcheck.evaluator.values import NULL, Named
from vsync.modelcheck.tla.configurations import Configuration, refuse_ignored
from vsync.modelcheck.tla.settable import settable_names
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tla.tla_source import Module
from vsync.modelcheck.tla.values import STRING
from vsync.modelcheck.tlc.pluscal import stale_translations
from vsync.tla.values import in_python, named

ANSWERS_MAX: Final = 30_000
"""After so many, the answers and the states of earlier runs are forgotten."""
_MAY_DECLINE: Final = "The code has changed nothing. If it may decline this step, let a rule tell it when it is taken."


class Specification:
    """A TLA+ module with values for its constants. TLC starts when it is first used.

    The configuration gives the initial predicate, the next-state relation and the invariants. By default those are
    ``Init``, ``Next`` and none. Its other sections are left out, since they are about TLC's search. So a
    constraint does not end a run, and temporal properties are not checked. A warning says so, unless you give a
    ``config`` without ``PROPERTY``.

    Args:
        module: The ``.tla`` file, from the working directory. For PlusCal, it must have the translation. The modules
            that it uses are found as ``vsync models`` finds them, also in ``VSYNC_TLA_LIBRARY``.
        config: The ``.cfg`` file. The default is the one with the module's name, if there is one.
        constants: Values for constants, in place of those of the configuration. They can also replace definitions,
            such as ``None == CHOOSE v : v \\notin Value``. Where the configuration has ``Quorum <- MCQuorum``,
            replace ``Quorum``. If the test needs a constant too, such as the number of nodes, keep it in Python and
            pass it here.
        unrecorded: The actions that may happen before and after any step, without being told, such as the loss of a
            message.

    Raises:
        InputError: A constant has no counterpart in TLA+. Other mistakes are raised at the first use.
    """

    def __init__(
        self,
        module: str | os.PathLike[str],
        *,
        config: str | os.PathLike[str] | None = None,
        constants: Mapping[str, Any] | None = None,
        unrecorded: Iterable[str] = (),
    ) -> None:
        self._module = Path(module).absolute()
        self._config = None if config is None else Path(config).absolute()
        self._constants = named(constants or {})
        self._unrecorded = names_in(unrecorded)
        self._session: Session | None = None

    def start(self, variables: Mapping[str, Any] | None = None) -> Run:
        """Begin a run without Hypothesis. Its method ``step(action, arguments, variables)`` checks the next step.

        Args:
            variables: The code's values of some variables. The run begins in any initial state that has them.

        Raises:
            AssertionError: There is no such state, or an invariant is false in it.
            InputError: The module, its configuration or a name has a mistake.
            EngineError: TLC cannot be started.
        """
        __tracebackhide__ = True
        run = Run(self._running())
        run._compare(named(variables or {}))
        return run

    def _running(self) -> Session:
        """Returns the session, which is started if there is none."""
        __tracebackhide__ = True
        if self._session is None or not self._session.evaluator.is_running:
            self._session = Session(self._module, *self._source(), self._unrecorded)
        return self._session

    def _close(self) -> None:
        """Ends the JVM. The next use starts a fresh one."""
        if self._session is not None:
            self._session.evaluator.close()
        self._session = None

    def _source(self) -> tuple[ModelSource, str]:
        """Reads the files. Returns the model, and the name of its relation unless a SPECIFICATION has that."""
        if not self._module.is_file():
            raise InputError(f"{self._module}: no such file: name a .tla file, as with Path(__file__).with_name(...)")
        sources, library = Sources.beside(self._module), module_folders()
        modules = sources.modules(self._module, library)
        configuration = self._configuration()
        for warning in (*stale_translations(modules.values()), *_unchecked(configuration, self._module.stem)):
            warnings.warn(warning, stacklevel=1)

        constants = {
            name: given for name, given in configuration.constants.items() if name not in dict(self._constants)
        }
        sections, relation = _used_sections(configuration)
        _refuse_unknown(dict(self._constants), modules, self._module.stem)
        source = ModelSource(
            name=self._module.stem,
            modules=modules,
            folders=sources.search_path(library),
            configuration=Configuration(constants=constants, sections=sections).text(),
            constants=self._constants,
            model_values=_model_values(constants.values(), modules.values()),
        )
        return source, relation

    def _configuration(self) -> Configuration:
        config = self._config or self._module.with_suffix(".cfg")
        if self._config is None and not config.exists():
            return Configuration(constants={}, sections={})
        refuse_ignored(config)
        return Configuration.read(config)


class Session:
    """One JVM with a model, and its answers so far. Most steps recur, in other examples and while one is shrunk.

    Attributes:
        runs: Those whose states must not be forgotten.
    """

    def __init__(self, module: Path, source: ModelSource, relation: str, unrecorded: tuple[str, ...]) -> None:
        __tracebackhide__ = True
        self.name = source.name
        self.evaluator = Evaluator(module)
        self.runs: weakref.WeakSet[Run] = weakref.WeakSet()
        self._answers: dict[tuple[Any, ...], Any] = {}
        try:
            self._evaluated(("load_actions", source, relation, unrecorded), "the module")
        except BaseException:
            self.evaluator.close()
            raise

    def ask(self, *question: Any, about: str = "the module") -> Any:
        """Returns what a method of the evaluator's `Actions` returns. An error says what it is `about`."""
        __tracebackhide__ = True
        answer = self._answers.get(question)
        if answer is None:
            answer = self._answers[question] = self._evaluated(question, about)
        return answer

    def forget_if_full(self) -> None:
        """Frees the memory of earlier runs. Call it only between two steps."""
        if len(self._answers) > ANSWERS_MAX:
            self._answers.clear()
            self._evaluated(("keep_only", {state for run in self.runs for state in run._states}), "the module")

    def _evaluated(self, question: tuple[Any, ...], about: str) -> Any:
        __tracebackhide__ = True
        try:
            return self.evaluator.ask(*question)
        except TooSlow as error:
            remedy = "use smaller constants, or let a rule of the test choose the arguments"
            raise Undecided(f"{self.name} is undecided at {about}, since {error}: {remedy}") from None
        except CannotEvaluate as error:
            raise InputError(f"{self.name}: TLC cannot evaluate {about}: {error}") from None
        except InputError as error:
            raise InputError(f"{self.name}: {error}") from None
        finally:
            while self.evaluator.warnings:
                warnings.warn(f"TLC warns: {self.evaluator.warnings.pop()}", stacklevel=1)


class Run:
    """The states in which the specification can be after the steps so far. Get one from ``Specification.start``."""

    def __init__(self, session: Session, chosen: Named = (), *, explains: bool = True) -> None:
        """Begins in the initial states with the `chosen` values. An explanation takes longer than many steps."""
        __tracebackhide__ = True
        self._session, self._explains = session, explains
        self._latest: tuple[str, Named] | None = None
        self._uncounted: list[tuple[Edge, ...]] = []  # the steps since the variables were last compared
        self._counts: Counter[Lineage] = Counter()
        self._states: tuple[State, ...] = ()
        states, broken = session.ask("start", chosen, about="the initial states")
        if not states and not chosen:
            raise InputError(f"{session.name} has no initial state: correct its initial predicate, or the constants")
        if not states:
            raise AssertionError(f"{session.name} has no initial state like {call_text('Init', chosen)}.")
        self._require_invariants(broken, "in an initial state")
        self._states = states
        session.runs.add(self)

    def step(
        self, action: str, arguments: Mapping[str, Any] | None = None, variables: Mapping[str, Any] | None = None
    ) -> None:
        """Check a step that the code has taken. After an error, the run is where it was before.

        Args:
            action: The name of a definition that the next-state relation reaches.
            arguments: The values of some of its parameters, or of the variables of its ``\\E``.
            variables: The code's values of some variables after the step.

        Raises:
            AssertionError: The specification does not allow the step, a variable differs, or an invariant is false.
            InputError: A name is unknown, or TLC cannot evaluate the step.
            Undecided: The evaluation has taken a minute.
        """
        __tracebackhide__ = True
        before, compared = self._states, named(variables or {})
        try:
            self._take(action, named(arguments or {}))
            self._compare(compared)
        except BaseException:
            self._states, self._uncounted = before, []
            raise

    def _take(self, action: str, arguments: Named) -> None:
        """Takes a step, and checks the invariants."""
        __tracebackhide__ = True
        self._latest = action, arguments
        edges, broken = self._session.ask("step", self._states, action, arguments, about=f"the step {action}")
        if not edges:
            reason = self._session.ask("why_disabled", self._states, action, arguments) if self._explains else []
            raise _failure(f"{self._session.name} does not allow the step {call_text(action, arguments)}.", reason)
        if broken is not None:
            self._require_invariants(broken, f"after the step {call_text(action, arguments)}")
        self._states = tuple(sorted({after for _, after, _ in edges}))
        self._uncounted.append(edges)

    def _compare(self, variables: Named) -> None:
        """Keeps the states that have these values, and counts the steps that lead to those."""
        __tracebackhide__ = True
        matching = self._session.ask("matching", self._states, variables, about="the variables")
        if not matching:
            question = "why_different", self._states, variables, bool(self._latest)
            reason = self._session.ask(*question) if self._explains else []
            if self._explains and self._is_as_before(variables):
                reason = [*reason, _MAY_DECLINE]
            when = f"after the step {call_text(*self._latest)}" if self._latest else "at the start"
            raise _failure(f"The code differs from {self._session.name} {when}.", reason)
        self._states, reached = matching, set(matching)
        while self._uncounted:
            taken = [edge for edge in self._uncounted.pop() if edge[1] in reached]
            self._counts.update({lineage for _, _, lineage in taken})
            reached = {before for before, _, _ in taken}
        self._session.forget_if_full()

    def _is_as_before(self, variables: Named) -> bool:
        """Whether the code's values are those from before the steps that have not been compared yet."""
        before = tuple(sorted({state for state, _, _ in self._uncounted[0]})) if self._uncounted else ()
        return bool(before and self._session.ask("matching", before, variables, about="the variables"))

    def _require_invariants(self, broken: State | None, when: str) -> None:
        __tracebackhide__ = True
        if broken is not None:
            name, reason = self._session.ask("why_broken", broken) if self._explains else ("", [])
            headline = f"{self._session.name} violates its own invariant {name} {when}, which it allows."
            raise _failure(headline, reason)


def call_text(action: str, arguments: Named) -> str:
    """Returns a step for a message, such as `Put(k='a', v=0)`."""
    return f"{action}({', '.join(f'{name}={in_python(value)}' for name, value in arguments)})" if arguments else action


def names_in(names: Iterable[str]) -> tuple[str, ...]:
    """Returns some names, sorted. A string is one name, and not its letters."""
    return (names,) if isinstance(names, str) else tuple(sorted(names))


def _failure(headline: str, reason: Iterable[str]) -> AssertionError:
    return AssertionError("\n".join([headline, *reason]))


def _used_sections(configuration: Configuration) -> tuple[dict[str, tuple[str, ...]], str]:
    """Returns the sections that TLC gets, and the name of the relation unless a SPECIFICATION has that.

    A SYMMETRY or a VIEW would give different states one fingerprint.
    """
    given = configuration.sections
    sections = {name: given[name] for name in ("SPECIFICATION", "INVARIANTS") if name in given}
    if "SPECIFICATION" in sections:
        return sections, ""
    # TLC demands a NEXT. Given the real one, it would enumerate its constant sets at once, however large.
    init = given.get("INIT", ("Init",))
    return sections | {"INIT": init, "NEXT": init}, given.get("NEXT", ("Next",))[0]


def _unchecked(configuration: Configuration, module: str) -> list[str]:
    if properties := ", ".join(configuration.listed.properties):
        return [f"A test checks only the invariants of {module}. Check {properties} with `vsync models`."]
    return []


def _refuse_unknown(constants: Iterable[str], modules: Mapping[str, Module], root: str) -> None:
    """Raises InputError for a constant that TLC would ignore."""
    settable = settable_names(modules, root)
    for name in constants:
        if name not in settable:
            near = difflib.get_close_matches(name, settable, n=1)
            hint = f"did you mean {near[0]}?" if near else "correct or remove it"
            raise InputError(f"`constants` sets {name}, but {root} has no such constant: {hint}")


def _model_values(assignments: Iterable[str], modules: Iterable[Module]) -> frozenset[str]:
    """Returns the model values in a configuration. Raises InputError if a Python string could mean one, or a string."""
    values = " ".join(re.sub(r"^= \[ ?\w+ ?\]", "", each) for each in assignments if each.startswith("="))
    names = frozenset(re.findall(r"\w*[^\W\d]\w*", re.sub(STRING, "", values))) - {"TRUE", "FALSE", NULL[1]}
    for text in (values, *(module.plain for module in modules)):
        for string in re.findall(STRING, text):
            if string[1:-1] in names:
                raise InputError(
                    f"the specification has both the model value {string[1:-1]} and the string {string}, which are "
                    "the same in Python: give the constant with that model value another value, through `constants`"
                )
    return names
