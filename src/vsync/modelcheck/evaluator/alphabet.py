"""Substitutes other characters for the characters in strings that TLC cannot parse.

TLC's parser looks only at the lower byte of a character, and thus refuses half of the characters beyond Latin-1. It
also refuses a backtick. So we replace the backtick, and each UTF-16 code unit outside printable ASCII, by a *stand-in*:
a character whose lower byte is beyond ASCII. The same stand-ins are used in values, modules and the configuration, so
equality, `Len`, `SubSeq` and concatenation give the same results. TLC's output is translated back.
"""

import re
from typing import Final

from vsync.errors import InputError
from vsync.modelcheck.tla.tla_source import without_comments
from vsync.modelcheck.tla.values import STRING

_FIRST_BLOCK: Final = 0x4E
_END_BLOCK: Final = 0xD8
"""The range of the upper byte of a stand-in character. These blocks of Unicode have neither spaces nor surrogates."""
CHARACTERS_MAX: Final = (_END_BLOCK - _FIRST_BLOCK) * 128
_UNUSUAL: Final = re.compile(r"[^ -~\t\n\r\f]|`")


class Alphabet:
    """A two-way mapping between the characters that TLC cannot parse and their stand-ins. It grows as needed."""

    def __init__(self) -> None:
        self._stand_ins: dict[str, str] = {}  # by UTF-16 code unit
        self._units: dict[int, str] = {}

    def in_value(self, text: str) -> str:
        """Replaces each character of a string that TLC cannot parse by a stand-in character.

        Raises InputError if all stand-ins are used up.
        """
        return _UNUSUAL.sub(lambda found: self._stand_in(found[0]), text)

    def in_source(self, text: str) -> str:
        """Replaces the characters that TLC cannot parse in the string literals of a module or a configuration."""
        parts, done = [], 0
        for string in re.finditer(STRING, without_comments(text)):
            parts += [text[done : string.start()], self.in_value(text[string.start() : string.end()])]
            done = string.end()
        return "".join([*parts, text[done:]])

    def restored(self, text: str) -> str:
        """Replaces the stand-in characters in TLC's output by the user's original characters."""
        if text.isascii():
            return text
        return text.translate(self._units).encode("utf-16", "surrogatepass").decode("utf-16", "replace")

    def _stand_in(self, character: str) -> str:
        if ord(character) > 0xFFFF:
            high, low = divmod(ord(character) - 0x10000, 0x400)
            return self._stand_in(chr(0xD800 + high)) + self._stand_in(chr(0xDC00 + low))
        if character not in self._stand_ins:
            if len(self._stand_ins) == CHARACTERS_MAX:
                raise InputError(f"the steps have over {CHARACTERS_MAX:,} different characters: record data as digests")
            block, place = divmod(len(self._stand_ins), 128)
            code = (_FIRST_BLOCK + block) * 256 + 128 + place
            self._stand_ins[character], self._units[code] = chr(code), character
        return self._stand_ins[character]
