"""Reads the outline of TLA+ modules: their definitions, and the modules that they use.

This is not a full parser. A definition must be the first thing on its line, and ends where the module's next *unit*
begins. A unit is a top-level item, such as a definition, a declaration, an assumption or a theorem.
"""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cached_property, lru_cache
from pathlib import Path
from typing import Final

import attrs

from vsync.files.text_files import read_text
from vsync.modelcheck.tla.placeholders import PLACEHOLDERS, with_failing_placeholders

UNNAMED_THEOREM: Final = re.compile(r"^THEOREM\b(?!\s*\w+\s*==).*\n(?:[ \t].*\n)*", re.MULTILINE)
"""Matches a THEOREM without a name. Nothing can refer to such a theorem, and no model checker evaluates it."""
_COMMENT_PARTS: Final = re.compile(r'"(?:[^"\\\n]|\\.)*"|\(\*|\*\)|\\\*[^\n]*')
_COMMENT_BRACKETS: Final = re.compile(r"\(\*|\*\)")
_UNIT: Final = re.compile(
    r"^[ \t]*+(?:LOCAL[ \t]+)?(?P<name>\w++)[ \t]*(?:\((?P<parameters>(?:[^()]|\([^()]*\))*)\))?[ \t]*==(?!=)"
    r"|^(?:\w[^\n=]*==|----|====|(?:ASSUME|ASSUMPTION|AXIOM|CONSTANTS?|COROLLARY|INSTANCE|LEMMA|LOCAL|PROPOSITION"
    r"|RECURSIVE|THEOREM|VARIABLES?)\b)",
    re.MULTILINE,
)
_OTHER_HEAD: Final = re.compile(
    r"^[ \t]*+(?:LOCAL[ \t]+)?(?:(?P<function>\w++)[ \t]*\[(?:[^\[\]]|\[(?:[^\[\]]|\[[^\[\]]*\])*\])*\]"
    r"|(?P<operator>\w++)[ \t]*(?:\((?:[^()]|\([^()]*\))*\))?[ \t]*\n"
    r"|\w++[ \t]*(?P<symbol>\\[a-z]++|\((?:[-+./]|\\X)\)|[^\w\s()]+?)[ \t]*\w*"
    r"|(?P<prefix>-)\.[ \t]*\w+)\s*+==(?!=)",
    re.MULTILINE,
)
"""Matches the left-hand side of the kinds of definition for which we create no `Definition`.

These define a function, a symbol such as `a ++ b` or `a^+`, or an operator whose `==` is on a later line.
"""
_SPELLINGS: Final = (
    ("\\o", "\\circ"),
    ("\\leq", "<=", "=<"),
    ("\\geq", ">="),
    ("\\oplus", "(+)"),
    ("\\ominus", "(-)"),
    ("\\odot", "(.)"),
    ("\\oslash", "(/)"),
    ("\\otimes", "(\\X)"),
)
"""The symbols that a module may define in one spelling, and use in another."""
_LET_PARTS: Final = re.compile(r'"(?:[^"\\\n]|\\.)*"|LET(?<!\wLET)\b|IN(?<!\wIN)\b')
_FURTHER_UNIT: Final = re.compile(r"==|\b(?:ASSUME|ASSUMPTION|AXIOM|CONSTANTS?|INSTANCE|VARIABLES?)\b")
_MENTION: Final = re.compile(r'"(?:[^"\\\n]|\\.)*"|\.\.|\.\w+|[\[,]\s*\w+\s*\|->|(\w+)')
"""Matches a name in a formula, and captures it. Strings and the fields of records are matched only to be skipped."""
_NAMES: Final = r"\s+(\w+(?:\s*,\s*\w+)*)"
_HEADER: Final = re.compile(rf"-{{4,}}\s*MODULE\s+\w+\s*-{{4,}}(?:\s*EXTENDS{_NAMES})?")


@attrs.frozen(kw_only=True)
class Definition:
    """The definition of an operator. `body` has no comments, and begins at the offset `start` of the module's text.

    `line_start` is the offset of the line with its name.
    """

    module: str
    name: str
    parameters: tuple[str, ...]
    body: str
    start: int
    line_start: int = 0


@attrs.frozen(kw_only=True)
class Module:
    """The outline of a TLA+ module: its text, the modules that it extends, and its definitions by name.

    `plain` is the text with every comment replaced by spaces, so that offsets are the same in both.
    """

    path: Path
    text: str
    plain: str
    extends: tuple[str, ...]
    definitions: Mapping[str, Definition] = attrs.field(hash=False)

    @cached_property
    def includes(self) -> tuple[str, ...]:
        """The modules whose definitions this module can use without a prefix.

        These are the modules that it extends, and those of an INSTANCE without a name.
        """
        return (*self.extends, *re.findall(r"^(?:LOCAL\s+)?INSTANCE\s+(\w+)", self.plain, re.MULTILINE))

    @cached_property
    def uses(self) -> tuple[str, ...]:
        """The names of the modules that this module extends or instantiates."""
        return (*self.extends, *re.findall(r"\bINSTANCE\s+(\w+)", self.plain))

    @cached_property
    def bodies(self) -> Mapping[str, str]:
        """The body of each definition in this module, by name. Unlike `definitions`, it includes functions and symbols.

        For `INSTANCE M WITH x <- ...` without a name, the whole list of substitutions counts as the body of `x`.
        """
        bodies = {name: each.body for name, each in self.definitions.items()}
        text = without_lets(up_to_end(self.plain))
        heads = list(_OTHER_HEAD.finditer(text))
        starts = sorted(each.start() for each in (*heads, *_UNIT.finditer(text)))

        def body_after(head: re.Match[str]) -> str:
            return self.plain[head.end() : next((start for start in starts if start >= head.end()), len(text))]

        for head in heads:
            name = head["function"] or head["operator"] or head["symbol"] or head["prefix"]
            spellings = next((each for each in _SPELLINGS if name in each), (name,))
            bodies |= dict.fromkeys(spellings, body_after(head))
        for instance in re.finditer(r"^[ \t]*(?:LOCAL\s+)?INSTANCE\b", text, re.MULTILINE):
            substitutions = body_after(instance)
            for name in re.findall(r"(\w+)\s*<-", substitutions):
                bodies[name] = bodies.get(name, "") + substitutions
        return bodies

    @property
    def variables(self) -> tuple[str, ...]:
        """The variables that this module itself declares, without those of the modules that it extends."""
        units = UNNAMED_THEOREM.sub("", self.plain)  # a theorem may assume a variable of its own
        return tuple(re.findall(r"\w+", " ".join(re.findall(rf"\bVARIABLES?{_NAMES}", units))))

    def offset(self, line: int, column: int) -> int:
        """Converts a line and a column from a message of TLC into an offset in the module's text.

        TLC counts lines and columns from 1, with a tab stop at every eighth column.
        """
        start = self._line_starts[line - 1]
        width = 0
        while len(self.text[start : start + width].expandtabs(8)) < column and start + width < len(self.text):
            width += 1
        return start + width - 1

    @cached_property
    def _line_starts(self) -> list[int]:
        return [0, *(found.end() for found in re.finditer("\n", self.text))]


def without_comments(text: str) -> str:
    """Returns the text with spaces in place of comments, so that everything else keeps its line and column."""
    parts, done, depth = [], 0, 0
    while found := (_COMMENT_BRACKETS if depth else _COMMENT_PARTS).search(text, done):
        before, token = text[done : found.start()], found[0]
        kept = token.startswith('"') or (token == "*)" and not depth)
        parts += [_blank(before) if depth else before, token if kept else _blank(token)]
        depth = max(0, depth + (token == "(*") - (token == "*)"))
        done = found.end()
    return "".join([*parts, text[done:]])


def up_to_end(plain: str) -> str:
    """Cuts off the text that follows the closing `====` of a module.

    TLA+ ignores that text, so authors often leave old definitions there.
    """
    depth = 0  # a module may contain others
    for mark in re.finditer(r"----\s*MODULE\b|\n[ \t]*====+", plain):
        if mark[0].endswith("MODULE"):
            depth += 1
        elif depth == 1:
            return plain[: mark.end()]
        elif depth:
            depth -= 1
    return plain


def hides_a_unit(formula: str) -> bool:
    """Returns whether the text that we took for one definition or theorem also contains another top-level item.

    That can happen because we do not really parse modules. For example, an indented ASSUME looks like a part of the
    preceding definition.
    """
    claim = re.sub(r"^\s*(?:INSTANCE|THEOREM\s+ASSUME\b.*?\bPROVE)\b", "", formula, flags=re.DOTALL)
    return _FURTHER_UNIT.search(without_lets(claim)) is not None


def without_lets(plain: str) -> str:
    """Returns the text with spaces between each LET and its IN, so that only the module's own definitions remain."""
    opened = []
    for token in _LET_PARTS.finditer(plain):
        if token[0] == "LET":
            opened.append(token.end())
        elif token[0] == "IN" and opened:
            start, end = opened.pop(), token.start()
            plain = plain[:start] + _blank(plain[start:end]) + plain[end:]
    return plain


def _blank(text: str) -> str:
    return "\n".join(" " * len(line) for line in text.split("\n"))


@attrs.frozen
class _Seen:
    modules: dict[Path, Module] = attrs.field(factory=dict)
    files: dict[str, dict[Path, Path | None]] = attrs.field(factory=dict)


_seen: Final[ContextVar[_Seen]] = ContextVar("seen")


@contextmanager
def reading_once() -> Iterator[None]:
    """Caches the modules that are looked up and read inside the `with` block, so that each file is read only once.

    This saves time when many models are processed, because they share most of their modules.
    """
    token = _seen.set(_seen.get(_Seen()))
    try:
        yield
    finally:
        _seen.reset(token)


def read_module(path: Path) -> Module:
    """Reads a TLA+ file, and returns its outline. Raises OSError if the file cannot be read.

    Operators that are only placeholders for Java code are rewritten so that they fail (see `placeholders`).
    """
    modules = _seen.get(_Seen()).modules
    if path not in modules:
        written = outline(path, read_text(path))
        modules[path] = outline(path, with_failing_placeholders(written)) if path.stem in PLACEHOLDERS else written
    return modules[path]


def files_named(name: str, folders: Sequence[Path]) -> Iterator[Path]:
    """Yields the file of this name in each folder that has one."""
    files = _seen.get(_Seen()).files.setdefault(name, {})
    for folder in folders:
        if folder not in files:
            files[folder] = folder / name if os.path.isfile(os.path.join(folder, name)) else None
        if path := files[folder]:
            yield path


@lru_cache(maxsize=512)
def outline(path: Path, text: str) -> Module:
    """Builds the `Module` for a module's text, without reading the file at `path`."""
    plain = without_comments(text)
    header = _HEADER.search(plain)
    return Module(
        path=path,
        text=text,
        plain=plain,
        extends=tuple(re.findall(r"\w+", header[1] or "")) if header else (),
        definitions={each.name: each for each in _definitions(path.stem, plain)},
    )


def _definitions(module: str, plain: str) -> Iterator[Definition]:
    units = list(_UNIT.finditer(without_lets(up_to_end(plain))))
    for unit, following in zip(units, [*units[1:], None], strict=False):
        if unit["name"]:
            parameters = tuple(word.strip() for word in (unit["parameters"] or "").split(",") if word.strip())
            body = plain[unit.end() : following.start() if following else len(plain)].rstrip()
            yield Definition(
                module=module,
                name=unit["name"],
                parameters=parameters,
                body=body,
                start=unit.end(),
                line_start=unit.start(),
            )


def modules_used(root: Path, library: Sequence[Path]) -> dict[str, Module]:
    """Returns the module `root` and all that it uses, directly or not, by name; `root` comes first.

    They are searched beside it, and then in the folders of `library`. Those that are in neither, such as the standard
    modules, are left out.
    """
    modules = {root.stem: read_module(root)}
    folders = (root.parent, *library)
    for name in (waiting := list(modules[root.stem].uses)):
        if name not in modules and (path := next(files_named(f"{name}.tla", folders), None)):
            modules[name] = read_module(path)
            waiting += modules[name].uses
    return modules


def extended(top: str, modules: Mapping[str, Module]) -> dict[str, Module]:
    """Returns the module `top` and all that it extends, directly or indirectly, by name.

    Only `modules` are searched.
    """
    found: dict[str, Module] = {}
    for name in (waiting := [top]):
        if name in modules and name not in found:
            found[name] = modules[name]
            waiting += found[name].extends
    return found


def definitions_behind(name: str, modules: Mapping[str, Module], replacements: Mapping[str, str]) -> Iterator[str]:
    """Yields the body of the definition `name`, and the bodies of all definitions that it may use.

    This errs on the side of too many: a name stands for its definitions in all the modules. `replacements` maps each
    name that the configuration replaces to the name of its replacement, which is followed as well.
    """
    symbols = {each for module in modules.values() for each in module.bodies if not re.fullmatch(r"\w+", each)}
    seen, waiting = {name}, [name]
    for used in waiting:
        bodies = [module.bodies[used] for module in modules.values() if used in module.bodies]
        for body in (*bodies, replacements.get(used, "")):
            yield body
            new = {*names_in(body), *(each for each in symbols if each in body)} - seen
            seen |= new
            waiting += new


def names_in(formula: str) -> set[str]:
    """Returns the names that a formula mentions, without its strings and the fields of its records."""
    return set(filter(None, _MENTION.findall(formula)))


def resolve(modules: Mapping[str, Module], module: str, name: str) -> Definition | None:
    """Looks up a name such as `Deliver` or `Service!Deliver`, as seen from `module`, and returns its definition.

    Returns None if the name is not defined there, or if it names an instance.
    """
    first, _, rest = name.partition("!")
    for each in (visible := [module]):
        if each not in modules:
            continue
        if found := modules[each].definitions.get(first):
            instance = re.match(r"\s*INSTANCE\s+(\w+)", found.body)
            if instance and rest:
                return resolve(modules, instance[1], rest)
            return None if instance or rest else found
        visible += [other for other in modules[each].includes if other not in visible]
    return None
