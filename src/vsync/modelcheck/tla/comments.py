"""Reads what a specification says about itself: the comments on its definitions and variables.

The story of a counterexample takes its words from them, so a model of one's own is told like a bundled one. The comment
on a definition stands directly above it, and that on a variable behind its name::

    VARIABLE level  \\* how bright the lamp is

    (* h turns the lamp up by n. Further sentences are not part of a story. *)
    Brighten(h, n) == level' = level + n
"""

import re
from collections.abc import Mapping, Sequence
from itertools import dropwhile
from typing import Final

from vsync.modelcheck.tla.tla_source import Definition, Module, resolve

TITLE_WORDS_MAX: Final = 4
"""A first sentence of at most this many words is only the title of a formula, such as "Genuine Senders."."""

_MARKS: Final = re.compile(r"\(\*+\)?|\*+\)|\\\*")
_FRAME: Final = re.compile(r"[-=*]{3}|\s{3}\*\)")
"""What sets off a banner: a rule, or the spaces that fill its line."""
_ANNOTATION: Final = re.compile(r"\s*(?:\\\*|\(\*)\s*(?:@|[\w ]+ definitions? @model[A-Z]|define statement \*\))")
"""A comment for or by a program: a type for Apalache, the Toolbox's `INIT definition @modelBehaviorInit:0`, or the
`define statement` of PlusCal's translator."""
_CITATION: Final = re.compile(r"\s*\([^()]*\b(?:19|20)\d\d\b[^()]*\)")
_SENTENCE_END: Final = re.compile(r"(?<=[.?])\s+")
_APPLIED: Final = re.compile(
    r"(?:\\A[^:]*:\s*)*(?:\[\]\[)?((?:\w+(?:\(\w*\))?!)?\w+)(?:\((?:[^()]|\([^()]*\))*\))?(?:\]_\w+)?"
)
"""A formula that applies one definition, perhaps to all elements of some sets, or to each step."""
_NAME: Final = re.compile(r"`([\w.'[\]]+)`|(?<![\w'!])([A-Za-z]\d?)\b(?!!)")
"""A name of one letter, or one in backticks. A longer name such as `view` is also an ordinary word."""
_OF_PLURAL: Final = re.compile(r"\b([Tt])he (\w+s) of no \w+s\b")
_PLURAL: Final = re.compile(r"\bthe (\w+)s (`[^`]+`|[A-Z]\b)")
"""A set with a noun before it, such as "the nodes Q"."""


def sentences_on(definition: Definition, module: Module, *, with_banner: bool = False) -> list[str]:
    """Returns the sentences of the comment directly above a definition, or behind its only line, without citations.

    What looks like the banner of a section is left out, unless `with_banner` is set.
    """
    before = module.text.rfind("\n", 0, definition.line_start)
    comment: list[str] = []
    lines = zip(module.text[:before].split("\n"), module.plain[:before].split("\n"), strict=True)
    for line, code in reversed(list(lines)):
        # An indented comment belongs to what is above it, as does the second line of a comment on a variable.
        if code.strip() or not line.strip() or re.match(r"\s+\\\*", line):
            break
        if not _ANNOTATION.match(line):
            comment.insert(0, line)
    comment = [_MARKS.sub(" ", line) for line in (comment if with_banner else _without_banner(comment, definition))]
    line = module.text[before + 1 :].partition("\n")[0]
    if not comment and "\n" not in definition.body.strip():
        comment = [line.partition("\\*")[2]]
    text = " ".join(_CITATION.sub("", " ".join(comment)).split())
    return [each if each.endswith((".", "?")) else f"{each}." for each in _SENTENCE_END.split(text) if each]


def _without_banner(comment: list[str], definition: Definition) -> list[str]:
    """Returns the lines of a comment without a heading such as "Decisions", which is about a whole section.

    A heading is a short line by itself, without a full stop or a parameter. It has a frame, or is a single word.
    """
    rest = list(dropwhile(_has_no_words, comment))
    if not rest or not all(map(_has_no_words, rest[1:2])):
        return comment
    text = _MARKS.sub(" ", rest[0]).strip(" \t-=*")
    is_sentence = text.endswith((".", "?")) or _names_in(text).intersection(definition.parameters)
    is_framed = any(map(_FRAME.search, comment))
    if is_sentence or len(text.split()) > (TITLE_WORDS_MAX if is_framed else 1):
        return comment
    return list(dropwhile(_has_no_words, rest[1:]))


def _has_no_words(line: str) -> bool:
    return not re.search(r"\w", line)


def sentence_for_step(action: Definition, module: Module) -> str:
    """Returns the first sentence of the comment on an action, if it can tell a step; otherwise an empty string.

    A sentence that names no parameter does not say who acts, and is mostly a remark. And a comment above several
    definitions may be about any of them, unless the next one only uses this action, as `Next` does.
    """
    # A short comment such as "The timer expires" looks like a banner, so that counts if there is nothing else.
    sentence = "".join((sentences_on(action, module) or sentences_on(action, module, with_banner=True))[:1])
    if not has_own_comment(action, module):
        later = (each for each in module.definitions.values() if each.start > action.start)
        following = min(later, key=lambda each: each.start, default=None)
        if following and not re.search(rf"(?<!!)\b{action.name}\b", following.body):
            return ""
    return sentence if _names_in(sentence).intersection(action.parameters) or not action.parameters else ""


def sentence_for_case(action: Definition, module: Module, arguments: Sequence[str]) -> str:
    """Returns the sentence that begins with a string in the arguments, as `"lose": Disk d is lost.` may."""
    cases = (each.partition(": ") for each in sentences_on(action, module) if each.startswith('"'))
    return next((sentence for case, _, sentence in cases if case in "".join(arguments)), "")


def choices_in(sentence: str, action: Definition) -> set[str]:
    """Returns the names in a sentence that the action binds with `\\E`."""
    bound = " ".join(re.findall(r"\\E ([\w, ]+) \\in\b", action.body))
    return _names_in(sentence).intersection(re.findall(r"\w+", bound))


def statement_of(definition: Definition, module: Module) -> str:
    """Returns what a formula says, in the first sentence of its comment that is no title; empty if there is none."""
    sentences = sentences_on(definition, module)
    has_title = len(sentences) > 1 and len(sentences[0].split()) <= TITLE_WORDS_MAX
    return "".join(sentences[1:2] if has_title else sentences[:1])


def claim_of(definition: Definition, module: Module) -> str:
    """Returns the comment on a formula if it is a plain claim about a parameter, such as "p has delivered m"."""
    sentence = statement_of(definition, module).removesuffix(".") if has_own_comment(definition, module) else ""
    subject = " ".join(sentence.split()[:2]) + " x"
    is_plain = not re.match(r"(?:Whether|If|When|What|The|No|Only|For|In)\b", sentence)
    return sentence if is_plain and _names_in(subject).intersection(definition.parameters) else ""


def shared_statement_of(definition: Definition, module: Module) -> str:
    """Like `statement_of`, but a comment above several definitions counts for all of them."""
    earlier = [each for each in module.definitions.values() if each.start < definition.start]
    above = max(earlier, key=lambda each: each.start, default=None)
    if (statement := statement_of(definition, module)) or above is None or has_own_comment(above, module):
        return statement
    return shared_statement_of(above, module)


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
    rest, *after = module.text[definition.start + len(definition.body) :].split("\n")[:2]
    return not re.match(r"\w", "".join(after)) or ("\\*" in rest and "\n" not in definition.body.strip())


def meanings_of_variables(module: Module) -> dict[str, str]:
    """Returns the comments behind the variables that a module declares."""
    meanings = {}
    for name in module.variables:
        declaration = rf"^(?:VARIABLES?)?[ \t]+{name},?[ \t]*(\\\*.*(?:\n[ \t]{{8,}}\\\*(?! @).*)*)"
        if found := re.search(declaration, module.text, re.MULTILINE):
            meanings[name] = " ".join(_MARKS.sub(" ", found[1]).split())
    return meanings


def filled(sentence: str, values: Mapping[str, str | list[str]]) -> str:
    """Returns a sentence with values in place of the names in it.

    A list has the elements of a set. "The nodes Q" becomes "the nodes 1 and 2", "node 1" or "no nodes".
    """

    def in_number(plural: re.Match[str]) -> str:
        elements = values.get(plural[2].strip("`"), "")
        if isinstance(elements, str) or len(elements) > 1:
            return plural[0]
        return f"{plural[1]} {plural[2]}" if elements else f"no {plural[1]}s"

    def value(name: re.Match[str]) -> str:
        from vsync.check.narration import listed  # it loads the trace checker, which a model that holds never needs

        words = values.get(_name_in(name), name[0])
        return words if isinstance(words, str) else listed(words) or "none"

    sentence = _PLURAL.sub(in_number, sentence)
    sentence = _OF_PLURAL.sub(lambda found: f"{'No' if found[1] == 'T' else 'no'} {found[2]}", sentence)
    sentence = re.sub(r"\b(first|next|last) 1 (\w+)s\b", r"\1 \2", _NAME.sub(value, sentence))
    sentence = re.sub(r"\b(\d+)-th\b", lambda found: _ordinal(int(found[1])), sentence)
    return re.sub(r"\b([Vv]iew) view\b", r"\1", sentence)  # the words for a view begin with that noun


def _ordinal(number: int) -> str:
    suffix = "th" if number % 100 in (11, 12, 13) else {1: "st", 2: "nd", 3: "rd"}.get(number % 10, "th")
    return f"{number}{suffix}"


def _names_in(sentence: str) -> set[str]:
    return {re.split(r"[.[]", _name_in(found))[0] for found in _NAME.finditer(sentence)}


def _name_in(found: re.Match[str]) -> str:
    """Returns the name in a match of `_NAME`; empty if it is an English word."""
    is_english = found[2] in ("a", "A", "I") and re.match(r" [a-zA-Z]", found.string[found.end() :])
    return "" if is_english else found[1] or found[2]
