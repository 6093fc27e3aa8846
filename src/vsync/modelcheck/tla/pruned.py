"""Prunes the modules for Apalache: keeps only the definitions that a model uses, with its overrides substituted.

Apalache type-checks every definition that it sees, and replaces `X` by `OVERRIDE_X` only after that. So a definition
that only TLC needs, or one like `NoMessage == <<>>`, would make it reject the whole model.

Spec: `spec/checks/apalache/`.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Final

from vsync.modelcheck.tla.tla_source import UNNAMED_THEOREM, up_to_end, without_comments

OVERRIDE: Final = "OVERRIDE_"
_DEFINITION: Final = re.compile(
    r"^(?P<name>\w+)(?:\((?:[^()]|\([^()]*\))*\))?\s*==.*\n(?:(?:[ \t]*\n)*[ \t]+\S.*\n)*", re.MULTILINE
)
_INDENTED_LINES: Final = re.compile(r"(?:\n*[ \t]+.*\n)*")


def definitions_in(text: str) -> dict[str, str]:
    """The text of each definition of a module, with the line that gives its type."""
    return {name: text[start:end] for name, start, end in _spans(text)}


def pruned(main: str, files: Mapping[str, Path], asked: Iterable[str]) -> dict[str, str]:
    """The texts of a module and of those that it extends, by name. ``asked`` are used from outside."""
    texts: dict[str, str] = {}
    for name in (waiting := [main]):
        if name in files and name not in texts:
            texts[name] = UNNAMED_THEOREM.sub("", files[name].read_text(encoding="utf-8-sig"))
            extended = re.findall(r"^EXTENDS((?:.*,\s*\n)*.*)", without_comments(texts[name]), re.MULTILINE)
            waiting += re.findall(r"\w+", " ".join(extended))
    own = definitions_in(texts[main])
    below = {name: text for module in texts if module != main for name, text in definitions_in(texts[module]).items()}
    for name in [name for name in below if OVERRIDE + name in own]:
        below[name] = own.pop(OVERRIDE + name).replace(OVERRIDE + name, name)
    used = {name for name in below if name.endswith("Aliases")}
    for text in (waiting := [*asked, *own.values(), *(_with_definitions(text, {}) for text in texts.values())]):
        new = (_words(text) & below.keys()) - used
        used |= new
        waiting += [below[name] for name in new]
    if any("INSTANCE" in _words(text) for text in waiting):
        return {}  # an instance uses definitions without naming them
    kept = own | {name: below[name] for name in used}
    return {name: _with_definitions(text, kept) for name, text in texts.items()}


def _spans(text: str) -> Iterator[tuple[str, int, int]]:
    """Yields the name, start and end of each definition. A comment neither contains a definition nor ends one."""
    for found in _DEFINITION.finditer(up_to_end(without_comments(text))):
        start, end = found.span()
        line_above = text.rfind("\n", 0, max(start - 1, 0)) + 1
        if text.startswith("\\* @type:", line_above):
            start = line_above
        closing_comments = _INDENTED_LINES.match(text, end)
        yield found["name"], start, closing_comments.end() if closing_comments else end


def _with_definitions(text: str, kept: Mapping[str, str]) -> str:
    """Returns a module in which each definition has its text from `kept`, or is left out."""
    for name, start, end in reversed(list(_spans(text))):
        text = text[:start] + kept.get(name, "") + text[end:]
    return text


def _words(text: str) -> set[str]:
    return {*re.findall(r"(?<![.\w])\w+", without_comments(text).replace("..", " "))}
