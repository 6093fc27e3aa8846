"""Keeps the C library from returning the buffers of large messages to the kernel, only to fault them in again.

glibc keeps free memory up to twice the size of the largest block that was ever freed (see ``M_MMAP_THRESHOLD`` in
mallopt(3)). With a few batches in flight that is too little, and page faults take over a tenth of the processor time.
"""

from __future__ import annotations

from functools import cache
from typing import Final

KEPT_BYTES: Final = 1 << 24


@cache
def keep_free_buffers() -> None:
    """Make glibc retain freed buffers for reuse, instead of returning them to the kernel.

    This allocates and frees one large block, without touching its pages, which raises glibc's threshold. It has no
    effect with other allocators, or if glibc has been tuned.
    """
    bytes(KEPT_BYTES // 2)
