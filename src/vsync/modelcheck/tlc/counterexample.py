"""Finds the action of each step of a counterexample, and the reason why its formula is violated.

For a step, TLC often names only `Next`. For a violation, it names only the invariant. To learn more, this module writes
the states of the counterexample into a generated TLA+ module. `embedded.counterexample_process` then has TLC evaluate
the subexpressions of those formulas in these states. Several nested definitions may be true of one step, and
`vsync.modelcheck.tla.actions` says after which of them the step is named.

If an action cannot be found, for example in a module with unusual syntax, the step keeps the name that TLC gave it. If
the reason for the violation cannot be found, the list of facts is empty. Nothing here affects a verdict.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Final

import attrs
import msgspec

from vsync.errors import EngineError, EngineStopped, InputError
from vsync.modelcheck.tla.actions import Actions
from vsync.modelcheck.tla.changes import describe_text
from vsync.modelcheck.tla.configurations import Configuration, constants_of, specified_by
from vsync.modelcheck.tla.placeholders import PLACEHOLDERS
from vsync.modelcheck.tla.tla_source import Definition, Module, modules_used
from vsync.modelcheck.tla.values import texts_of_state
from vsync.modelcheck.tlc.asking import ask_process
from vsync.modelcheck.tlc.engine_process import scratch_directory
from vsync.modelcheck.tlc.facts import MODULE, Answer, Call, Fact, Question
from vsync.modelcheck.tlc.reached import WATCH, watching
from vsync.modelcheck.tlc.tlc_output import TlcResult, TlcVerdict

ARGUMENTS_MAX: Final = 48
"""The largest number of characters for the arguments in an action's label. Further arguments are left out."""

_MODEL_VALUE: Final = re.compile(r'"(?:[^"\\]|\\.)*"|\w+ \|->|\b(?:TRUE|FALSE)\b|\b([^\W\d]\w*)')


@attrs.frozen(kw_only=True)
class Taken:
    """The action that one step of a counterexample has taken.

    Attributes:
        label: The action's name with its arguments, such as `Forward(p1)`.
        calls: The action's definition, and the definitions of the same name to which it delegates. The definitions in
            protocol modules come first, because a model's definition mostly just restricts when the step is allowed.
        replaced_by: The name of the definition that the configuration has put in place of the action, if any.
        chosen_by: The enclosing definitions that only choose between actions, the outermost first.
    """

    label: str
    calls: tuple[Call, ...] = ()
    replaced_by: str | None = None
    chosen_by: tuple[Call, ...] = ()


@attrs.frozen(kw_only=True)
class Evaluation:
    """The explanation of a counterexample: which action each step takes, and why the formula is violated.

    Attributes:
        steps: The action that led to each state after the first.
        back: The action that leads from the last state back to an earlier one, if the run has such a loop.
        facts: Why the violated formula is false.
        modules: The modules of the model.
        forbidden: The steps that only a planted bug or the user's edit allows. Each step is given by the number of the
            state to which it leads. None if there is neither a bug nor an edit, or if TLC cannot determine the steps.
        is_of_edit: Whether `forbidden` is about an edit, and not about a planted bug.
        specifying: The definitions that the SPECIFICATION or INIT of the model uses.
        flaw: A sentence that says why the run does not show the violation that TLC reports. It is normally empty.
    """

    steps: tuple[Taken, ...]
    back: Taken | None = None
    facts: tuple[Fact, ...] = ()
    modules: Mapping[str, Module]
    forbidden: tuple[int, ...] | None = None
    is_of_edit: bool = False
    specifying: frozenset[Definition] = frozenset()
    flaw: str = ""


def evaluated(
    module: Path,
    config: Path,
    tlc: TlcResult,
    *,
    library: Sequence[Path] = (),
    reaches: Sequence[str] = (),
    correct: Path | None = None,
    unedited: Mapping[str, str] | None = None,
) -> Evaluation:
    """Explains a counterexample: finds the action of each step, and the reason why the formula is violated.

    `tlc` is the result that `run_tlc` has returned for the same `module`, `config`, `library` and `reaches`.

    Two optional arguments also find the steps that only a planted bug or an edit allows. For a planted bug, `correct`
    is the configuration without the bug. After an edit, `unedited` maps the name of each edited module to its earlier
    text.
    """
    modules = modules_used(module, library)
    texts = {name: each.text for name, each in modules.items() if name in PLACEHOLDERS}
    ask = partial(_ask, module, library=library, reaches=reaches)
    plain = [Taken(label=state.action) for state in tlc.counterexample[1:]]
    specifying: frozenset[Definition] = frozenset()
    try:
        configuration = Configuration.read(config)
        actions = Actions(modules, module.stem, configuration.constants)
        sections = configuration.sections
        specifying = actions.behind(" ".join(sections.get("SPECIFICATION") or sections.get("INIT", ())))
        next_state = actions.next_of(specified_by(config))
        answer = ask(config, tlc, texts)
        actions.reached(next_state)
        taken = [_Chooser(actions, modules).taken(calls, actions.outermost(next_state)) for calls in answer.steps]
    except EngineStopped:
        raise
    except (EngineError, InputError, OSError, RecursionError):
        return Evaluation(steps=tuple(plain), modules=modules, specifying=specifying)
    forbidden = None
    only_steps = attrs.evolve(tlc, violated=None)
    if correct:
        forbidden = _forbidden_steps(tlc, answer, partial(ask, correct, only_steps, texts))
    elif unedited:
        forbidden = _forbidden_steps(tlc, answer, partial(ask, config, only_steps, {**texts, **unedited}))
    return Evaluation(
        steps=tuple(found or named for named, found in zip(plain, taken, strict=False)),
        back=None if tlc.loops_to in (None, len(tlc.counterexample)) else taken[-1],
        facts=tuple(answer.facts),
        modules=modules,
        forbidden=forbidden,
        is_of_edit=bool(unedited) and not correct,
        specifying=specifying,
        flaw=_flaw(tlc, answer),
    )


def _flaw(tlc: TlcResult, answer: Answer) -> str:
    """Returns a sentence that says why TLC's counterexample is not a real one, or an empty string if it seems sound.

    A false counterexample can occur if the configuration has a VIEW, since TLC may then join pieces of several runs.
    """
    if answer.holds and tlc.verdict.is_about_the_run and tlc.violated:
        return f"{tlc.violated} is true of this run."
    *earlier, back = answer.allowed
    stutters = tlc.loops_to is None or tlc.counterexample[tlc.loops_to - 1].text == tlc.counterexample[-1].text
    # If earlier steps seem forbidden too, the actions make random choices, which cannot be repeated.
    if not stutters and back is False and all(earlier):
        return f"No action leads from the last state back to that after step {tlc.loops_to}."
    return ""


def _forbidden_steps(tlc: TlcResult, with_bug: Answer, ask_without: Callable[[], Answer]) -> tuple[int, ...] | None:
    """Returns the steps of a counterexample that only a planted bug or an edit allows.

    `with_bug` says which steps the model allows. `ask_without` evaluates the same steps without the bug or the edit.
    Each step is given by the number of the state to which it leads. Returns None if the evaluation is inconclusive.
    """
    try:
        without_bug = ask_without()
    except EngineStopped:
        raise
    except (EngineError, InputError, OSError, RecursionError):
        return None
    pairs = list(zip(with_bug.allowed, without_bug.allowed, strict=True))
    if tlc.loops_to in (None, len(tlc.counterexample)):
        pairs.pop()  # no step leaves the last state
    forbidden = tuple(state for state, pair in enumerate(pairs, 2) if pair == (True, False))
    return forbidden if forbidden or all(allowed for _, allowed in pairs) else None


# ------------------------------------------------------------------------------------------------ what TLC is given


def _ask(
    module: Path,
    config: Path,
    tlc: TlcResult,
    texts: Mapping[str, str],
    library: Sequence[Path],
    reaches: Sequence[str],
) -> Answer:
    """Runs the child process that evaluates the model's formulas on the counterexample in `tlc`.

    `texts` maps names of modules to texts that are used instead of their files. Raises EngineError or OSError if the
    process gives no answer.
    """
    with scratch_directory("vsync-steps-") as scratch:
        for name, text in texts.items():
            (scratch / f"{name}.tla").write_text(text, encoding="utf-8")
        for name, text in _files_for_evaluation(module.stem, config, tlc):
            (scratch / name).write_text(text, encoding="utf-8")
        if reaches:
            watch, _ = watching(module, reaches, library, configuration=Configuration.read(config))
            (scratch / f"{WATCH}.tla").write_text(watch, encoding="utf-8")
        question = Question(
            root=WATCH if reaches else module.stem,
            folders=[str(folder.resolve()) for folder in (scratch, module.parent, *library)],
            loops_to=tlc.loops_to or len(tlc.counterexample),
            is_invariant=tlc.verdict is TlcVerdict.INVARIANT,
        )
        return ask_process("counterexample_process", question, Answer, module, scratch)


def _files_for_evaluation(root: str, config: Path, tlc: TlcResult) -> Iterator[tuple[str, str]]:
    """Yields the name and the text of each file of a generated model that passes a counterexample back to TLC.

    The initial states of that model are the states of the counterexample.
    """
    formula = tlc.violated if tlc.verdict.is_about_the_run else None
    states = [texts_of_state(state.text) for state in tlc.counterexample]
    variables = list(states[0])
    values = ",\n".join(f"<<{', '.join(state[name] for name in variables)}>>" for state in states)
    # A model value may have the name of a bound variable, so each gets a constant with a new name.
    model_values = sorted(set(filter(None, _MODEL_VALUE.findall(values))))
    values = _MODEL_VALUE.sub(lambda found: f"{MODULE}_{found[1]}" if found[1] else found[0], values)
    constants = [f"CONSTANT {MODULE}_{name}" for name in model_values]
    all_states, index = f"{MODULE}States!All", f"{MODULE}Index"
    modules = {
        f"{MODULE}States": ["EXTENDS Integers, TLC", *constants, f"All == <<{values}>>"],
        MODULE: [
            f"EXTENDS {root}",
            *constants,
            f"{MODULE}States == INSTANCE {MODULE}States",
            f"{MODULE}All == {all_states}",
            f"{MODULE}Specified == {specified_by(config)}",
            f"{MODULE}Violated == {formula or 'TRUE'}",
            f"{MODULE}Next == UNCHANGED {variables[0]}",
            f"{MODULE}Init == \\E {index} \\in DOMAIN {MODULE}All :",
            *(f"  /\\ {name} = {MODULE}All[{index}][{place}]" for place, name in enumerate(variables, 1)),
        ],
    }
    for name, lines in modules.items():
        yield f"{name}.tla", "\n".join([f"---- MODULE {name} ----", *lines, "====", ""])
    given = "".join(f"CONSTANT {MODULE}_{name} = {name}\n" for name in model_values)
    yield f"{MODULE}.cfg", f"{constants_of(config)}\n{given}INIT {MODULE}Init\nNEXT {MODULE}Next\n"


# ------------------------------------------------------------------------------------- choosing the action to show


@attrs.frozen
class _Chooser:
    """Chooses the action after which a step is named, among the nested definitions that are true of the step."""

    actions: Actions
    modules: Mapping[str, Module]

    def taken(self, calls: Sequence[Call], named: Sequence[Definition]) -> Taken | None:
        """Returns the action that a step has taken, or None if no candidate fits the step.

        `calls` are the definitions that are true of the step, and `named` are the candidates. The first true candidate
        is chosen, and a protocol's action is preferred. If that action only chooses between other actions, the search
        continues among them.
        """
        candidates = self._among(calls, named)
        of_protocols = [call for call in candidates if self.actions.is_of_protocols(self._definition(call))]
        for call in of_protocols or candidates:
            definition = self._definition(call)
            below = self.actions.used_by(definition)
            used = map(self._definition, self._among(call.within, below))
            if any(self.actions.dispatches(definition, each) for each in used):
                inner = self.taken(call.within, below)
                return inner and attrs.evolve(inner, chosen_by=(call, *inner.chosen_by))
            original = self.actions.original(definition)
            # A definition of another name is a helper, whose comment is about some part of the step.
            namesakes = (each for each in self._chain(call) if each.name == original.name)
            chain = sorted(namesakes, key=lambda each: not self.actions.stands_in_protocols(each.module))
            replaced_by = None if original == definition else definition.name
            return Taken(
                label=original.name + _argument_list(call.arguments), calls=tuple(chain), replaced_by=replaced_by
            )
        return None

    def _among(self, calls: Sequence[Call], named: Sequence[Definition]) -> list[Call]:
        """Returns the `calls` that apply one of the actions in `named`.

        The search also looks inside combinators, which are definitions that take an action as an argument.
        """
        found = []
        for call in calls:
            definition = self._definition(call)
            if self.actions.is_combinator(definition):
                found += self._among(call.within, named)
            elif definition in named and self.actions.changes(definition):
                found.append(call)
        return found

    def _chain(self, call: Call) -> Iterator[Call]:
        definition = self._definition(call)
        original = self.actions.original(definition)
        # The comment on a replacement describes the bug. The comment on the original says which step this is.
        renamed = zip(original.parameters, definition.parameters, strict=True)
        names = call.names | {old: call.names[new] for old, new in renamed if new in call.names}
        yield msgspec.structs.replace(call, module=original.module, name=original.name, names=names)
        inner = self._among(call.within, self.actions.used_by(definition))
        if len(inner) == 1 and self.actions.delegates(definition):
            yield from self._chain(inner[0])

    def _definition(self, call: Call) -> Definition:
        return self.modules[call.module].definitions[call.name]


def _argument_list(arguments: Sequence[str]) -> str:
    """Formats the arguments of an action, as in `(p1, 2)`. Arguments beyond `ARGUMENTS_MAX` characters become `...`."""
    words: list[str] = []
    for argument in map(describe_text, arguments):
        if len(", ".join([*words, argument])) > ARGUMENTS_MAX:
            words.append("...")
            break
        words.append(argument)
    return f"({', '.join(words)})" if words else ""
