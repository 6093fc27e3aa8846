"""The lesson steps that present a *rule*: one TLA+ definition, explained line by line, which the student may change.

What TLC says about the definition and about the suggested changes is recorded in the lesson's folder, for pages that
have no Java behind them. `vsync.learn.model_checking` asks TLC.
"""

from __future__ import annotations

import json
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final

import attrs

from vsync.errors import InputError
from vsync.files.locate import spec_directory
from vsync.learn.lesson import ARROW, Section, errors_at
from vsync.modelcheck.tla.pruned import definitions_in

RECORDED: Final = "recorded.json"
FORMAT: Final = {"format": "vsync-recorded-checks", "version": 4}
VERSIONS_READ: Final = (1, 2, 3, 4)
"""Version 1 has a picture of each counterexample, where the others have its run. Version 3 adds `reach`.

Since version 4, a changed rule holds only if it has been compared with the lesson's own.
"""
UNDECIDED: Final = (
    "But nothing is violated in a system that does nothing, either, and this step names no state that must stay "
    "reachable. Its author can add one with `> reach:`."
)
"""What follows a search without a violation, if nothing shows that the system still does its work."""
NOT_COMPARED: Final = (
    "But this result was recorded without comparing the change with the lesson's rule in a larger system. The lesson's "
    "author can record it again with `vsync learn --record`."
)
"""What follows the result of a suggested change that holds according to a record before version 4."""


@attrs.frozen(kw_only=True)
class Rule:
    """A definition, such as `Flush!Confirm`; the model that checks it; its lines with their explanations; and changes.

    `model` is a description for `vsync.learn.rule_models.lesson_models`.
    Each change is the text that it replaces, its replacement, and the whole definition that results. `whys` has what
    the lesson says about the result of each. `reach` has the states that must stay reachable, each as a formula and in
    words.
    """

    name: str
    model: str
    text: str
    lines: list[tuple[str, str]]
    changes: list[tuple[str, str, str]]
    whys: list[str]
    reach: list[tuple[str, str]]

    @classmethod
    def of(cls, step: Section) -> Rule:
        """Read the rule of a step. Raises ``InputError`` with the line that is wrong."""
        with step.at("rule"):
            text = definition_of(step.text("rule"))
        explained = dict(_pairs(step, "line", text))
        return cls(
            name=step.text("rule"),
            model="\n".join(line for _, line in step.keys.get("model", ())),
            text=text,
            lines=[
                (line, " ".join(why for part, why in explained.items() if part in line)) for line in text.splitlines()
            ],
            changes=[(old, new, text.replace(old, new, 1)) for old, new in _pairs(step, "try", text)],
            whys=[why for _, why in step.keys.get("why", ())],
            reach=[(formula, words.rstrip(".")) for _, formula, words in step.pairs("reach")],
        )

    @property
    def texts(self) -> list[str]:
        """The definition, and each suggested change of it."""
        return [self.text, *(text for _, _, text in self.changes)]

    def recorded_checks(self, folder: Path) -> list[dict[str, Any]]:
        """Return the checks of this rule and of its suggested changes that are recorded in a lesson's ``folder``.

        A change that holds according to an earlier release is undecided, because only the small model has checked it.
        """
        checks = [*filter(self._is_answered_by, recorded_in(folder))]
        for check in checks:
            result, is_changed = check["result"], check["text"] != self.text
            if result["verdict"] == "holds" and is_changed and check["version"] < 4:
                check["result"] = {"verdict": "undecided", "sentence": f"{result['sentence']} {NOT_COMPARED}"}
        return checks

    def _is_answered_by(self, check: dict[str, Any]) -> bool:
        """Whether a recorded check is about one of its texts. A violation stands whatever has to be reached."""
        is_same_task = check["reach"] == self.reach or check["result"]["verdict"] == "violated"
        return check["model"] == self.model and check["text"] in self.texts and is_same_task


def module_of(name: str) -> Path:
    """Return the file of the module in a name such as `Flush!Confirm`."""
    modules = {path.stem: path for path in spec_directory().glob("*/*.tla")}
    if (module := name.partition("!")[0]) not in modules:
        raise InputError(f"the specification has no module {module!r}: write a rule like Flush!Confirm")
    return modules[module]


def definition_of(name: str) -> str:
    """Return the text of a definition, without the comment that gives its type."""
    definitions, wanted = definitions_in(module_of(name).read_text(encoding="utf-8")), name.partition("!")[2]
    if wanted not in definitions:
        raise InputError(
            f"there is no {name}. Did you mean {' or '.join(get_close_matches(wanted, definitions, 2, 0))}?"
        )
    return "".join(line for line in definitions[wanted].splitlines(keepends=True) if not line.startswith("\\*"))


def recorded_in(folder: Path) -> list[dict[str, Any]]:
    """Return the recorded checks of a lesson.

    Each has a `model`, a `text`, what it had to `reach`, a `result`, and the `version` of the file's format.
    """
    if not (path := folder / RECORDED).is_file():
        return []
    try:
        content = json.loads(path.read_bytes())
        if content["format"] == FORMAT["format"] and content["version"] in VERSIONS_READ:
            return [_check_of(each) | {"version": content["version"]} for each in content["checks"]]
    except (ValueError, AttributeError, LookupError, TypeError):
        pass
    raise InputError(
        f"{path}: these are not recorded checks of version 1 to 4: write them again with `vsync learn --record`"
    )


def _check_of(stored: dict[str, Any]) -> dict[str, Any]:
    result, reach = stored["result"], [(formula, words) for formula, words in stored.get("reach", ())]
    if result["verdict"] == "holds" and not reach:  # versions 1 and 2 asked only for a violation
        result = {"verdict": "undecided", "sentence": f"{result['sentence']} {UNDECIDED}"}
    return {"model": stored["model"], "text": stored["text"], "reach": reach, "result": result}


def _pairs(step: Section, key: str, text: str) -> list[tuple[str, str]]:
    pairs = []
    for place, part, rest in step.pairs(key):
        with errors_at(place):
            if part not in text:
                raise InputError(f"write `> {key}: PART{ARROW}...`, with a part of this definition:\n{text}")
        pairs.append((part, rest))
    return pairs
