"""The workloads of `table_member.py` for PySyncObj's `ReplDict`, with its log in memory."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Callable
from queue import SimpleQueue
from typing import Final

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

from vsync_dev.live.commands import end_with_the_parent
from vsync_dev.live.table_member import VALUE, any_key

TICK_SECONDS: Final = 0.001
RETRY_SECONDS: Final = 0.05
"""After this long, a put that a dead leader took is given up."""


class Member:
    """It has one thread, and sends each entry at once. With its batching, a put waits for a timer."""

    def __init__(self) -> None:
        own, self.nodes = os.environ["VSYNC_ADDRESS"], os.environ["VSYNC_CLUSTER"].split(",")
        settings = SyncObjConf(
            autoTick=False,
            appendEntriesUseBatch=False,
            connectionRetryTime=0.1,
            logCompactionMinEntries=10**9,
            sendBufferSize=1 << 20,
            recvBufferSize=1 << 20,
        )
        self.table = ReplDict()
        self.raft = SyncObj(own, [node for node in self.nodes if node != own], settings, consumers=[self.table])
        self.in_flight = self.acknowledged = 0

    def leader(self) -> float:
        """Return the number of the leader, when there is one and all members are connected."""
        raft = self.raft
        while not (raft.isReady() and raft._getLeader() and all(map(raft.isNodeConnected, raft.otherNodes))):
            raft.doTick(TICK_SECONDS)
        return self.nodes.index(raft._getLeader().address) + 1

    def rate(self, in_flight: int, seconds: float) -> float:
        """Return the acknowledged puts per second."""
        began, before = time.monotonic(), self.acknowledged
        while (is_running := time.monotonic() < began + seconds) or self.in_flight:
            while is_running and self.in_flight < in_flight:
                self._put()
            self.raft.doTick(0)
        return (self.acknowledged - before) / (time.monotonic() - began)

    def gap(self, seconds: float) -> float:
        """Return the longest time between two acknowledged puts."""
        began = last = time.monotonic()
        longest = 0.0
        while last < began + seconds:
            before, until = self.acknowledged, time.monotonic() + RETRY_SECONDS
            self._put()
            while self.acknowledged == before and time.monotonic() < until:
                self.raft.doTick(TICK_SECONDS)
            if self.acknowledged > before:
                longest, last = max(longest, time.monotonic() - last), time.monotonic()
        return longest

    def _put(self) -> None:
        self.in_flight += 1
        self.table.set(any_key(), VALUE, callback=self._answered)

    def _answered(self, result: object, error: int) -> None:
        self.in_flight -= 1
        self.acknowledged += error == FAIL_REASON.SUCCESS


def main() -> None:
    """Carry out the commands. This cannot use `obey`, because the one thread must tick while it waits for them."""
    member, lines = Member(), SimpleQueue[str]()
    handlers: dict[str, Callable[..., float]] = {"leader": member.leader, "gap": member.gap, "memory": member.rate}
    end_with_the_parent(lines.put)
    while True:
        while lines.empty():
            member.raft.doTick(TICK_SECONDS)
        name, *arguments = json.loads(lines.get())
        print(json.dumps(handlers[name](*arguments)))


if __name__ == "__main__":
    main()
