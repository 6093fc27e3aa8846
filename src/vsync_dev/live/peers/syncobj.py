"""The programs of `member.py` for PySyncObj, which is Raft, with its log in memory."""

from __future__ import annotations

import os
import sys
import time
from typing import Final

from pysyncobj import SyncObj, SyncObjConf, replicated

from vsync_dev.live.commands import end_with_the_parent
from vsync_dev.live.member import PAUSE_SECONDS, STEADY_SECONDS

WINDOW: Final = 20_000
WARM_UP_SECONDS: Final = 1


class Member(SyncObj):  # type: ignore[misc]
    """It has one thread, and packs its entries only under load: both make it faster."""

    def __init__(self, program: str) -> None:
        own, nodes = os.environ["VSYNC_ADDRESS"], os.environ["VSYNC_CLUSTER"].split(",")
        self.program, self.number = program, nodes.index(own) + 1  # what is set so early is not replicated
        self.took: list[float] = []
        self.read = self.in_flight = 0
        settings = SyncObjConf(
            autoTick=False,
            appendEntriesUseBatch=program == "flood",
            appendEntriesPeriod=0.01 if program == "flood" else 0.001,
            connectionRetryTime=0.1,
            logCompactionMinEntries=10**9,
            sendBufferSize=1 << 20,
            recvBufferSize=1 << 20,
        )
        super().__init__(own, [node for node in nodes if node != own], settings)
        while not self.isReady() or not all(map(self.isNodeConnected, self.otherNodes)):
            self.doTick(0.01)

    def _delivered(self, sender: int, sent: float, body: bytes) -> None:
        self.read += 1
        self.in_flight -= sender == self.number
        if self.program == "latency":
            self.took.append(round(time.perf_counter() - sent, 6))
        elif self.program == "steady":
            print(int(self._isLeader()))

    _delivered = replicated(_delivered)

    def flood(self, kind: str, senders: str, size: str, seconds: str) -> None:
        window = WINDOW if self.number <= int(senders) else 0
        self._work(WARM_UP_SECONDS, window, int(size))
        began, before = time.monotonic(), self.read
        self._work(float(seconds), window, int(size))
        print((self.read - before) / (time.monotonic() - began))
        self._work(float("inf"), window, int(size))

    def latency(self, kind: str, size: str, count: str) -> None:
        while self.read < int(count):
            if self.number == 1 and not self.in_flight:
                self._multicast(int(size))
            self._work(PAUSE_SECONDS)
        print(self.took)
        self._work(float("inf"))

    def steady(self) -> None:
        while True:
            self._multicast(64)
            self._work(STEADY_SECONDS)

    def _multicast(self, size: int) -> None:
        self.in_flight += 1
        self._delivered(self.number, time.perf_counter(), bytes(size))

    def _work(self, seconds: float, window: int = 0, size: int = 0) -> None:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            while self.in_flight < window:
                self._multicast(size)
            self.doTick(0.001)


if __name__ == "__main__":
    end_with_the_parent()
    getattr(Member(sys.argv[1]), sys.argv[1])(*sys.argv[2:])
