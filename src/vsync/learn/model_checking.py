"""Has TLC check a student's change of one definition of the specification.

The model is that of a planted bug, without the bug. So it is small, and checks the one guarantee that the rule is for.

That alone would accept a rule that never lets anything happen, such as `Deliverable(...) == FALSE`. So a step also
names states that must stay reachable, and the same run of TLC watches for them.
"""

from __future__ import annotations

import json
import re
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.errors import EngineTimeout, InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.learn.counterexamples import run_of
from vsync.learn.lesson import Lesson
from vsync.learn.rules import FORMAT, UNDECIDED, Rule, definition_of, module_of
from vsync.modelcheck.catalog.digests import model_digests
from vsync.modelcheck.catalog.findings import described_steps
from vsync.modelcheck.catalog.models import Model, load_models, select
from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.catalog.twins import fixed
from vsync.modelcheck.tla.values import read_state
from vsync.modelcheck.tlc.reached import Premise, reached_in
from vsync.modelcheck.tlc.tlc import TlcResult, TlcVerdict, run_tlc

SECONDS_MAX: Final = 60
_PLACE: Final = re.compile(r"[Ll]ine (\d+), col(?:umn)? \d+ to line \d+, col(?:umn)? \d+ (?:of module|in) (\w+)")
"""How TLC and its parser name a part of a module: its first line, and the module."""
_OF_REACH: Final = "VsyncPremises"
"""The module in which TLC gets the formulas of `reach`."""
_SPELLINGS: Final = {
    "≤": "<=", "≥": ">=", "≠": "#", "∧": "/\\", "∨": "\\/", "¬": "~", "⇒": "=>", "∀": "\\A", "∃": "\\E", "∈": "\\in",
    "∉": "\\notin", "’": "'", "′": "'", "“": '"', "”": '"', "−": "-", "–": "-", "\u00a0": "an ordinary space",
}  # fmt: skip
"""What to type for the signs that are copied from typeset text."""


def model_checked(
    rule: str, model_name: str, text: str, seconds: float | None = SECONDS_MAX, *, reach: Sequence[tuple[str, str]] = ()
) -> dict[str, Any]:
    """Check a model with this text in place of a definition. `reach` is as in ``Rule``.

    The result has a `sentence`, which ends with any warnings, and one of these as its `verdict`:

    - "holds": nothing is violated, and each state of `reach` is reached;
    - "blocked": nothing is violated, but one of them is not reached;
    - "undecided": nothing is violated, and `reach` is empty;
    - "violated": it also has the `violated` property, the `steps` of the counterexample, and, if that has service
      events, the `run` and the checker's `violations`;
    - "not judged": TLC cannot read or evaluate the text, or is not done in time.

    Raises ``EngineError`` if TLC cannot run, and ``InputError`` if the model is unknown, or has a planted bug that
    cannot be taken out.
    """
    models = load_models(spec_directory())
    (model,), module = select(models, [model_name])[:1], module_of(rule)
    before, _, after = module.read_text(encoding="utf-8").partition(f"\n{definition_of(rule)}")
    edit = _Edit(rule=rule, text=text.rstrip(), lines_before=before.count("\n") + 1)
    watches = {
        Premise(name=f"Reach{number}", formula=formula, guarantees=()): words
        for number, (formula, words) in enumerate(reach)
    }
    with tempfile.TemporaryDirectory(prefix="vsync-rule-") as directory:
        folder = Path(directory)
        changed = f"{before}\n{edit.text}\n{after}"
        (folder / module.name).write_text(changed, encoding="utf-8")
        (folder / "model.cfg").write_text(_without_its_bug(model, models), encoding="utf-8")
        model = attrs.evolve(model, config=folder / "model.cfg", fix=())  # the fix cannot be applied twice
        library = (folder, *module_folders())
        try:
            tlc = run_tlc(
                model.module, model.config, library=library, timeout_seconds=seconds, brief=True, premises=[*watches]
            )
        except EngineTimeout:
            sentence = (
                f"TLC has found no violation in {seconds} s, but is not done, so your rule may still be wrong. "
                "Does it let a process try again without end? Then there are infinitely many states."
            )
            return {"verdict": "not judged", "sentence": sentence}
        warnings = "".join(f" Warning: {edit.without_places(each)}" for each in tlc.warnings)
        if tlc.verdict is TlcVerdict.HOLDS:
            verdict, sentence = _without_violation(tlc, watches, model.config_text)
            return {"verdict": verdict, "sentence": sentence + warnings}
        if not (tlc.violated and tlc.counterexample):
            return {"verdict": "not judged", "sentence": edit.problem(tlc).replace(directory, "")}
        result = ModelResult(model=model, tlc=tlc, reasons=())
        steps = [[step.action, *step.changes] for step in described_steps(result, library=library)[1:]]
        sentence = f"TLC finds a run of {len(steps)} steps that violates {tlc.violated}.{warnings}"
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


def digests_of(names: Sequence[str], models: Sequence[Model]) -> dict[str, str]:
    """Return the digests of the named models. A recorded run depends on all of a model, not only on the quoted rule."""
    return model_digests([select(models, [name])[0] for name in dict.fromkeys(names)], module_folders())


def _without_violation(tlc: TlcResult, watches: Mapping[Premise, str], config: str) -> tuple[str, str]:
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


@attrs.frozen(kw_only=True)
class _Edit:
    """The student's `text` for a `rule`. TLC counts the lines of the whole module, and the editor those of the text."""

    rule: str
    text: str
    lines_before: int

    @property
    def last_line(self) -> int:
        return self.text.count("\n") + 1

    def line_of(self, line: str, module: str) -> int | None:
        """Return the editor's number for a line of a module, if that is a line of the text."""
        own = int(line) - self.lines_before
        return own if module == self.rule.partition("!")[0] and 0 < own <= self.last_line else None

    def without_places(self, message: str) -> str:
        """Return a message on one line, with the editor's lines for the places in the text, and no other place."""

        def shortened(place: re.Match[str]) -> str:
            line = self.line_of(*place.groups())
            return f"line {line}" if line else "another definition"

        return " ".join(_PLACE.sub(shortened, message).split())

    def problem(self, tlc: TlcResult) -> str:
        """Return why TLC has no verdict, as one sentence that begins with the line in the editor, if there is one."""
        if unreadable := re.search(r"Could not parse module (\w+)", tlc.message):
            line, cause = self._syntax_error(tlc, unreadable[1])
        elif "Semantic errors:" in tlc.message:
            line, cause = self._semantic_error(tlc.message)
        else:
            line, cause = self._evaluation_error(tlc.message)
        cause = cause.rstrip(".")
        return f"Line {line}: {cause}." if line else f"{cause[0].upper()}{cause[1:]}."

    def _syntax_error(self, tlc: TlcResult, module: str) -> tuple[int | None, str]:
        if module == _OF_REACH:
            return None, "a formula of this step's `reach` is not well-formed TLA+"
        if "open comment" in tlc.output:  # the parser names the last comment of the module
            return self._open_comment(), "the comment that begins with (* is not closed with *)"
        if lexical := re.search(r'Lexical error at line (\d+),.*?\((\d+)\), after : "(.*)"', tlc.output):
            line, sign = self.line_of(lexical[1], module) or self.last_line, chr(int(lexical[2]))
            if lexical[3].startswith('\\"') and sign in "\r\n":
                return line, 'the string that begins with " is not closed'
            if sign in _SPELLINGS:
                return line, f"TLC cannot read the sign {sign!r}, so type {_SPELLINGS[sign]} in its place"
            return line, f"TLC cannot read {(lexical[3] + sign).strip()!r}"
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
        if module == _OF_REACH:
            return None, f"this step's `reach` has a mistake: {cause}"
        if self.rule.partition("!")[2] in cause:
            return 1, self._head_needed()
        return None, f"the rest of the specification does not fit this text: {cause}"

    def _head_needed(self) -> str:
        head = " ".join(definition_of(self.rule).partition("==")[0].split())
        return f"the rule must begin with {head} ==, since the specification uses it so"

    def _evaluation_error(self, message: str) -> tuple[int | None, str]:
        """Return the innermost line of the text that TLC was evaluating, and the cause."""
        cause, _, positions = message.partition("The error occurred when TLC was evaluating")
        places = [*_PLACE.findall(positions), *_PLACE.findall(cause)]
        lines = [line for place in places if (line := self.line_of(*place))]
        cause = " ".join(_PLACE.sub("", re.split(r"The exception was a \S+\s*:", cause)[-1]).split())
        if re.search(r"Cannot cast \S+ to \S+\.IntValue", cause):  # TLC names only Java's methods and classes
            cause = "an operator for numbers, such as +, is applied to something that is not a number"
        whose = "this step's `reach`" if any(module == _OF_REACH for _, module in places) else "this"
        return lines[-1] if lines else None, f"TLC cannot evaluate {whose}: {cause}"


def _without_its_bug(model: Model, models: Sequence[Model]) -> str:
    """Return the configuration with its `fix` applied, or else without the replacements that it adds to its base.

    Raises ``InputError`` for a planted bug that has no `fix`, and no base that holds and differs only in that way.
    """
    if model.kind != "planted bug":
        return model.config_text
    if model.fix:
        return fixed(model)
    if base := next((each for each in models if each.name == model.base and each.verdict == "holds"), None):
        own, right = model.configuration, base.configuration
        kept = {name: given for name, given in own.constants.items() if name in right.constants}
        twin = attrs.evolve(own, constants=kept)
        if twin != own and twin.settings == right.settings:
            return twin.text()
    raise InputError(f"cannot take the planted bug out of {model.name}, because it has no twin: name another model")


def _limits(config: str) -> str:
    """Return a sentence on what a model checks, and on the bounds of its runs."""
    checked = " and ".join(re.findall(r"^(?:INVARIANTS?|PROPERTY|PROPERTIES)\s+(\w+)", config, re.MULTILINE))
    bounds = ", ".join(f"{name} = {n}" for name, n in re.findall(r"\b(Max(?:Multicasts|Crashes))\s*=\s*(\d+)", config))
    return f"The model checks {checked or 'a few properties'}{f', with {bounds}' if bounds else ''}."
