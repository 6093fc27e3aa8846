"""Runs as lists of moves: made, checked, and written as traces that can be replayed.

The environment's moves are those of Flush, SiteViews and Groups.
"""

from __future__ import annotations

import contextlib
import io
from pathlib import Path
from typing import Any

from vsync.check.checker import TraceChecker
from vsync.check.guarantees.properties import GUARANTEES
from vsync.protocols.state_transfer import Limits
from vsync.sim.environment.moves import AddMember, CallFlush, CreateGroup, JoinGroup, LeaveGroup, Move, Multicast
from vsync.sim.world import Line, Pending, World
from vsync.traces.format import Header, TraceReader
from vsync.traces.writer import TraceWriter, encoded, header_fields
from vsync.types import Address
from vsync_dev.machines.groups_oracle import GroupsOracle
from vsync_dev.machines.oracle import Broken

#: Of state transfers: small ones, so that some states go through a channel of their own and others do not.
LIMITS = Limits(window=2, bulk_bytes_min=30)
HEADER = Header(source="hypothesis")
TRACES = Path(".hypothesis", "traces").absolute()


class Observer:
    """Passes each service event to the checker and to the oracle.

    ``only``, if given, is the one guarantee that counts: one of VSProperties is then asked of the checker
    alone, another of the oracle.
    """

    def __init__(self, only: str | None = None) -> None:
        self.only = only
        self.oracle = GroupsOracle(only)
        self.checker = TraceChecker(guarantees=None if only is None else {only} & GUARANTEES.keys())
        self._by_judge = only in GUARANTEES
        self._tape = io.BytesIO(encoded(header_fields(HEADER)))
        self._reader = TraceReader(self._tape, "live")

    def __call__(self, line: Line) -> None:
        """Observe one line; raises ``Broken`` if it breaks something."""
        if "event" not in line:
            return
        place = self._tape.tell()
        self._tape.write(encoded(line))
        self._tape.seek(place)
        for event in self._reader:
            if violations := self.checker.observe(event):
                raise Broken(violations[0].guarantee, violations[0].sentence)
        if not self._by_judge and line["process"].count(".") == 2:
            self._tell(line)

    def _tell(self, line: Line) -> None:
        p = line["process"]
        match line["event"]:
            case "install":
                self.oracle.installs(p, line["group"], line["view"]["id"], tuple(line["view"]["members"]))
            case "multicast":
                to = tuple(line.get("to", [line.get("group")]))
                self.oracle.multicasts(p, line["message"], line["payload"], to, line.get("primitive", "cbcast"))
            case "deliver":
                self.oracle.delivers(p, line["message"])
            case "leave":
                self.oracle.leaves(p, line["group"])
            case "crash":
                self.oracle.crashes(p)
            case "mark":
                self._mark(p, line)
            case "safe" | "state":
                pass
            case unknown:
                raise AssertionError(f"the oracle does not know the event {unknown}")

    def _mark(self, p: str, line: Line) -> None:
        match line["label"]:
            case "starts":
                self.oracle.starts(p)
            case "flush returns":
                self.oracle.flush_returns(p, line["ticket"])
            case "is refused":
                self.oracle.refused(p, line["name"])
            case "lacks destinations":
                self.oracle.lacks_destinations(p, line["payload"])
            case _:
                pass


class WatchedWorld(World):
    """A world in which every service event is checked at once.  ``only`` as for ``Observer``."""

    def __init__(self, only: str | None = None) -> None:
        self.observer = Observer(only)
        self.oracle = self.observer.oracle
        super().__init__(recording=False, on_line=self.observer, limits=LIMITS)
        self.oracle.named = self.named

    def _check_primary(self, site: Address) -> None:
        """Ignore a second primary component if only one guarantee is asked for."""
        if self.observer.only is None:
            super()._check_primary(site)

    def named(self, p: str, group: str) -> str:
        """The symbolic name of a group, as the site of a process knows it."""
        return self.sites[Address.parse(p).at].groups.directory[Address.parse(group)].name

    def make(self, move: Move, **notes: Any) -> list[Pending]:
        """Make a move, and tell the oracle what the application asks for in it."""
        match move:
            case Multicast(process=process, payload=str(payload)):
                self.oracle.asks(str(process), payload)
            case CallFlush(process=process, ticket=ticket):
                self.oracle.calls_flush(str(process), ticket)
            case JoinGroup(process=process, name=name, credentials=credentials):
                self.oracle.would_join(str(process), name, credentials)
            case CreateGroup(process=process, name=name, credentials=credentials):
                self.oracle.would_join(str(process), name, credentials)
            case AddMember(other=other, group=group):
                self.oracle.may_be_added(str(other), str(group))
            case LeaveGroup(process=process, group=group):
                self.oracle.would_leave(str(process), str(group))
            case _:
                pass
        news = super().make(move, **notes)
        self.oracle.between_moves()
        return news


def write_trace(moves: list[Move], name: str) -> Path:
    """Make the moves again in a new world, and write a trace of them; returns its path."""
    TRACES.mkdir(parents=True, exist_ok=True)
    path = TRACES / f"{name}.jsonl"
    with TraceWriter(path, HEADER) as writer:

        def write(line: Line) -> None:
            writer.write(line)

        world = World(recording=True, on_line=write, limits=LIMITS)
        with contextlib.suppress(Exception):  # the move at which the run failed is the last line then
            for move in moves:
                world.make(move)
    return path
