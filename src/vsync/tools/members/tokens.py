"""Where fencing tokens continue: after a start without a state, and after a forced quorum.

Tokens are counted on from a time in microseconds, and more slowly than that time passes. The nodes that a forced quorum
evicts may have handed out tokens of which the others know nothing, but those are below the time of its era.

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
    """Return a number that covers the tokens of earlier eras: the end of the second in which this one began."""
    return (EPOCH_SECONDS + era + 1) * 1_000_000 if era else 0


async def last_token(process: Process) -> int:
    """Return a number that covers all tokens so far."""
    watermark = await process.raise_watermark(TOKENS, 0)
    return max(watermark.value, watermark.clock, last_token_before(era_of(process)))
