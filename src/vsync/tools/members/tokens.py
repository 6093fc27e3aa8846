"""The number from which fencing tokens continue, after a service has started without a state or after a forced quorum.

Tokens count up from a time in microseconds, and they grow more slowly than this time does. The nodes that a forced
quorum evicts may have handed out tokens of which the others know nothing. But those tokens are below the time at which
the new era began.

Spec: Watermarks.
"""

from __future__ import annotations

from vsync.node.client.process import Process
from vsync.node.values.eras import EPOCH_SECONDS
from vsync.node.values.watermark_names import TOKENS


def era_of(process: Process) -> int:
    """Return the era of the cluster's last forced quorum; 0 if there was none."""
    return process.era


def last_token_before(era: int) -> int:
    """Return an upper bound for the fencing tokens that were handed out before ``era``; 0 for era 0.

    The bound is the end of the second in which the era began, in microseconds.
    """
    return (EPOCH_SECONDS + era + 1) * 1_000_000 if era else 0


async def last_token(process: Process) -> int:
    """Return an upper bound for all fencing tokens that the cluster has handed out so far."""
    watermark = await process.raise_watermark(TOKENS, 0)
    return max(watermark.value, watermark.clock, last_token_before(era_of(process)))
