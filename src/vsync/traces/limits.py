"""The limits of traces and histories. docs/operations/limits.md states them for users.

Each is far above what real runs have. They exist so that a damaged file, or one that has a counter where a name
belongs, gets an error within seconds, and not a command that runs until the memory is gone.
"""

import re
from itertools import accumulate
from typing import Final

MIB: Final = 1 << 20
EXPANSION_FREE_BYTES: Final = 32 * MIB
EXPANSION_MAX: Final = 250
"""Compressed input may expand to `EXPANSION_FREE_BYTES` plus this many times the compressed bytes read so far."""
LINE_BYTES_MAX: Final = 16 * MIB
NESTING_MAX: Final = 800
"""How deep a line may nest arrays and objects. A message's body may have 500 levels, and Python decodes under 1,000."""
PROCESSES_MAX: Final = 100_000
GROUPS_MAX: Final = 100_000
DRAWN_EVENTS_MAX: Final = 1_000_000
"""How many events one diagram may have."""

TOO_DEEP: Final = f"values are nested deeper than the limit of {NESTING_MAX} levels"
FLATTEN_IT: Final = "write a digest in place of such a value"
SHORTEN_IT: Final = "write one event on each line, and a digest in place of a large value"

_STRING: Final = re.compile(rb'"(?:[^"\\]++|\\.)*+"?')
_NOT_A_BRACKET: Final = bytes(set(range(256)) - set(b"[]{}"))
_CHANGE_OF_DEPTH: Final = dict(zip(b"[{]}", (1, 1, -1, -1), strict=True))


def is_too_deep(line: bytes) -> bool:
    """Says whether a line of JSON nests deeper than `NESTING_MAX`. The line need not be valid."""
    if len(line) <= NESTING_MAX or line.count(b"[") + line.count(b"{") <= NESTING_MAX:
        return False
    brackets = _STRING.sub(b"", line).translate(None, _NOT_A_BRACKET)
    return any(map(NESTING_MAX.__lt__, accumulate(map(_CHANGE_OF_DEPTH.__getitem__, brackets))))


def has_too_deep_a_line(lines: bytes) -> bool:
    """Returns whether any line in a block of valid JSON lines nests deeper than `NESTING_MAX`.

    This is faster than calling `is_too_deep` on each line, because a block with only short lines is not searched.
    """
    # Such a line has an opening and a closing bracket for each level, so it covers one of these stretches.
    stretches = range(0, len(lines), NESTING_MAX)
    has_long_line = any(lines.find(b"\n", start, start + NESTING_MAX) < 0 for start in stretches)
    return has_long_line and any(map(is_too_deep, lines.split(b"\n")))
