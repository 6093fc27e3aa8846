"""Compares a student's rule with the lesson's own, in random runs of the protocol's larger model.

A step's small model cannot show every mistake. With three voters, for example, half of the votes are also a majority.
The larger model has five members and a joiner, which is too many for a complete search, so TLC makes random runs of it.

Those runs follow the lesson's rule. Whenever they evaluate it, TLC also evaluates the student's rule in the same state,
and stops at the first difference. That finds more mistakes than runs which follow the student's rule, because a wrong
rule differs from the right one far more often than it goes on to violate a guarantee.

Two rules agree if they allow the same steps. So if a rule only gives a value, such as `Abcast!NextByNumber`, TLC
compares the actions of its module that use the value. A student may then drop a condition which those actions check
anyway. If the module has no such action, TLC compares the values.

To do all this, TLC gets a copy of the rule's module in which each compared definition exists several times:

    1ommit(s) == ...    the student's version, in the lines that the rule had, so that an error names the right line
    0ommit(s) == ...    the lesson's version
    Commit(s) == CASE (they agree, or else print how they differ and stop) -> 0ommit(s)
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from textwrap import shorten
from typing import Any, Final

import attrs

from vsync.errors import InputError
from vsync.files.locate import module_folders
from vsync.jobs.interrupts import exit_on_signals
from vsync.learn.rules import definition_of, module_of
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.tla.changes import describe
from vsync.modelcheck.tla.tla_source import (
    Module,
    definitions_behind,
    extended,
    modules_used,
    names_in,
    without_comments,
)
from vsync.modelcheck.tla.values import Function, as_text, differences, read_value
from vsync.modelcheck.tlc.reached import FIRST_REGISTER
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcResult, TlcRun, search

LESSON: Final = "0"
STUDENT: Final = "1"
_PRINTING: Final = "2"
"""Each version of a definition has one of these characters in place of the first letter of its name.

The printing version gives the student's value, and prints both values if they differ.
"""
_SHARE_OF_RUNS: Final = 3
"""The larger model's number of runs is divided by this, because a student is waiting for the result."""
_ROOT: Final = "VsyncComparison"
_USED: Final = '"vsync: used"'
"""TLC prints this once in each run that evaluates the rule."""
_WIDTH_MAX: Final = 240


@attrs.frozen(kw_only=True)
class Difference:
    """A place at which the two rules differ.

    `sentence` says how they differ. `values` has the arguments and variables that the rules read there, each as a line
    such as `replies[s1] = {s1, s3}`.
    """

    sentence: str
    values: list[str]


@attrs.frozen(kw_only=True)
class Comparison:
    """The outcome of the random runs. `is_rule_used` says whether any of them has evaluated the rule.

    Without a `difference`, the rules agree only if the verdict of `tlc` is HOLDS. Otherwise TLC has met an error.
    """

    is_rule_used: bool
    difference: Difference | None
    tlc: TlcResult


def larger_model(small: Model, models: Sequence[Model]) -> Model | None:
    """Return the `AnySize` model that checks the same module as a step's small model, or None if there is none."""
    return next((each for each in models if each.name.endswith("AnySize") and each.checks == small.checks), None)


def random_runs(model: Model) -> RandomRuns:
    """Return the runs to make of a larger model. They have the model's own seed, so a rule always gets one verdict."""
    assert model.random is not None, "a model of any size is too large for a complete search"
    return attrs.evolve(model.random, runs=max(1, model.random.runs // _SHARE_OF_RUNS))


def compared(rule: str, text: str, model: Model, folder: Path, seconds: float | None) -> Comparison:
    """Compare the student's ``text`` with the lesson's version of a ``rule``, in random runs of a larger ``model``.

    TLC's input is written into ``folder``. Raises ``EngineTimeout`` if TLC needs more than ``seconds``.
    """
    copy = _ComparingModule(rule, text)
    (folder / module_of(rule).name).write_text(copy.text(), encoding="utf-8")

    # The model's own properties hold of the lesson's rule, so checking them would only take time. One invariant takes
    # their place. A register of TLC remembers whether the current run has used the rule, and the invariant clears that
    # register in the first states of each run. An ASSUME would be simpler, but cannot set a register for random runs.
    clears = f'VsyncClears == TLCGet("level") > 2 \\/ TLCSet({FIRST_REGISTER}, FALSE)'
    root = folder / f"{_ROOT}.tla"
    root.write_text(f"---- MODULE {_ROOT} ----\nEXTENDS {model.module.stem}, TLC\n{clears}\n====\n", encoding="utf-8")
    sections = {name: words for name, words in model.configuration.sections.items() if name != "PROPERTIES"}
    configuration = attrs.evolve(model.configuration, sections=sections | {"INVARIANTS": ("VsyncClears",)})
    root.with_suffix(".cfg").write_text(configuration.text(), encoding="utf-8")

    # `run_tlc` would start Java a second time to check the model's assumptions, which the rule cannot affect.
    run = TlcRun(
        module=root,
        config=root.with_suffix(".cfg"),
        options=(*random_runs(model).options, "-deadlock"),
        library=module_folders(),
        deadline=None if seconds is None else time.monotonic() + seconds,
        heap_mb=1024,
        brief=True,
    )
    with exit_on_signals():
        tlc = search(run, 1, lambda _: None)
    return Comparison(is_rule_used=_USED in tlc.printed, difference=copy.difference_in(tlc.printed), tlc=tlc)


def is_action(rule: str) -> bool:
    """Return whether a definition such as `Flush!Confirm` describes a step, as opposed to a value in one state."""
    return _has_primes(rule.partition("!")[2], _modules_of(rule))


def head_of(rule: str) -> str:
    """Return the name and the parameters of a definition: `Confirm(p, k)` for `Flush!Confirm`."""
    return " ".join(definition_of(rule).partition("==")[0].split())


def version_of(text: str, names: Sequence[str], version: str) -> str:
    """Return a TLA+ text in which each of ``names`` has the character ``version`` in place of its first letter.

    The names keep their lengths, because the column of a conjunct decides to which list it belongs.
    """
    return re.sub(rf'(?<![\w."])(?:{"|".join(names)})\b', lambda name: version + name[0][1:], text)


def _modules_of(rule: str) -> dict[str, Module]:
    """Return the module of a rule and all modules that it extends."""
    path = module_of(rule)
    return extended(path.stem, modules_used(path, module_folders()))


def _has_primes(name: str, modules: Mapping[str, Module]) -> bool:
    return any(re.search(r"'|\bUNCHANGED\b", body) for body in definitions_behind(name, modules, {}))


class _ComparingModule:
    """Writes the copy of a rule's module that compares the two rules, and reads what that copy has printed."""

    def __init__(self, rule: str, student_text: str) -> None:
        self.rule = rule
        self.student_text = student_text.rstrip()
        self.module, _, self.name = rule.partition("!")
        self.modules = _modules_of(rule)
        self.variables = [name for each in self.modules.values() for name in each.variables]
        self.is_action = _has_primes(self.name, self.modules)

        # `values` collects the rule, and each definition whose value depends on the rule. `actions` collects the
        # actions that use one of those definitions. If the rule is itself an action, only the rule is compared.
        values = [self.name]
        self.actions = [self.name] if self.is_action else []
        for name, definition in self.modules[self.module].definitions.items():
            if not self.is_action and names_in(definition.body) & {*values}:
                (self.actions if _has_primes(name, self.modules) else values).append(name)
        self.compared = self.actions or [self.name]
        self.copied = [*dict.fromkeys([*values, *self.actions])] if self.actions else [self.name]

    def text(self) -> str:
        """Return the text of the module."""
        module = module_of(self.rule).read_text(encoding="utf-8")
        for name in self.copied:
            original = definition_of(f"{self.module}!{name}")
            module = module.replace(f"\n{original}", "\n" + "\n".join(self._versions(name, original)) + "\n", 1)
        return module

    def _versions(self, name: str, original: str) -> Iterator[str]:
        """Yield the definitions that take the place of the ``original`` text of one definition."""
        head = head_of(f"{self.module}!{name}")
        lesson, student, printing = (version_of(head, [name], each) for each in (LESSON, STUDENT, _PRINTING))
        yield version_of(self.student_text if name == self.name else original, self.copied, STUDENT)
        yield version_of(original, self.copied, LESSON)
        if name == self.name:
            yield "LOCAL VsyncTlc == INSTANCE TLC"
        if name != self.name:
            yield version_of(original, self.copied, _PRINTING)
        elif not self.is_action:
            prints = f"{self._prints_call()} /\\ {_prints('lesson', lesson)} /\\ {_prints('student', student)}"
            yield f"{printing} == IF {lesson} # {student} /\\ {prints} THEN {student} ELSE {student}"
        if name not in self.compared:
            yield f"{head} == {lesson}"
            return

        only_lesson, only_student = f"{lesson} /\\ ~ {student}", f"{student} /\\ ~ {lesson}"
        differs = f"(ENABLED ({only_lesson})) \\/ (ENABLED ({only_student}))"
        if self.is_action:
            explains = [self._prints_call(), self._prints_step("lesson", only_lesson)]
            explains.append(self._prints_step("student", only_student))
        elif self.actions:  # evaluating the third version prints the calls of the rule that give another value
            explains = [f"~ (ENABLED ({printing} /\\ FALSE))"]
        else:
            differs = f"{lesson} # {student}"
            explains = [f"{printing} = {student}"]
        stops = " /\\ ".join([_prints("differs", f'"{name}"'), *explains, 'VsyncTlc!Assert(FALSE, "they differ")'])
        # The first use of the rule in each run is printed. Uses in the first states are not counted, because the
        # register may have no value yet.
        is_counted = f'VsyncTlc!TLCGet("level") <= 3 \\/ VsyncTlc!TLCGet({FIRST_REGISTER})'
        counts = f"VsyncTlc!PrintT({_USED}) /\\ VsyncTlc!TLCSet({FIRST_REGISTER}, TRUE)"
        yield f"{head} == CASE ({is_counted} \\/ ({counts})) /\\ (IF {differs} THEN {stops} ELSE TRUE) -> {lesson}"

    @property
    def _parameters(self) -> tuple[str, ...]:
        return self.modules[self.module].definitions[self.name].parameters

    def _prints_call(self) -> str:
        """Return a formula that prints the arguments of the rule, and the variables that either version reads."""
        text = without_comments(self.student_text)
        behind = (definitions_behind(name, self.modules, {}) for name in {self.name, *_names_read(text)})
        read = {name for bodies in behind for body in bodies for name in _names_read(body)} | _names_read(text)
        pairs = ", ".join(f'<<"{name}", {name}>>' for name in self.variables if name in read)
        arguments = ", ".join(self._parameters)
        return _prints("arguments", f"<<{arguments}>>") + " /\\ " + _prints("state", f"<<{pairs}>>")

    def _prints_step(self, label: str, action: str) -> str:
        """Return a formula that prints the state after a step of an action, or nothing if the action is disabled."""
        # An action may leave some variables to its caller. Those keep their values here, so that TLC can print them.
        completed = "".join(f" /\\ ({name}' = {name} \\/ TRUE)" for name in self.variables)
        state = ", ".join(f"{name} |-> {name}'" for name in self.variables)
        return f"((ENABLED ({action}{completed} /\\ {_prints(label, f'[{state}]')})) \\/ TRUE)"

    def difference_in(self, printed: Sequence[str]) -> Difference | None:
        """Return the difference that TLC has printed, or None if the rules have agreed so far."""
        found: dict[str, Any] = {}
        for line in printed:
            if labelled := re.match(r'<<\s*"vsync: (\w+)"', line):
                with suppress(InputError):  # TLC prints a very large set as a formula, which we cannot read
                    found.setdefault(labelled[1], read_value(line)[1])
        if "differs" not in found:
            return None
        arguments = dict(zip(self._parameters, found.get("arguments", ()), strict=False))
        values = [f"{name} = {as_text(value)}" for name, value in arguments.items()]
        for name, value in found.get("state", ()):
            process = next(iter(arguments.values()), None)
            if isinstance(value, Function) and process in value:  # the other processes' entries would only distract
                values.append(f"{name}[{as_text(process)}] = {describe(value[process])}")
            else:
                values.append(f"{name} = {describe(value)}")
        call = f"{self.name}({', '.join(map(describe, arguments.values()))})" if arguments else self.name
        return Difference(sentence=self._sentence(call, found), values=[shorten(each, _WIDTH_MAX) for each in values])

    def _sentence(self, call: str, found: Mapping[str, Any]) -> str:
        """Return how the two rules differ in one ``call``. ``found`` has the printed values by their labels."""
        if "lesson" in found and "student" in found:
            subject, student, lesson = f"{call} gives", found["student"], found["lesson"]
            if self.is_action and (first := next(differences(student, lesson), None)):
                path, student, lesson = first
                assert isinstance(path, tuple), "it has the variable, and the keys within its value"
                subject = f"the step {call} sets {path[0]}{''.join(f'[{as_text(key)}]' for key in path[1:])} to"
            return f"{subject} {_brief(student)} with your rule, and {_brief(lesson)} with the lesson's"
        if self.is_action and "student" in found:
            return f"your rule allows a step {call} that the lesson's rule does not allow"
        if self.is_action and "lesson" in found:
            return f"the lesson's rule allows a step {call} that your rule does not allow"
        return f"{found['differs']} has another result with your rule than with the lesson's"


def _prints(label: str, expression: str) -> str:
    return f'VsyncTlc!PrintT(<<"vsync: {label}", {expression}>>)'


def _names_read(formula: str) -> set[str]:
    """Return the names in a formula, except for variables that it only leaves unchanged."""
    return names_in(re.sub(r"UNCHANGED\s*(?:<<.*?>>|\w+)", "", formula, flags=re.DOTALL))


def _brief(value: Any) -> str:
    """Return a value as a sentence shows it. None stands for an entry that a function or list does not have."""
    if value is None:
        return "nothing"
    text = as_text(value)
    return text if len(text) <= _WIDTH_MAX // 3 else shorten(describe(value), _WIDTH_MAX)
