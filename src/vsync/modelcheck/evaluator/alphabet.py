"""Renames the characters that TLC would not take as they are.

TLC's parser looks only at the lower byte of a character, and thus refuses half of those beyond Latin-1. It also refuses
a backtick. So that, and each unit of UTF-16 outside printable ASCII, gets a stand-in whose lower byte is beyond ASCII,
alike in the values, the modules and the configuration. Equality, `Len`, `SubSeq` and concatenation cannot tell the
difference. What TLC says about strings is translated back.
"""

import re
from typing import Final

from vsync.errors import InputError
from vsync.modelcheck.tla.tla_source import without_comments
from vsync.modelcheck.tla.values import STRING

_FIRST_BLOCK: Final = 0x4E
_END_BLOCK: Final = 0xD8
"""The upper bytes of the stand-ins. These blocks have neither spaces nor surrogates."""
CHARACTERS_MAX: Final = (_END_BLOCK - _FIRST_BLOCK) * 128
_UNUSUAL: Final = re.compile(r"[^ -~\t\n\r\f]|`")


class Alphabet:
    """The stand-ins so far."""

    def __init__(self) -> None:
        self._stand_ins: dict[str, str] = {}  # by unit
        self._units: dict[int, str] = {}

    def in_value(self, text: str) -> str:
        """Returns a string with stand-ins. Raises InputError if there are none left."""
        return _UNUSUAL.sub(lambda found: self._stand_in(found[0]), text)

    def in_source(self, text: str) -> str:
        """Returns a module or a configuration with stand-ins in its strings."""
        parts, done = [], 0
        for string in re.finditer(STRING, without_comments(text)):
            parts += [text[done : string.start()], self.in_value(text[string.start() : string.end()])]
            done = string.end()
        return "".join([*parts, text[done:]])

    def restored(self, text: str) -> str:
        """Returns a text of TLC with the user's characters."""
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
