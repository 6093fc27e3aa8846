"""Reads and writes TLC configurations (`.cfg`): the values of the constants, and the properties to check.

A configuration has sections, each opened by a word such as INVARIANTS. It is divided into them by TLC's grammar, in
which such a word may also be a name or a value, as in `Kinds = {DATA, VIEW}`. Values are kept as text, and TLC reports
what is wrong within them. `refuse_ignored_in` looks for the parts that TLC or vsync would skip in silence.

Order is preserved, because it can change the result of a run. Of several invariants that are false in a state, TLC
names the first. It also sorts strings and model values by their first mention, which decides each CHOOSE and each
random run.

The notation is that of Lamport, *Specifying Systems* (2002), section 14.7.1.
"""

import difflib
import re
import textwrap
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, Self

import attrs

from vsync.errors import InputError
from vsync.files.text_files import read_text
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

_OF_ONE_NAME: Final = frozenset(
    ("INIT", "NEXT", "SPECIFICATION", "SYMMETRY", "VIEW", "ALIAS", "CHECK_DEADLOCK", "_PERIODIC", "_RL_REWARD")
)
"""The sections that consist of exactly one word, even if it is a keyword.

Other sections end before the next keyword.
"""
_STRAY: Final = ""
"""The section name that we give to words that belong to no section."""

_STRING: Final = r'"(?:[^"\\\n]|\\.)*"'
_OPERATOR: Final = r"!!|\((?:[-+./]|\\X)\)|(?:(?!<-)[-+*/\\<>=~&|^%$#@:.])+"
_TOKEN: Final = re.compile(rf"{_STRING}|<-|\\?\w+|{_OPERATOR}|\S")
_END_FOR_TLC: Final = re.compile(r'"(?:[^"\\\n]|\\[ntrf"\\])*"|(?P<stray>[";?`]|[^ -~\t\r\n])')
"""Matches a character that TLC takes for the end of the file. Strings are matched only so that they are skipped."""


@attrs.frozen(kw_only=True)
class Listed:
    """The names of the invariants and properties in a TLC configuration, in its order."""

    invariants: tuple[str, ...]
    properties: tuple[str, ...]


@attrs.frozen(kw_only=True)
class Configuration:
    """The content of a TLC configuration (a `.cfg` file), without its layout and comments.

    Attributes:
        constants: The assignment for each constant or definition, such as `= 3` or `<- Trio`. An assignment may apply
            in only one module. The key of `Voters <- [Lease] Reported` is therefore `Lease!Voters`.
        sections: The names that each of the other sections lists.
    """

    constants: Mapping[str, str]
    sections: Mapping[str, tuple[str, ...]]

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parses the text of a `.cfg` file. Words that belong to no section are ignored."""
        constants: dict[str, str] = {}
        sections: dict[str, tuple[str, ...]] = {}
        for section in _sections(text):
            constants.update(section.assignments)
            if section.name != _STRAY and section.names:
                sections[section.name] = (*sections.get(section.name, ()), *section.names)
        return cls(constants=constants, sections=sections)

    @classmethod
    def read(cls, path: Path) -> Self:
        """Returns the configuration in a file. Raises InputError if the file is missing."""
        return cls.parse(text_of(path))

    @classmethod
    def read_whole(cls, path: Path) -> Self:
        """Reads a user's `.cfg` file.

        Raises InputError if the file is missing, or if TLC would silently skip a part of the file.
        """
        text = text_of(path)
        refuse_ignored_in(text, path)
        return cls.parse(text)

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
        """The value of CHECK_DEADLOCK, or None if that section is missing.

        Raises InputError if the value is neither TRUE nor FALSE.
        """
        words = self.sections.get("CHECK_DEADLOCK")
        if words not in (None, ("TRUE",), ("FALSE",)):
            raise InputError(f"CHECK_DEADLOCK is followed by {' '.join(words or ())}: write either TRUE or FALSE")
        return None if words is None else words == ("TRUE",)

    @property
    def replacements(self) -> dict[str, str]:
        """The definitions that are replaced, each with the name of its replacement."""
        replaced = {name: given for name, given in self.constants.items() if given.startswith("<-")}
        return {name.rpartition("!")[2]: re.split(r"\W", given)[-1] for name, given in replaced.items()}

    @property
    def valued(self) -> tuple[str, ...]:
        """The names that are assigned a value with `=`, except model values such as `p = p`."""
        return tuple(name for name, given in self.constants.items() if given.startswith("=") and given != f"= {name}")

    @property
    def settings(self) -> dict[str, str]:
        """The constants and sections that determine a model's runs, without the invariants and properties to check.

        Spaces and the order of names are normalized, so that two configurations can be compared.
        """
        constants = {name: re.sub(r"(?<!\w) | (?!\w)", "", given) for name, given in self.constants.items()}
        others = self.sections.keys() - {"INVARIANTS", "PROPERTIES"}
        return constants | {section: " ".join(sorted(self.sections[section])) for section in others}

    def text(self) -> str:
        """Returns the text of a `.cfg` file with this content."""
        lines = [CONSTANTS] if self.constants else []
        for key, given in self.constants.items():
            lines.append(f"    {key.partition('!')[2] if names_a_module(given) else key} {given}")
        for section, names in self.sections.items():
            lines += textwrap.wrap(" ".join((section, *names)), 100, subsequent_indent="    ", break_long_words=False)
        return "".join(f"{line}\n" for line in lines)


def assignments_in(text: str) -> dict[str, str]:
    """Parses assignments such as `Limit = 3  Send <- Drop` into `{"Limit": "= 3", "Send": "<- Drop"}`.

    The result is empty if the text contains anything other than assignments.
    """
    first, *others = _sections(f"{CONSTANTS} {text}")
    return {} if others else dict(first.assignments)


def names_a_module(given: str) -> bool:
    """Returns whether an assignment in a configuration applies in only one module, as `<- [Lease] Reported` does."""
    return re.match(r"\S+ \[ ?\w+ ?\]", given) is not None


def refuse_ignored_in(text: str, config: Path | str) -> None:
    """Raises InputError if TLC would silently skip a part of a configuration, and so check less than the user expects.

    `config` is for the error message. It is the path of the file, or the name of the model whose table supplies the
    text.
    """

    def place(offset: int) -> str:
        line = text.count("\n", 0, offset) + 1
        return f"{config}, line {line}" if isinstance(config, Path) else config

    plain = without_comments(f"{text}\n*)")
    if not plain.endswith("*)"):
        raise InputError(f"{config} has a comment that never ends, so TLC would skip the rest: close it with *)")
    if stray := next((each for each in _END_FOR_TLC.finditer(plain) if each["stray"]), None):
        raise InputError(f"{place(stray.start())}: TLC would skip all that follows {stray[0]!r}: remove the character")
    given: dict[str, str] = {}
    for section in _sections(text):
        if section.name == _STRAY:
            word = section.text.split()[0]
            near = difflib.get_close_matches(word.upper(), SECTIONS, n=1, cutoff=0.75)
            usual = (
                "open a section here, or under CONSTANTS write `Name = value`, "
                "or `Name <- Definition` for an expression such as -1 or <<1, 2>>"
            )
            hint = f"did you mean {near[0]}?" if near else usual
            raise InputError(f"{place(section.start)}: {word} belongs to no section of the configuration: {hint}")
        if section.name in ("TYPE", "TYPE_CONSTRAINT"):
            raise InputError(f"{config} has a section {section.name}, which TLC ignores: use INVARIANT or CONSTRAINT")
        if section.name in _OF_ONE_NAME and not section.names:
            raise InputError(f"{place(section.start)}: nothing follows {section.name}: complete or remove it")
        for name, value in section.assignments:
            if given.setdefault(name, value) != value:
                raise InputError(f"{config} has both {name} {given[name]} and {name} {value}: remove one of them")


def text_of(config: Path) -> str:
    """Returns the text of a configuration. Raises InputError if the file is missing."""
    try:
        return read_text(config)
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
    """Returns the text of the CONSTANTS sections of a `.cfg` file, without comments."""
    return "".join(f"{section.text}\n" for section in _sections(text_of(config)) if section.name == CONSTANTS)


def with_properties(text: str, names: Iterable[str]) -> str:
    """Returns the text of a configuration with these properties in place of its own."""
    return without_sections(text, "PROPERTIES") + "".join(f"\nPROPERTY {name}\n" for name in names)


def without_sections(text: str, *names: str) -> str:
    """Returns the text of a configuration without the named sections. The remaining text keeps its line numbers."""
    for section in reversed(list(_sections(text))):
        if section.name in names:
            text = text[: section.start] + "\n" * section.text.count("\n") + text[section.start + len(section.text) :]
    return text


# ------------------------------------------------------------------------------------------------------ the grammar


@attrs.frozen(kw_only=True)
class _Section:
    """One section of a configuration.

    Its `text` has no comments, and runs from the offset `start` to the next section.
    """

    name: str
    start: int
    text: str
    names: tuple[str, ...]
    assignments: tuple[tuple[str, str], ...]


def _sections(text: str) -> Iterator[_Section]:
    """Splits a configuration into its sections. Words outside any section are yielded as sections named `_STRAY`."""
    plain = without_comments(text)
    tokens = list(_TOKEN.finditer(plain))
    words, offsets = [token[0] for token in tokens], [*(token.start() for token in tokens), len(plain)]
    first = 0
    while first < len(words):
        name, end = SECTIONS.get(words[first], _STRAY), first + 1
        assignments = []
        if name in _OF_ONE_NAME:
            end = min(first + 2, len(words))
        elif name == CONSTANTS:
            while found := _assignment(words, end):
                sign, after = found
                key = plain[offsets[end] : offsets[sign]].strip()
                given = f"{words[sign]} {_on_one_line(plain[offsets[sign + 1] : offsets[after]])}"
                assignments.append((f"{words[sign + 2]}!{key}" if names_a_module(given) else key, given))
                end = after
        else:
            while end < len(words) and words[end] not in SECTIONS:
                end += 1
        names = () if name == CONSTANTS else tuple(word for word in words[first + 1 : end] if word != ",")
        start = offsets[first]
        yield _Section(
            name=name, start=start, text=plain[start : offsets[end]], names=names, assignments=tuple(assignments)
        )
        first = end


def _assignment(words: Sequence[str], first: int) -> tuple[int, int] | None:
    """Parses the assignment that begins at the token `words[first]`, and returns None if there is none.

    The result has the index of the `=` or `<-`, and the index of the first token after the assignment. An assignment is
    `Name {! Name} [(arguments)]`, then `=` or `<-`, then perhaps `[Module]`, and one value.
    """

    def word(index: int) -> str:
        return words[index] if index < len(words) else ""

    sign = first + 1
    while word(sign) == "!":
        sign += 2
    if word(sign) == "(":
        sign = _after_value(words, sign)
    if word(first) in SECTIONS or word(sign) not in ("=", "<-"):
        return None
    has_module = (word(sign + 1), word(sign + 3)) == ("[", "]")
    after = _after_value(words, sign + 4 if has_module else sign + 1)
    return (sign, after) if after <= len(words) else None


def _after_value(words: Sequence[str], first: int) -> int:
    """Returns the index of the token after the value that begins at `words[first]`.

    A value is one token, or everything up to the matching bracket. If the value is incomplete, the result exceeds
    `len(words)`.
    """
    depth = 0
    for index in range(first, len(words)):
        depth += (words[index] in ("{", "(", "[")) - (words[index] in ("}", ")", "]"))
        if depth <= 0:
            return index + 1
    return len(words) + 1


def _on_one_line(value: str) -> str:
    """Returns a value with single spaces between its words. Strings stay as they are."""
    return re.sub(rf"({_STRING})|\s+", lambda found: found[1] or " ", value).strip()
