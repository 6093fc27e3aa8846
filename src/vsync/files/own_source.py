"""Distinguishes the user's source files from those of vsync and Python, so that a report can show only the user's
lines.
"""

import os
import re
import sysconfig
from functools import cache
from pathlib import Path
from typing import Final

_LIBRARIES: Final = (f"{Path(__file__).parents[1]}{os.sep}", "<frozen ", "<string>", "<attrs generated ")
_DEPENDENCIES: Final = re.compile(r"-packages[/\\](attrs?|hypothesis|msgspec|rich|sortedcontainers)[/\\]")
_STANDARD_LIBRARY: Final = f"{sysconfig.get_path('stdlib')}{os.sep}"


@cache
def is_application(file: str) -> bool:
    """Whether a source file is not generated, and belongs neither to vsync, nor to its libraries, nor to Python."""
    if file.startswith(_LIBRARIES) or _DEPENDENCIES.search(file):
        return False
    return not file.startswith(_STANDARD_LIBRARY) or "-packages" in file
