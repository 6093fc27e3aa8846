"""Has TLC check a student's change of one definition of the specification.

`vsync.learn.rule_models.lesson_models` makes the model, which is small, and checks the guarantees that the rule is for.

That alone would accept a rule that never lets anything happen, such as `Deliverable(...) == FALSE`. So a step also
names states that must stay reachable, and the same run of TLC watches for them.

A small model also accepts some wrong rules, whose harm needs more processes or messages than it has. So a rule that
passes is then compared with the lesson's own rule, by `vsync.learn.rule_models.comparison`.
"""

from __future__ import annotations

import json
import re
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from textwrap import shorten
from typing import Any, Final

import attrs

from vsync.errors import EngineTimeout, InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.learn.counterexamples import run_of
from vsync.learn.lesson import Lesson
from vsync.learn.rule_models.comparison import LESSON, STUDENT, compared, head_of, is_action, larger_model, version_of
from vsync.learn.rule_models.lesson_models import OF_STEP, named_in, written_model
from vsync.learn.rules import FORMAT, UNDECIDED, Rule, definition_of, module_of
from vsync.modelcheck.catalog.digests import model_digests
from vsync.modelcheck.catalog.findings import described_steps
from vsync.modelcheck.catalog.models import Model, load_models
from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.tla_source import without_comments
from vsync.modelcheck.tla.values import read_state
from vsync.modelcheck.tlc.reached import Premise, reached_in
from vsync.modelcheck.tlc.tlc import TlcResult, TlcVerdict, run_tlc

SECONDS_MAX: Final = 60
_PLACE: Final = re.compile(r"[Ll]ine (\d+), col(?:umn)? \d+ to line \d+, col(?:umn)? \d+ (?:of module|in) (\w+)")
"""How TLC and its parser name a part of a module: its first line, and the module."""
_UNASSIGNED: Final = re.compile(
    r"does not assign (?P<names>[\w, ]+)\."
    r"|(?P<read>\w+) is read before it is assigned, in line (?P<line>\d+), column \d+ of module (?P<module>\w+)"
)
"""What `vsync.modelcheck.tlc.causes` says about variables without a value."""
_KEYS: Final = {"VsyncPremises": "reach", OF_STEP: "model"}
"""The modules in which TLC gets the formulas of a step, each with their key."""
_KINDS: Final = {
    r"\{|-?\d+\.\.": "a set", "<<": "a list", "TRUE|FALSE": "TRUE or FALSE", r"-?\d": "a number", r"\[": "a record",
}  # fmt: skip
"""How TLC begins to print a value of each kind, and what the lessons call that kind."""
_TRACED: Final = re.compile(r'<<\s*"vsync: (\w+)",\s*(.*?)\s*>>', re.DOTALL)
"""A label and a value, as the rule of ``_Edit.tracing`` prints them."""
_NO_SET: Final = re.compile(
    r"is an element of the \w+ (.*)|is in the \w+:? (.*)|quantifier bound (.*)|when S: (.*) is not enumerable"
    r"|compute cardinality of the value (.*)"
)
"""How TLC says that a value is used as a set, although it is none. The group that matches has the value."""
_NO_HARM: Final = "The small model has found no harm."
_ONLY_SMALL: Final = "only the small one was used."
_SPELLINGS: Final = {
    "≤": "<=", "≥": ">=", "≠": "#", "∧": "/\\", "∨": "\\/", "¬": "~", "⇒": "=>", "∀": "\\A", "∃": "\\E", "∈": "\\in",
    "∉": "\\notin", "’": "'", "′": "'", "“": '"', "”": '"', "−": "-", "–": "-", "\u00a0": "an ordinary space",
}  # fmt: skip
"""What to type for the signs that are copied from typeset text."""


def model_checked(
    rule: str,
    description: str,
    text: str,
    seconds: float | None = SECONDS_MAX,
    *,
    reach: Sequence[tuple[str, str]] = (),
) -> dict[str, Any]:
    """Check a model with this text in place of a definition. `description` and `reach` are those of a ``Rule``.

    The result has a `sentence`, which ends with any warnings, and one of these as its `verdict`:

    - "holds": nothing is violated, each state of `reach` is reached, and the text agrees with the lesson's rule in the
      larger model, if there is one;
    - "blocked": nothing is violated, but a state of `reach` is not reached;
    - "undecided": nothing is violated, but `reach` is empty, TLC is not done in time, the larger model cannot evaluate
      the text, or the text differs from the lesson's rule. A difference comes with the `values` that the rules read;
    - "violated": it also has the `violated` property, the `steps` of the counterexample, and, if that has service
      events, the `run` and the checker's `violations`;
    - "not judged": TLC cannot read or evaluate the text.

    Raises ``EngineError`` if TLC cannot run, and ``InputError`` as ``written_model`` does.
    """
    edit = _Edit.of(rule, text)
    watches = {
        Premise(name=f"Reach{number}", formula=formula, guarantees=()): words
        for number, (formula, words) in enumerate(reach)
    }
    with tempfile.TemporaryDirectory(prefix="vsync-rule-") as directory:
        folder = Path(directory)
        models = load_models(spec_directory())
        model = written_model(description, models, folder)
        library = (folder, *module_folders())
        search = partial(run_tlc, model.module, model.config, library=library, timeout_seconds=seconds, brief=True)
        # The comparison gets its own time limit, because it also runs after the small model has run out of time.
        compare = partial(_after_comparison, edit, larger_model(model, models), folder, seconds and SECONDS_MAX)
        edit.write(folder, edit.text)
        try:
            tlc = search(premises=[*watches])
        except EngineTimeout:
            sentence = (
                f"TLC has found no violation in the small system in {seconds} s, but is not done, so your rule may "
                "still be wrong. Does it let a process try again without end? Then there are infinitely many states."
            )
            return compare("undecided", sentence)
        warnings = "".join(f" Warning: {edit.without_places(each)}" for each in tlc.warnings)
        if tlc.verdict is TlcVerdict.HOLDS:
            verdict, sentence = _without_violation(tlc, watches, Configuration.read(model.config))
            found = {"verdict": verdict, "sentence": sentence} if verdict == "blocked" else compare(verdict, sentence)
            return found | {"sentence": found["sentence"] + warnings}
        if not (tlc.violated and tlc.counterexample):
            problem = edit.problem(tlc, partial(_traced_error, edit, folder, search))
            return {"verdict": "not judged", "sentence": problem.replace(directory, "")}
        result = ModelResult(model=model, tlc=tlc, reasons=())
        steps = [[step.action, *step.changes] for step in described_steps(result, library=library)[1:]]
        length = "one step" if len(steps) == 1 else f"{len(steps)} steps"
        sentence = f"TLC finds a run of {length} that violates {tlc.violated}.{warnings}"
        found = {"verdict": "violated", "sentence": sentence, "violated": tlc.violated, "steps": steps}
        return found | run_of([read_state(state.text) for state in tlc.counterexample], tlc.violated, folder)


def recording_of(lesson: Lesson) -> bytes | None:
    """Return the file with TLC's results for the rules of a lesson and their suggested changes, if it has any.

    Raises ``InputError`` for a change that TLC cannot check, and for a state that not even the unchanged rule reaches.
    """
    checks: list[dict[str, Any]] = []
    for step in (step for step in lesson.steps if "model" in step.keys):
        rule = Rule.of(step)
        for text in rule.texts:
            result = model_checked(rule.name, rule.model, text, None, reach=rule.reach)
            if text == rule.text and rule.reach and result["verdict"] in ("blocked", "not judged"):
                with step.at("reach"):
                    raise InputError(f"correct `reach`, since the unchanged rule fails: {result['sentence']}")
            if result["verdict"] == "not judged":
                with step.at("rule"):
                    raise InputError(f"correct the `try` that gives this rule:\n{text}{result['sentence']}")
            checks.append({"model": rule.model, "text": text, "reach": rule.reach, "result": result})
    if not checks:
        return None
    digests = digests_of([each["model"] for each in checks], load_models(spec_directory()))
    return (json.dumps(FORMAT | {"digests": digests, "checks": checks}, indent=1) + "\n").encode()


def digests_of(descriptions: Sequence[str], models: Sequence[Model]) -> dict[str, str]:
    """Return the digests of steps' small and larger models. A result depends on all of a model, not just the rule."""
    small = [named_in(each, models) for each in dict.fromkeys(descriptions)]
    larger = [model for each in small if (model := larger_model(each, models))]
    return model_digests([*small, *larger], module_folders())


def _without_violation(tlc: TlcResult, watches: Mapping[Premise, str], config: Configuration) -> tuple[str, str]:
    """Return the verdict and the sentence of a whole search that has found no violation."""
    reached = {*reached_in(tlc.printed)}
    missed = [words for watch, words in watches.items() if watch.label not in reached]
    if tlc.distinct == 1:
        return "blocked", "Nothing can happen: the system never leaves its first state. So it violates nothing, either."
    tried = f"TLC has tried all {tlc.distinct:,} states of this small system, and found no violation."
    if missed:
        return "blocked", f"There is no longer any run in which {missed[0]}. {tried}"
    if not watches:
        return "undecided", f"{tried} {_limits(config)} {UNDECIDED}"
    return "holds", f"{tried} The system can still do its work. {_limits(config)}"


def _after_comparison(
    edit: _Edit, larger: Model | None, folder: Path, seconds: float | None, verdict: str, sentence: str
) -> dict[str, Any]:
    """Compare the student's rule with the lesson's, and return the final result of the check.

    ``verdict`` and ``sentence`` come from the small model, which has found nothing wrong. The comparison can change
    the verdict only to "undecided", since a rule that differs from the lesson's may be right too.
    """
    if larger is None:
        return {"verdict": verdict, "sentence": f"{sentence} This module has no larger model, so {_ONLY_SMALL}"}
    if edit.text == definition_of(edit.rule).rstrip():
        return {"verdict": verdict, "sentence": sentence}
    try:
        comparison = compared(edit.rule, edit.text, larger, folder, seconds)
    except EngineTimeout:
        late = f"TLC could not compare your rule with the lesson's in a larger system within {seconds} s."
        return {"verdict": "undecided", "sentence": f"{late} {_NO_HARM} {sentence}"}
    if difference := comparison.difference:
        differs = (
            f"Your rule differs from the lesson's. In a random run of a larger system, {difference.sentence}. "
            "The small model has found no harm in that, but it cannot show every mistake."
        )
        return {"verdict": "undecided", "sentence": f"{differs} {sentence}", "values": difference.values}
    if comparison.tlc.verdict is not TlcVerdict.HOLDS:
        problem = edit.problem(comparison.tlc, lambda: None).replace(str(folder), "")
        fails = "TLC cannot evaluate your rule in a larger system, so it cannot compare the rule with the lesson's."
        return {"verdict": "undecided", "sentence": f"{fails} {problem} {_NO_HARM} {sentence}"}
    if not comparison.is_rule_used:
        return {"verdict": verdict, "sentence": f"{sentence} The larger model does not use this rule, so {_ONLY_SMALL}"}
    agrees = "Your rule also agrees with the lesson's in random runs of a larger system."
    return {"verdict": verdict, "sentence": f"{sentence} {agrees}"}


def _traced_error(edit: _Edit, folder: Path, search: Callable[[], TlcResult]) -> tuple[int, str | None] | None:
    """Find the line of the student's rule that causes an error for which TLC names no such line.

    TLC searches again, and prints each line that it enters and each value that the rule gives. If the error occurs
    within the rule, the result is the last line entered, and None. If the rule gives another kind of value than the
    lesson's, the result is line 1 and a sentence that says so. Otherwise the result is None.
    """
    edit.write(folder, edit.tracing())
    try:
        printed = search().printed
    except EngineTimeout:
        return None
    line = None  # the line that TLC is evaluating, or None outside the rule
    for label, value in (found.groups() for each in printed if (found := _TRACED.fullmatch(each))):
        if label == "lesson":
            line, right = 1, value
        elif label == "line" and line:
            line = int(value)
        elif label == "student":
            line = None
            for expected, given in zip(_kinds_in(right), _kinds_in(value), strict=False):
                if expected != given:
                    return 1, f"this rule must give {expected}, but it gives {shorten(value, 60)}"
    return (line, None) if line else None


def _kinds_in(value: str) -> Iterator[str]:
    """Yield the kind of a value that TLC has printed, and then a more exact kind if the value has elements.

    For `{1, 2}`, these are "a set" and "a set in which each element is a number".
    """
    if kind := _kind_of(value):
        yield kind
    opening = re.match(r"(?:\{|<<)\s*", value)
    if opening and (element := _kind_of(value[opening.end() :])):
        yield f"{kind} in which each element is {element}"


def _kind_of(value: str) -> str | None:
    return next((kind for start, kind in _KINDS.items() if re.match(start, value)), None)


@attrs.frozen(kw_only=True)
class _Edit:
    """The student's `text` for a `rule`. TLC counts the lines of the whole module, and the editor those of the text."""

    rule: str
    text: str
    before: str  # the module's text before the rule
    after: str

    @classmethod
    def of(cls, rule: str, text: str) -> _Edit:
        before, _, after = module_of(rule).read_text(encoding="utf-8").partition(f"\n{definition_of(rule)}")
        return cls(rule=rule, text=text.rstrip(), before=before, after=after)

    def write(self, folder: Path, text: str) -> None:
        """Write the module into a folder, with a text in place of the rule."""
        (folder / module_of(self.rule).name).write_text(f"{self.before}\n{text}\n{self.after}", encoding="utf-8")

    def tracing(self) -> str:
        """Return a version of the student's rule that prints what ``_traced_error`` needs.

        It prints the value of the lesson's rule, then the number of each line with a conjunct that TLC enters, and
        last its own value. The value of an action is whether it is enabled.
        """

        def prints(label: str, expression: object) -> str:
            return f'VsyncPrinter!PrintT(<<"vsync: {label}", {expression}>>)'

        lines = []
        codes = without_comments(self.text).split("\n")
        for number, (line, code) in enumerate(zip(self.text.split("\n"), codes, strict=True), start=1):
            if bullet := re.match(r"\s*/\\", code):
                lines.append(f"{bullet[0]} {prints('line', number)}")
            lines.append(line)
        names, head = [self.rule.partition("!")[2]], head_of(self.rule)
        lesson, student = version_of(head, names, LESSON), version_of(head, names, STUDENT)
        enabled = "ENABLED " if is_action(self.rule) else ""
        both = f"{prints('lesson', enabled + lesson)} /\\ {prints('student', enabled + student)}"
        return "\n".join([
            "LOCAL VsyncPrinter == INSTANCE TLC",
            version_of(definition_of(self.rule), names, LESSON),
            version_of("\n".join(lines), names, STUDENT),
            f"{head} == CASE {both} -> {student}",
        ])  # fmt: skip

    @property
    def last_line(self) -> int:
        return self.text.count("\n") + 1

    def line_of(self, line: str, module: str) -> int | None:
        """Return the editor's number for a line of a module, if that is a line of the text."""
        own = int(line) - self.before.count("\n") - 1
        return own if module == self.rule.partition("!")[0] and 0 < own <= self.last_line else None

    def without_places(self, message: str) -> str:
        """Return a message on one line, with the editor's lines for the places in the text, and no other place."""

        def shortened(place: re.Match[str]) -> str:
            line = self.line_of(*place.groups())
            return f"line {line}" if line else "another definition"

        return " ".join(_PLACE.sub(shortened, message).split())

    def problem(self, tlc: TlcResult, trace: Callable[[], tuple[int, str | None] | None]) -> str:
        """Return why TLC has no verdict, as one sentence that begins with the line in the editor, if there is one.

        ``trace`` is called if TLC names no line of the text. It returns a line, and perhaps a better cause.
        """
        if unreadable := re.search(r"Could not parse module (\w+)", tlc.message):
            line, cause = self._syntax_error(tlc, unreadable[1])
        elif "Semantic errors:" in tlc.message:
            line, cause = self._semantic_error(tlc.message)
        elif unassigned := _UNASSIGNED.search(tlc.message):
            line, cause = self._unassigned(unassigned)
        else:
            line, cause = self._evaluation_error(tlc.message)
            if not line and (traced := trace()):
                line, cause = traced[0], traced[1] or cause
        cause = cause.rstrip(".")
        return f"Line {line}: {cause}." if line else f"{cause[0].upper()}{cause[1:]}."

    def _syntax_error(self, tlc: TlcResult, module: str) -> tuple[int | None, str]:
        if module in _KEYS:
            return None, f"a formula of this step's `{_KEYS[module]}` is not well-formed TLA+"
        if "open comment" in tlc.output:  # the parser names the last comment of the module
            return self._open_comment(), "the comment that begins with (* is not closed with *)"
        if lexical := re.search(r'Lexical error at line (\d+),.*?\((\d+)\), after : "(.*)"', tlc.output):
            line, sign = self.line_of(lexical[1], module) or self.last_line, chr(int(lexical[2]))
            if lexical[3].startswith('\\"') and sign in "\r\n":
                return line, 'the string that begins with " is not closed'
            if sign in _SPELLINGS:
                return line, f"TLC cannot read the sign {sign!r}, so type {_SPELLINGS[sign]} in its place"
            return line, f"TLC cannot read {(lexical[3] + sign).strip()!r}"
        for number, code in enumerate(without_comments(self.text).split("\n"), start=1):
            if "!=" in code:
                return number, "use # for “is not equal to”, since TLA+ has no !="
        if doubled := self._second_definition():
            return doubled, "use = here, since == only defines a name"
        if conflict := re.search(
            r"Precedence conflict between ops (\S+) in block line (\d+),.* and (\S+)\.", tlc.message
        ):
            one, other = (name.replace("\\land", "/\\").replace("\\lor", "\\/") for name in conflict.group(1, 3))
            return self.line_of(conflict[2], module), f"parentheses must say which of {one} and {other} comes first"
        found = re.search(r'Encountered "(.*)" at line (\d+),', tlc.message)
        if not found:
            cause = tlc.message.partition("Residual stack trace")[0].partition("Fatal errors")[0]
            lines = (self.line_of(line, module) for line in re.findall(r"\bline (\d+)", cause))
            return next(filter(None, lines), self.last_line), "this is not well-formed TLA+, or is wrongly indented"
        if not (line_found := self.line_of(found[2], module)):  # the parser has read on into the next definition
            return self.last_line, "the rule ends too early, so a closing bracket or a part of the formula is missing"
        if "or more Module body" in tlc.message and line_found == 1 and "==" not in self.text:
            return 1, self._head_needed()
        token = "a new definition" if found[1] == "Beginning of definition" else f"“{found[1]}”"
        return line_found, f"{token} is not expected here, so something before it is missing or wrong"

    def _second_definition(self) -> int | None:
        """Return the line of the first == within a formula. A definition begins in the first column, or after LET."""
        heads = re.compile(r"(?s)\bLET\b.*?\bIN\b|^\w+(\([^)]*\))?\s*==|(?P<stray>==)", re.MULTILINE)
        text = without_comments(self.text).lstrip(" ")
        stray = next((each for each in heads.finditer(text) if each["stray"]), None)
        return text.count("\n", 0, stray.start()) + 1 if stray and stray.start() > text.index("==") else None

    def _open_comment(self) -> int:
        """Return the line of the first comment that is never closed. Comments nest."""
        opened: list[int] = []
        for number, line in enumerate(self.text.split("\n"), start=1):
            for mark in re.findall(r"\(\*|\*\)", line):
                opened = [*opened, number] if mark == "(*" else opened[:-1]
        return opened[0] if opened else self.last_line

    def _semantic_error(self, message: str) -> tuple[int | None, str]:
        """Return the first error within the text. Those elsewhere only follow from it."""
        _, *parts = _PLACE.split(message)
        errors = [
            (self.line_of(line, module), module, self.without_places(cause.strip().partition("\n\n")[0]))
            for line, module, cause in zip(parts[::3], parts[1::3], parts[2::3], strict=True)
        ]
        if not errors:
            return None, self.without_places(message)
        line, module, cause = next((each for each in errors if each[0]), errors[0])
        if unknown := re.fullmatch(r"Unknown operator: `(.*)'\.", cause):
            cause = f"the name {unknown[1]} is not defined"
        if line:
            return line, cause
        if module in _KEYS:
            return None, f"this step's `{_KEYS[module]}` has a mistake: {cause}"
        if self.rule.partition("!")[2] in cause:
            return 1, self._head_needed()
        return None, f"the rest of the specification does not fit this text: {cause}"

    def _head_needed(self) -> str:
        return f"the rule must begin with {head_of(self.rule)} ==, since the specification uses it so"

    def _unassigned(self, found: re.Match[str]) -> tuple[int, str]:
        """Return a line number and a message for a rule that leaves a variable without a new value.

        The line is the one that reads the new value too early. If there is none, it is the last line, where UNCHANGED
        belongs.
        """
        if found["read"] and (line := self.line_of(found["line"], found["module"])):
            return line, f"{found['read']}' is used before an earlier line has given it a value"
        names = found["read"] or found["names"]
        kept = f"<<{names}>>" if "," in names else names
        return self.last_line, f"the rule does not say what becomes of {names}, so add /\\ UNCHANGED {kept}"

    def _evaluation_error(self, message: str) -> tuple[int | None, str]:
        """Return the innermost line of the text that TLC was evaluating, and the cause."""
        cause, _, positions = message.partition("The error occurred when TLC was evaluating")
        places = [*_PLACE.findall(positions), *_PLACE.findall(cause)]
        lines = [line for place in places if (line := self.line_of(*place))]
        cause = " ".join(_PLACE.sub("", re.split(r"The exception was a \S+\s*:", cause)[-1]).split())
        if re.search(r"Cannot cast \S+ to \S+\.IntValue", cause):  # TLC names only Java's methods and classes
            cause = "an operator for numbers, such as +, is applied to something that is not a number"
        # TLC may put the signature of a Java method before the cause, and a second copy of the cause after it.
        cause = cause.rpartition("but it produced the following error: ")[2].partition(" TLC was unable to finger")[0]
        if no_set := _NO_SET.search(cause):
            cause = f"a set is expected, but the value is {shorten(no_set[no_set.lastindex or 0], 80)}"
        elif "set membership in a tuple" in cause:
            cause = "a set is expected, but the value is a list"
        whose = next((f"this step's `{_KEYS[module]}`" for _, module in places if module in _KEYS), "this")
        return lines[-1] if lines else None, f"TLC cannot evaluate {whose}: {cause}"


def _limits(configuration: Configuration) -> str:
    """Return a sentence on what a model checks, and on the bounds of its runs."""
    checked = ", ".join([*configuration.listed.invariants, *configuration.listed.properties])
    constants = configuration.constants
    bounds = ", ".join(f"{name} {constants[name]}" for name in ("MaxMulticasts", "MaxCrashes") if name in constants)
    return f"The model checks {checked or 'a few properties'}{f', with {bounds}' if bounds else ''}."
