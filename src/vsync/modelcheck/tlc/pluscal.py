"""Warns of a PlusCal algorithm that has been edited since it was translated. TLC checks only the translation.

The translator writes a checksum of the algorithm into the line `BEGIN TRANSLATION`. A newer TLC compares it itself.
For the bundled one, `embedded.pluscal_process` computes it. A module without a checksum gets no warning.
"""

import re
from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Final

from vsync.errors import EngineError
from vsync.modelcheck.tla.tla_source import Module
from vsync.modelcheck.tlc.engine_process import scratch_directory
from vsync.modelcheck.tlc.newer_features import is_bundled

_CHECKSUM: Final = re.compile(r'BEGIN TRANSLATION.*?(?:PCal-|(?i:ch(?:ec)?ksum\(p(?:lus)?cal\))\s*=\s*")([0-9a-f]+)')
_BEGINNING: Final = re.compile(r"--algorithm|--fair")


def stale_translations(modules: Iterable[Module]) -> Iterator[str]:
    """Yields a warning for each module whose PlusCal algorithm has been edited since it was translated into TLA+."""
    for module in modules:
        if is_bundled() and _is_stale(module):
            yield (
                f"The PlusCal algorithm of {module.path.stem} has changed since it was translated, and only the "
                "translation is checked. Translate it again."
            )


@lru_cache(maxsize=512)
def _is_stale(module: Module) -> bool:
    text = module.text.expandtabs(8)
    stated, beginning = _CHECKSUM.search(text), _BEGINNING.search(text)
    if stated is None or beginning is None:
        return False
    # These imports are late, so that they do not slow down the check of a module without PlusCal.
    from vsync.modelcheck.tlc.asking import ask_process
    from vsync.modelcheck.tlc.facts import Algorithm

    before = text[: beginning.end()].split("\n")
    algorithm = Algorithm(
        lines=text.split("\n"), line=len(before) - 1, column=len(before[-1]), is_fair=beginning[0] == "--fair"
    )
    try:
        with scratch_directory("vsync-pluscal-") as scratch:
            return stated[1] not in ask_process("pluscal_process", algorithm, list[str], module.path, scratch)
    except (EngineError, OSError):  # the verdict must not depend on a warning
        return False
