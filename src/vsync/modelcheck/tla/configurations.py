"""Reads and writes TLC configurations (`.cfg`): the values of the constants, and the properties to check.

A configuration has sections, each opened by a word such as INVARIANTS. Values are kept as text. TLC reports what is
wrong with a configuration, except for the parts that it skips in silence, which `refuse_ignored` looks for.

Order is preserved, because it can change the result of a run. Of several invariants that are false in a state, TLC
names the first. It also sorts strings and model values by their first mention, which decides each CHOOSE and each
random run.

The notation is that of Lamport, *Specifying Systems* (2002), section 14.7.1.
"""

import re
import textwrap
from codecs import BOM_UTF16_BE, BOM_UTF16_LE
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final, Self

import attrs

from vsync.errors import InputError
from vsync.modelcheck.tla.tla_source import without_comments

CONSTANTS: Final = "CONSTANTS"
_PLURALS: Final = (CONSTANTS, "CONSTRAINTS", "ACTION_CONSTRAINTS", "INVARIANTS")
SECTIONS: Final = {
    **{word: word for word in _PLURALS},
    **{word.removesuffix("S"): word for word in _PLURALS},
    **{word: word for word in ("INIT", "NEXT", "SPECIFICATION", "SYMMETRY", "VIEW", "TYPE", "TYPE_CONSTRAINT")},
    **{word: word for word in ("ALIAS", "POSTCONDITION", "POSTCONDITIONS", "CHECK_DEADLOCK")},
    **{word: word for word in ("_PERIODIC", "_POSSIBLE", "_RL_REWARD")},
    **dict.fromkeys(("PROPERTY", "PROPERTIES"), "PROPERTIES"),
}
"""For each word that opens a section, the name of that section. TLC treats singular and plural alike."""

_STRING: Final = r'"(?:[^"\\\n]|\\.)*"'
_WORD: Final = re.compile(rf'{_STRING}|[^\s,"]+')
_ASSIGNMENT: Final = re.compile(rf"{_STRING}|\b(?P<name>\w+(?:\([^()]*\))?)\s*(?P<sign>=|<-)")
_END_FOR_TLC: Final = re.compile(r'"(?:[^"\\\n]|\\[ntrf"\\])*"|(?P<stray>[";?`]|[^ -~\t\r\n])')
"""A string, or a character that TLC takes for the end of the file."""


@attrs.frozen(kw_only=True)
class Listed:
    """The names of the invariants and properties in a TLC configuration, in its order."""

    invariants: tuple[str, ...]
    properties: tuple[str, ...]


@attrs.frozen(kw_only=True)
class Configuration:
    """The content of a configuration, without its layout and comments.

    `constants` has what is given to each constant or definition, such as `= 3` or `<- Trio`. A name can be given
    something in each module, so the key of `Voters <- [Lease] Reported` is `Lease!Voters`. `sections` has the names in
    each of the other sections.
    """

    constants: Mapping[str, str]
    sections: Mapping[str, tuple[str, ...]]

    @classmethod
    def parse(cls, text: str) -> Self:
        """Returns the configuration that a text states."""
        constants: dict[str, str] = {}
        sections: dict[str, tuple[str, ...]] = {}
        for section, body, _ in _sections(text):
            if section == CONSTANTS:
                constants |= assignments_in(body)
            elif names := _WORD.findall(body):
                sections[section] = (*sections.get(section, ()), *names)
        return cls(constants=constants, sections=sections)

    @classmethod
    def read(cls, path: Path) -> Self:
        """Returns the configuration in a file. Raises InputError if the file is missing."""
        return cls.parse(text_of(path))

    @property
    def listed(self) -> Listed:
        """The invariants and properties to check."""
        return Listed(invariants=self.sections.get("INVARIANTS", ()), properties=self.sections.get("PROPERTIES", ()))

    @property
    def constraints(self) -> tuple[str, ...]:
        """The formulas that a state must satisfy for TLC to continue from it."""
        return self.sections.get("CONSTRAINTS", ())

    @property
    def action_constraints(self) -> tuple[str, ...]:
        """The formulas that a step must satisfy for TLC to continue after it."""
        return self.sections.get("ACTION_CONSTRAINTS", ())

    @property
    def checks_deadlock(self) -> bool | None:
        """What CHECK_DEADLOCK says; None without that section. Raises InputError unless it is TRUE or FALSE."""
        words = self.sections.get("CHECK_DEADLOCK")
        if words not in (None, ("TRUE",), ("FALSE",)):
            raise InputError(f"CHECK_DEADLOCK is followed by {' '.join(words or ())}: write either TRUE or FALSE")
        return None if words is None else words == ("TRUE",)

    @property
    def replacements(self) -> dict[str, str]:
        """The definitions that are replaced, each with the name of its replacement."""
        replaced = {name: given for name, given in self.constants.items() if given.startswith("<-")}
        return {_unqualified(name): re.split(r"\W", given)[-1] for name, given in replaced.items()}

    @property
    def valued(self) -> tuple[str, ...]:
        """The names that are given a value, except model values such as `p = p`."""
        return tuple(name for name, given in self.constants.items() if given.startswith("=") and given != f"= {name}")

    @property
    def settings(self) -> dict[str, str]:
        """All that determines the runs, in a form that can be compared. The properties to check are left out."""
        constants = {name: re.sub(r"(?<!\w) | (?!\w)", "", given) for name, given in self.constants.items()}
        others = self.sections.keys() - {"INVARIANTS", "PROPERTIES"}
        return constants | {section: " ".join(sorted(self.sections[section])) for section in others}

    def text(self) -> str:
        """Returns the text of a `.cfg` file with this content."""
        lines = [CONSTANTS] if self.constants else []
        lines += [f"    {_unqualified(name)} {given}" for name, given in self.constants.items()]
        for section, names in self.sections.items():
            lines += textwrap.wrap(" ".join((section, *names)), 100, subsequent_indent="    ", break_long_words=False)
        return "".join(f"{line}\n" for line in lines)


def assignments_in(text: str) -> dict[str, str]:
    """Returns what a text such as `Limit = 3  Send <- Drop` gives to each name: `= 3` and `<- Drop`."""
    return dict(_assignments(text))


def refuse_ignored(config: Path) -> None:
    """Raises InputError if TLC would skip a part of a configuration, and give a verdict on the rest."""
    refuse_ignored_in(text_of(config), config)


def refuse_ignored_in(text: str, config: Path | str) -> None:
    """Like `refuse_ignored`, for a text. `config` is its file, or the name of the model whose table states it."""
    plain = without_comments(f"{text}\n*)")
    if not plain.endswith("*)"):
        raise InputError(f"{config} has a comment that never ends, so TLC would skip the rest: close it with *)")
    if stray := next((each for each in _END_FOR_TLC.finditer(plain) if each["stray"]), None):
        line = plain.count("\n", 0, stray.start()) + 1
        place = f"{config}, line {line}" if isinstance(config, Path) else config
        raise InputError(f"{place}: TLC would skip all that follows {stray[0]!r}: remove the character")
    given: dict[str, str] = {}
    for section, body, _ in _sections(text):
        if section in ("TYPE", "TYPE_CONSTRAINT"):
            raise InputError(f"{config} has a section {section}, which TLC ignores: use INVARIANT or CONSTRAINT")
        for name, value in _assignments(body) if section == CONSTANTS else ():
            if given.setdefault(name, value) != value:
                raise InputError(f"{config} has both {name} {given[name]} and {name} {value}: remove one of them")


def text_of(config: Path) -> str:
    """Returns the text of a configuration. Raises InputError if the file is missing."""
    try:
        is_utf_16 = config.read_bytes().startswith((BOM_UTF16_LE, BOM_UTF16_BE))  # as Windows PowerShell writes it
        return config.read_text(encoding="utf-16" if is_utf_16 else "utf-8-sig", errors="replace")
    except OSError as error:
        raise InputError(f"cannot read the TLC configuration {config} ({error.strerror}): correct the name") from error


def read_config(config: Path) -> Listed:
    """Returns the names that `config` lists as invariants and as properties.

    Raises InputError if the file is missing.
    """
    return Configuration.read(config).listed


def specified_by(config: Path) -> str:
    """Returns the name of the specification in `config`, or of the next-state relation if it names that instead.

    Raises InputError if it names neither.
    """
    sections = Configuration.read(config).sections
    if names := sections.get("SPECIFICATION") or sections.get("NEXT"):
        return names[-1]
    raise InputError(f"{config.name} names no specification: add SPECIFICATION, or INIT and NEXT")


def constants_of(config: Path) -> str:
    """Returns the text of the sections of `config` with the values of the constants."""
    return "".join(f"{CONSTANTS}{body}\n" for section, body, _ in _sections(text_of(config)) if section == CONSTANTS)


def with_only_property(text: str, name: str) -> str:
    """Returns the text of a configuration with `name` as its only property."""
    return f"{without_sections(text, 'PROPERTIES')}\nPROPERTY {name}\n"


def without_sections(text: str, *names: str) -> str:
    """Returns the text of a configuration without these sections. All else stays on its line."""
    for section, _, (start, end) in reversed(list(_sections(text))):
        if section in names:
            text = text[:start] + "\n" * text.count("\n", start, end) + text[end:]
    return text


def _assignments(text: str) -> Iterator[tuple[str, str]]:
    found = [each for each in _ASSIGNMENT.finditer(text) if each["name"]]
    ends = [*(each.start() for each in found), len(text)][1:]
    for each, end in zip(found, ends, strict=True):
        value = _on_one_line(text[each.end() : end])
        module = re.match(r"\[ ?(\w+) ?\]", value)
        yield f"{module[1]}!{each['name']}" if module else each["name"], f"{each['sign']} {value}"


def _unqualified(name: str) -> str:
    return name.rpartition("!")[2]


def _on_one_line(value: str) -> str:
    """Returns a value with single spaces between its words. Strings stay as they are."""
    return re.sub(rf"({_STRING})|\s+", lambda found: found[1] or " ", value).strip()


def _sections(text: str) -> Iterator[tuple[str, str, tuple[int, int]]]:
    """Yields each section of a configuration: its name, its body without comments, and its position in the text."""
    plain = without_comments(text)
    openers = [word for word in _WORD.finditer(plain) if word[0] in SECTIONS]
    ends = [*(word.start() for word in openers), len(plain)][1:]
    for word, end in zip(openers, ends, strict=True):
        yield SECTIONS[word[0]], plain[word.end() : end], (word.start(), end)
