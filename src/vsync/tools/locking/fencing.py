"""Keeps the fencing tokens of semaphores increasing, across restarts and forced quorums.

The members count the tokens in memory. Suppose that A holds the token 70, and all members restart. If they counted from
1 again, a resource would reject each new holder, and still accept A. So a token is handed out only after a watermark of
the cluster has been raised above the token. A service that begins without a state continues from that watermark, or
from the wall clock if the clock is ahead.

After a forced quorum, a running service may still issue tokens of the earlier era. The first process to get such a
token asks the members to skip all those tokens. The process then releases the permit unused, and asks again.

Spec: Watermarks.
"""

from __future__ import annotations

from typing import Final

from vsync.node.client.process import Process
from vsync.node.host.waiters import pause
from vsync.node.values.watermark_names import TOKENS
from vsync.tools.locking.attachments import Attachment
from vsync.tools.members.tokens import era_of, last_token, last_token_before
from vsync.tools.rpc.envelopes import OWN
from vsync.tools.rpc.replies import ALL, CallFailed

TOKENS_AT_ONCE: Final = 1 << 16
"""The watermark of the fencing tokens is raised in steps of this size, so that few grants have to wait for a raise."""
SKIP: Final = OWN + "skip tokens"
"""The name of the request that makes the members skip all fencing tokens from before a given era."""


class Fencing:
    """Checks that each newly granted fencing token is safe to use, before the application gets it.

    Each ``Semaphores`` object has one instance.
    """

    def __init__(self) -> None:
        self._covered = 0  # the watermark is known to be at least this high

    async def is_usable(self, attachment: Attachment, token: int) -> bool:
        """Return whether the fencing token ``token`` may be given to the application.

        This first raises the cluster's watermark above the token, so that no smaller token is issued after a restart.
        The result is normally True.

        If the token is from before the last forced quorum, the evicted nodes may have issued greater tokens. We then
        ask the members to skip all tokens of that time, and return False. The caller has to release the permit, and ask
        again. If the call to the members fails, the result is True after all.

        Spec: Watermarks!Issue.
        """
        process = attachment.caller.process
        await self._cover(process, token)
        era = era_of(process)
        if token > last_token_before(era):
            return True
        have_skipped = await _skip_tokens(attachment, era)
        await process.confirm()  # the lease may have ended meanwhile
        return not have_skipped

    async def _cover(self, process: Process, token: int) -> None:
        """Raise the watermark above ``token``, so that the service never issues a smaller one after a restart.

        This also waits until the node holds a lease.

        Spec: Watermarks!Raise.
        """
        if token > self._covered:
            covered = (token // TOKENS_AT_ONCE + 1) * TOKENS_AT_ONCE
            await process.raise_watermark(TOKENS, covered)
            self._covered = max(self._covered, covered)
        await process.confirm()


async def last_token_of_earlier_starts(process: Process) -> int:
    """Return an upper bound on the fencing tokens that the service has issued before it restarted.

    Tokens continue from a watermark or from the wall clock in microseconds, whichever is greater. The previous run has
    rounded the watermark up, so the watermark may be slightly ahead of the clock. We wait for the clock to catch up.
    Otherwise quick restarts would take the tokens ever further ahead of the clock, and the tokens would decrease if the
    watermark were lost.
    """
    watermark = await process.raise_watermark(TOKENS, 0)
    ahead = watermark.value - watermark.clock  # in microseconds
    if ahead > 0:
        await pause(min(ahead, TOKENS_AT_ONCE) / 1_000_000)
    return await last_token(process)


async def _skip_tokens(attachment: Attachment, era: int) -> bool:
    """Ask all members to skip the fencing tokens of the eras before ``era``. Return False if the call has failed."""
    try:
        await attachment.caller.ask(attachment.watch, SKIP, era, "abcast", ALL, bool)
    except CallFailed:
        return False
    return True
