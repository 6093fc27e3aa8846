r"""Reads the comments on the definitions and variables of a TLA+ module.

The description of a counterexample takes its wording from these comments, so a user's model is described as well as a
bundled one. The comment on a definition stands directly above it, and the comment on a variable follows its name::

    VARIABLE level  \* how bright the lamp is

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

_COMMENT_DELIMITERS: Final = re.compile(r"\(\*+\)?|\*+\)|\\\*")
_FRAME: Final = re.compile(r"[-=*]{3}|\s{3}\*\)")
"""Matches the decoration of a section heading: a horizontal rule, or the spaces that pad a boxed comment."""
_ANNOTATION: Final = re.compile(r"\s*(?:\\\*|\(\*)\s*(?:@|[\w ]+ definitions? @model[A-Z]|define statement \*\))")
"""Matches a comment that is written for or by a program.

This is a type for Apalache, the Toolbox's `INIT definition @modelBehaviorInit:0`, or the `define statement` of
PlusCal's translator.
"""
_CITATION: Final = re.compile(r"\s*\([^()]*\b(?:19|20)\d\d\b[^()]*\)")
_SENTENCE_END: Final = re.compile(r"(?<=[.?])\s+")
_APPLIED: Final = re.compile(
    r"(?:\\A[^:]*:\s*)*(?:\[\]\[)?((?:\w+(?:\(\w*\))?!)?\w+)(?:\((?:[^()]|\([^()]*\))*\))?(?:\]_\w+)?"
)
"""Matches a formula that only applies one definition, perhaps under a universal quantifier or inside `[][...]_v`."""
_NAME: Final = re.compile(r"`([\w.'[\]]+)`|(?<![\w'!])([A-Za-z]\d?)\b(?!!)")
"""Matches an identifier in a comment: a single letter with an optional digit, or anything in backticks.

A longer name needs the backticks, because a name such as `view` is also an ordinary word.
"""
_OF_PLURAL: Final = re.compile(r"\b([Tt])he (\w+s) of no \w+s\b")
_PLURAL: Final = re.compile(r"\bthe (\w+)s (`[^`]+`|[A-Z]\b)")
"""Matches the name of a set with a plural noun before it, such as "the nodes Q"."""


def sentences_on(definition: Definition, module: Module, *, with_banner: bool = False) -> list[str]:
    """Returns the sentences of the comment on a definition, without citations of papers.

    The comment stands directly above the definition, or at the end of a definition of one line. A line that looks like
    the heading of a whole section (a *banner*) is left out, unless `with_banner` is true.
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
    comment = [
        _COMMENT_DELIMITERS.sub(" ", line)
        for line in (comment if with_banner else _without_banner(comment, definition))
    ]
    line = module.text[before + 1 :].partition("\n")[0]
    if not comment and "\n" not in definition.body.strip():
        comment = [line.partition("\\*")[2]]
    text = " ".join(_CITATION.sub("", " ".join(comment)).split())
    return [each if each.endswith((".", "?")) else f"{each}." for each in _SENTENCE_END.split(text) if each]


def _without_banner(comment: list[str], definition: Definition) -> list[str]:
    """Returns the lines of a comment without a leading heading such as "Decisions", which is about a whole section.

    A heading is a short line by itself, without a full stop or a parameter of the definition. It must be decorated, as
    with a rule, or be a single word.
    """
    rest = list(dropwhile(_has_no_words, comment))
    if not rest or not all(map(_has_no_words, rest[1:2])):
        return comment
    text = _COMMENT_DELIMITERS.sub(" ", rest[0]).strip(" \t-=*")
    is_sentence = text.endswith((".", "?")) or _names_in(text).intersection(definition.parameters)
    is_framed = any(map(_FRAME.search, comment))
    if is_sentence or len(text.split()) > (TITLE_WORDS_MAX if is_framed else 1):
        return comment
    return list(dropwhile(_has_no_words, rest[1:]))


def _has_no_words(line: str) -> bool:
    return not re.search(r"\w", line)


def sentence_for_step(action: Definition, module: Module) -> str:
    """Returns the first sentence of the comment on an action, as a template for describing the action's steps.

    Returns an empty string if the sentence is unsuitable. If the action has parameters, the sentence must name one.
    Otherwise it does not say who acts, and is usually a remark.

    A comment above several adjacent definitions may be about any of them, and is unsuitable too. It is accepted if the
    next definition uses this action, as `Next` does.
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
    """Returns the sentence that an action's comment gives for a particular string argument, or an empty string.

    Suppose that the comment contains `"lose": Disk d is lost.` If an argument is `"lose"`, the result is "Disk d is
    lost."
    """
    cases = (each.partition(": ") for each in sentences_on(action, module) if each.startswith('"'))
    return next((sentence for case, _, sentence in cases if case in "".join(arguments)), "")


def choices_in(sentence: str, action: Definition) -> set[str]:
    r"""Returns the names in a sentence from an action's comment that are variables of an `\E` in the action's body."""
    bound = " ".join(re.findall(r"\\E ([\w, ]+) \\in\b", action.body))
    return _names_in(sentence).intersection(re.findall(r"\w+", bound))


def statement_of(definition: Definition, module: Module) -> str:
    """Returns the sentence of a formula's comment that states what the formula means, or "" if there is no comment.

    This is the first sentence, or the second if the first is only a short title.
    """
    sentences = sentences_on(definition, module)
    has_title = len(sentences) > 1 and len(sentences[0].split()) <= TITLE_WORDS_MAX
    return "".join(sentences[1:2] if has_title else sentences[:1])


def claim_of(definition: Definition, module: Module) -> str:
    """Returns the comment on a predicate if it is a plain statement about a parameter, such as "p has delivered m".

    Returns an empty string for any other comment, such as one that begins with "Whether".
    """
    sentence = statement_of(definition, module).removesuffix(".") if has_own_comment(definition, module) else ""
    subject = " ".join(sentence.split()[:2]) + " x"
    is_plain = not re.match(r"(?:Whether|If|When|What|The|No|Only|For|In)\b", sentence)
    return sentence if is_plain and _names_in(subject).intersection(definition.parameters) else ""


def shared_statement_of(definition: Definition, module: Module) -> str:
    """Returns the sentence that states what a formula means, from its own comment or from a shared one.

    A comment above several adjacent definitions counts for all of them. Returns an empty string if there is no comment.
    """
    earlier = [each for each in module.definitions.values() if each.start < definition.start]
    above = max(earlier, key=lambda each: each.start, default=None)
    if (statement := statement_of(definition, module)) or above is None or has_own_comment(above, module):
        return statement
    return shared_statement_of(above, module)


def rule_of(modules: Mapping[str, Module], name: str) -> str:
    """Returns the sentence that states what the formula `name` means, from its comment, or "" if there is none.

    The name is looked up in the first of `modules`. A formula without a comment may only apply another definition, as
    `[][FifoStep]_vars` does. We then use the comment on that definition.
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
    """Returns whether the comment on a definition is certainly about that definition alone.

    If another definition follows on the next line, the comment above both may be about either. A comment at the end of
    a definition of one line is always its own.
    """
    rest, *after = module.text[definition.start + len(definition.body) :].split("\n")[:2]
    return not re.match(r"\w", "".join(after)) or ("\\*" in rest and "\n" not in definition.body.strip())


def meanings_of_variables(module: Module) -> dict[str, str]:
    """Returns the comment that follows each variable in a module's declarations, by the variable's name."""
    meanings = {}
    for name in module.variables:
        declaration = rf"^(?:VARIABLES?)?[ \t]+{name},?[ \t]*(\\\*.*(?:\n[ \t]{{8,}}\\\*(?! @).*)*)"
        if found := re.search(declaration, module.text, re.MULTILINE):
            meanings[name] = " ".join(_COMMENT_DELIMITERS.sub(" ", found[1]).split())
    return meanings


def filled(sentence: str, values: Mapping[str, str | list[str]]) -> str:
    """Substitutes values for the names in a sentence from a comment, and adjusts the grammar.

    A value that is a list stands for the elements of a set. For example, "the nodes Q" becomes "the nodes 1 and 2",
    "node 1" or "no nodes".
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
    return re.sub(r"\b([Vv]iew) view\b", r"\1", sentence)  # a view's description already begins with "view"


def _ordinal(number: int) -> str:
    suffix = "th" if number % 100 in (11, 12, 13) else {1: "st", 2: "nd", 3: "rd"}.get(number % 10, "th")
    return f"{number}{suffix}"


def _names_in(sentence: str) -> set[str]:
    return {re.split(r"[.[]", _name_in(found))[0] for found in _NAME.finditer(sentence)}


def _name_in(found: re.Match[str]) -> str:
    """Returns the identifier in a match of `_NAME`, or an empty string if the match is the English word "a" or "I"."""
    is_english = found[2] in ("a", "A", "I") and re.match(r" [a-zA-Z]", found.string[found.end() :])
    return "" if is_english else found[1] or found[2]
