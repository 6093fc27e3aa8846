"""Collects TLC's warnings and printed values, so that they reach the user even if the run ends in an error."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from vsync.modelcheck.tlc.tlc import TlcResult

#: What the Trace modules print for the verdict. Any other value comes from a PrintT in an edited specification.
#: The modules that are generated for a user's trace module print strings.
_REPORT: Final = re.compile(
    r'<<\s*"(accepted|passed|differs|breaks|state|ended|false|checked|conflicts?|gave up)",|"Vsync_'
)


def warnings_of(result: TlcResult) -> tuple[str, ...]:
    """Returns the warnings of a run of TLC, and a further warning for each value that the specification has printed.

    The reports that the Trace modules print for the verdict do not count. Other values come from a user's PrintT.
    """
    printed = dict.fromkeys(" ".join(value.split()) for value in result.printed if not _REPORT.match(value))
    return (*result.warnings, *(f"The specification prints {value}" for value in printed))


def with_warnings(error: str, warnings: Iterable[str]) -> str:
    """Returns the message `error` with TLC's `warnings` appended, since these often name the error's cause."""
    return "; TLC warns: ".join([error, *warnings])
