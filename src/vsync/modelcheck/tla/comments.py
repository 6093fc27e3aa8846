"""Reads what a specification says about itself: the comments on its definitions and variables.

The story of a counterexample takes its words from them, so a model of one's own is told like a bundled one. The comment
on a definition stands directly above it, and that on a variable behind its name::

    VARIABLE level  \\* how bright the lamp is

    (* h turns the lamp up by n. Further sentences are not part of a story. *)
    Brighten(h, n) == level' = level + n
"""

import re
from collections.abc import Mapping
from typing import Final

from vsync.modelcheck.tla.tla_source import Definition, Module, resolve

TITLE_WORDS_MAX: Final = 4
"""A first sentence of at most this many words is only the title of a formula, such as "Genuine Senders."."""

_MARKS: Final = re.compile(r"\(\*+|\*+\)|\\\*")
_ANNOTATION: Final = re.compile(r"\s*(?:\\\*|\(\*)\s*@")
_CITATION: Final = re.compile(r"\s*\([^()]*\b(?:19|20)\d\d\b[^()]*\)")
_SENTENCE_END: Final = re.compile(r"(?<=[.?])\s+")
_APPLIED: Final = re.compile(
    r"(?:\\A[^:]*:\s*)*(?:\[\]\[)?((?:\w+(?:\(\w*\))?!)?\w+)(?:\((?:[^()]|\([^()]*\))*\))?(?:\]_\w+)?"
)
"""A formula that applies one definition, perhaps to all elements of some sets, or to each step."""
_NAME: Final = re.compile(r"`(\w+)`|(?<![\w'!])([A-Za-z]\d?)\b(?!!)")
"""A name of one letter, or one in backticks. A longer name such as `view` is also an ordinary word."""


def sentences_on(definition: Definition, module: Module) -> list[str]:
    """Returns the sentences of the comment directly above a definition, without citations."""
    before = module.text.rfind("\n", 0, module.plain.rfind(f"\n{definition.name}", 0, definition.start) + 1)
    comment: list[str] = []
    lines = zip(module.text[:before].split("\n"), module.plain[:before].split("\n"), strict=True)
    for line, code in reversed(list(lines)):
        # An indented comment belongs to what is above it, as does the second line of a comment on a variable.
        if code.strip() or not line.strip() or re.match(r"\s+\\\*", line):
            break
        if not _ANNOTATION.match(line):
            comment.insert(0, _MARKS.sub(" ", line))
    text = " ".join(_CITATION.sub("", " ".join(comment)).split())
    return [each if each.endswith((".", "?")) else f"{each}." for each in _SENTENCE_END.split(text) if each]


def statement_of(definition: Definition, module: Module) -> str:
    """Returns what a formula says, in the first sentence of its comment that is no title; empty if there is none."""
    sentences = sentences_on(definition, module)
    has_title = len(sentences) > 1 and len(sentences[0].split()) <= TITLE_WORDS_MAX
    return "".join(sentences[1:2] if has_title else sentences[:1])


def rule_of(modules: Mapping[str, Module], name: str) -> str:
    """Returns what a formula of the first module says; empty if no comment states it.

    A formula without a comment may only apply another one, as `[][FifoStep]_vars` does. Then that one's comment counts.
    """
    definition = resolve(modules, next(iter(modules)), name)
    seen = set()  # a definition may be recursive
    while definition and definition not in seen:
        if statement := statement_of(definition, modules[definition.module]):
            return statement
        seen.add(definition)
        applied = _APPLIED.fullmatch(definition.body.strip())
        definition = resolve(modules, definition.module, re.sub(r"\(\w*\)", "", applied[1])) if applied else None
    return ""


def has_own_comment(definition: Definition, module: Module) -> bool:
    """Whether no other definition follows it directly. If one does, the comment above both may be about that one."""
    after = module.text[definition.start + len(definition.body) :].split("\n")[1:2]
    return not re.match(r"\w", "".join(after))


def meanings_of_variables(module: Module) -> dict[str, str]:
    """Returns the comments behind the variables that a module declares."""
    meanings = {}
    for name in module.variables:
        declaration = rf"^(?:VARIABLES?)?[ \t]+{name},?[ \t]*(\\\*.*(?:\n[ \t]{{8,}}\\\*(?! @).*)*)"
        if found := re.search(declaration, module.text, re.MULTILINE):
            meanings[name] = " ".join(_MARKS.sub(" ", found[1]).split())
    return meanings


def filled(sentence: str, values: Mapping[str, str]) -> str:
    """Returns a sentence with values in place of the names in it."""

    def value(name: re.Match[str]) -> str:
        is_english = name[2] in ("a", "A", "I") and re.match(r" [a-zA-Z]", sentence[name.end() :])
        return name[0] if is_english else values.get(name[1] or name[2], name[0])

    return _NAME.sub(value, sentence)
