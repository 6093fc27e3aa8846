"""Tests two_phase.py against TwoPhase.tla. Run it with `pytest -s`, which shows how often each action was taken."""

from pathlib import Path
from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import rule
from two_phase import Coordinator, Message, Participant

from vsync.tla import Specification, SpecificationMachine


class Commit(SpecificationMachine):
    specification = Specification(Path(__file__).with_name("TwoPhase.tla"))

    def __init__(self) -> None:
        super().__init__()
        self.disks: dict[str, dict[str, str]] = {"a": {}, "b": {}, "c": {}}
        self.sent: set[Message] = set()
        self.nodes: dict[str, Any] = {}
        for n in self.disks:
            self.Restart(n)

    def variables(self) -> dict[str, object]:
        return {"state": {n: disk.get("state", "working") for n, disk in self.disks.items()}, "msgs": self.sent}

    def Remind(self) -> None:
        self.nodes["c"].remind()

    def Receive(self, m: Message) -> None:
        self.nodes[m.to].receive(m)

    def Crash(self, n: str) -> None:
        del self.nodes[n]

    def Restart(self, n: str) -> None:
        if n == "c":
            self.nodes[n] = Coordinator(n, self.disks[n], self.sent.add, [p for p in self.disks if p != n])
        else:
            self.nodes[n] = Participant(n, self.disks[n], self.sent.add)

    @rule(n=st.sampled_from(["a", "b", "c"]))
    def time_out(self, n: str) -> None:
        if n in self.nodes and self.nodes[n].time_out():
            self.step("GiveUp", n=n)


TestCommit = Commit.TestCase
