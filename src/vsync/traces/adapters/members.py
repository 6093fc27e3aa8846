"""Reads a list of names as programs print it: `a b`, `a,b`, `[a, b]`, `{a, b}`, `('a', 'b')` or `["a","b"]`."""

import re
from typing import Final

_BRACKETS: Final = {"[": "]", "{": "}", "(": ")"}
_MANGLED: Final = re.compile(r'["\x00-\x1f\x7f\ufffd]|\\(?!x[89a-f][0-9a-f])|…|\.\.\.$|^[\'{]')
"""Matches what quoting, escaping or shortening leaves in a name, such as a quotation mark or an ellipsis.

The escapes for bytes that are not UTF-8 do not match, because they may be part of a name.
"""


def names_in(text: str) -> list[str] | None:
    """Parses a printed list of names, such as `[a, b]`. Returns None if the text is not clearly such a list."""
    text = text.strip()
    if text and _BRACKETS.get(text[0]) == text[-1] and _is_balanced(text[1:-1]):
        text = text[1:-1]
    words = re.findall(r"[^\s,]+", text)
    names = [word[1:-1] if word[2:] and word[0] == word[-1] in "'\"" else word for word in words]
    return names if all(map(is_name, names)) else None


def is_name(word: str) -> bool:
    """Whether a word can be the name of a process or a message, rather than a piece of the text around one."""
    return not _MANGLED.search(word) and _is_balanced(word)


def _is_balanced(text: str) -> bool:
    closing = []
    for bracket in re.findall(r"[\[\]{}()]", text):
        if bracket in _BRACKETS:
            closing.append(_BRACKETS[bracket])
        elif not closing or closing.pop() != bracket:
            return False
    return not closing
