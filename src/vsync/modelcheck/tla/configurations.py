"""Reads TLC configurations (`.cfg`): the properties to check, and the values of the constants.

A configuration has sections, each opened by a word such as INVARIANTS. Other syntax does not matter here.

The notation is that of Lamport, *Specifying Systems* (2002), section 14.7.1.
"""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import attrs

from vsync.errors import InputError
from vsync.modelcheck.tla.tla_source import without_comments

_SECTIONS: Final = {
    **{f"{word}{s}": word for word in ("CONSTANT", "CONSTRAINT", "ACTION_CONSTRAINT", "INVARIANT") for s in ("", "S")},
    **{word: word for word in ("INIT", "NEXT", "SPECIFICATION", "SYMMETRY", "VIEW", "TYPE", "TYPE_CONSTRAINT")},
    **{word: word for word in ("ALIAS", "POSTCONDITION", "CHECK_DEADLOCK")},
    **dict.fromkeys(("PROPERTY", "PROPERTIES"), "PROPERTY"),
}
_WORD: Final = re.compile(r'\\\*[^\n]*|\(\*.*?\*\)|"[^"]*"|[^\s,]+', re.DOTALL)


@attrs.frozen(kw_only=True)
class Listed:
    """The names of the invariants and properties in a TLC configuration, in its order."""

    invariants: tuple[str, ...]
    properties: tuple[str, ...]


def read_config(config: Path) -> Listed:
    """Returns the names that `config` lists as invariants and as properties.

    Raises InputError if the file is missing.
    """
    names: dict[str, list[str]] = {"INVARIANT": [], "PROPERTY": []}
    for section, word, _ in _words(_text(config)):
        if section in names and word is not None:
            names[section].append(word)
    return Listed(invariants=tuple(names["INVARIANT"]), properties=tuple(names["PROPERTY"]))


def specified_by(config: Path) -> str:
    """Returns the name of the specification in `config`, or of the next-state relation if it names that instead.

    Raises InputError if it names neither.
    """
    named = {section: word for section, word, _ in _words(_text(config)) if word is not None}
    for section in ("SPECIFICATION", "NEXT"):
        if section in named:
            return named[section]
    raise InputError(f"{config.name} names no specification: add SPECIFICATION, or INIT and NEXT")


def constants_of(config: Path) -> str:
    """Returns the text of the sections of `config` with the values of the constants."""
    text = _text(config)
    opened = [(section, start) for section, word, (start, _) in _words(text) if word is None]
    starts = [*(start for _, start in opened), len(text)]
    return "\n".join(
        text[start:end] for (section, start), end in zip(opened, starts[1:], strict=True) if section == "CONSTANT"
    )


def replacements_in(config: Path) -> dict[str, str]:
    """Returns the definitions that `config` replaces, each with the name of its replacement."""
    return dict(re.findall(r"(\w+)\s*<-\s*(?:\[\w+\]\s*)?(\w+)", without_comments(constants_of(config))))


def settings_of(config: Path) -> dict[str, str]:
    """Returns all of `config` that determines the runs: what it gives each constant or definition, such as `=3` or
    `<-Trio`, and the names in each other section, such as CONSTRAINT. The properties to check are left out.
    """
    sections: dict[str, list[str]] = {}
    for section, word, _ in _words(_text(config)):
        if word is not None and section not in ("INVARIANT", "PROPERTY"):
            sections.setdefault(section, []).append(word)
    _, *given = re.split(r"(\w+) ?(?==|<-)", " ".join(sections.pop("CONSTANT", ())))
    constants = {
        name: re.sub(r"(?<!\w) | (?!\w)", "", value) for name, value in zip(given[::2], given[1::2], strict=True)
    }
    return constants | {section: " ".join(sorted(words)) for section, words in sections.items()}


def with_only_property(text: str, name: str) -> str:
    """Returns the text of a configuration with `name` as its only property."""
    for section, _, (start, end) in reversed(list(_words(text))):
        if section == "PROPERTY":
            text = text[:start] + text[end:]
    return f"{text}\nPROPERTY {name}\n"


def _text(config: Path) -> str:
    try:
        return config.read_text(encoding="utf-8", errors="replace")
    except OSError as error:
        raise InputError(f"cannot read the TLC configuration {config} ({error.strerror}): correct the name") from error


def _words(text: str) -> Iterator[tuple[str, str | None, tuple[int, int]]]:
    """Yields each word of a configuration as its section, the word (None if it opens a section) and its position."""
    section = ""
    for word in _WORD.finditer(text):
        if word[0].startswith(("\\*", "(*")):
            continue
        opens = word[0] in _SECTIONS
        section = _SECTIONS.get(word[0], section)
        yield section, None if opens else word[0], word.span()
