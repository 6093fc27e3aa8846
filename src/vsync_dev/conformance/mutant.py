"""A program for `vsync conform` with one mutant planted: `python -m vsync_dev.conformance.mutant NAME`.

The name `textbook` stands for that program without a mutant.
"""

from __future__ import annotations

import contextlib
import sys
from collections.abc import Callable

from vsync.conform import reference
from vsync_dev.conformance.textbook import TextbookNode
from vsync_dev.mutants.catalogue import CODE

TEXTBOOK = "textbook"


def program_for(name: str) -> Callable[[reference.Line], reference.Speaker]:
    """Return the kind of node that runs the code which a mutant breaks."""
    return TextbookNode if name == TEXTBOOK or CODE[name].machine == "Cbcast" else reference.ReferenceNode


if __name__ == "__main__":
    name = sys.argv[1]
    for count in range(2, 6):  # the first view is given, so a mutant must not be found by breaking it
        reference.founders(count)
    with contextlib.nullcontext() if name == TEXTBOOK else CODE[name].applied():
        reference.main(program_for(name))
