"""A run of group communication: the harness also plays the application and the failure detector."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Final, Self

import attrs

from vsync.conform import moves, protocol
from vsync.conform.application import Application
from vsync.conform.levels import JOINS_MAX, Settings
from vsync.conform.moves import ANY, Move, Scenario, node_names
from vsync.conform.processes import Nodes
from vsync.conform.protocol import HARNESS, Misbehaviour, Output, View
from vsync.conform.run.engine import Engine

LINGER_MS: Final = 250
LINGER_STEPS: Final = 40
"""After the group has finished its work, a run continues for up to `LINGER_MS` or this many steps.

This catches a program that then does too much, such as delivering a message again.
"""
BLOCKED_MS: Final = 500
"""How long a run continues after its faults if the group need not make progress."""


class Run(Engine):
    """A run at one of the levels from `fifo` to `state`.

    Attributes:
        application: What the nodes have delivered and installed.
        steps_without_breach: How many steps there were before the first that broke a rule of the application.
    """

    def __init__(self, nodes: Nodes, settings: Settings, scenario: Scenario) -> None:
        super().__init__(nodes, settings, scenario)
        self.application = Application(settings, View(1, node_names(scenario.nodes)))
        self.events = self.application.events
        self.steps_without_breach = 0
        self._members = self.application.members
        # For each node and suspect, the time at which the suspicion ends.
        self._suspicions: dict[tuple[str, str], int] = {}
        self._detected: list[str] = []

    def running(self) -> list[str]:
        """Return the nodes that run, whether or not they are in the group."""
        return self.application.running()

    def is_running(self, name: str) -> bool:
        """Return whether a node runs."""
        return self._members[name].is_running

    def active(self) -> list[str]:
        """Return the nodes that can be given requests: the running members that have not been asked to leave."""
        return [member.name for member in self.application.in_group() if not member.is_leaving]

    def play(self, continue_run: Callable[[Self], object] = lambda run: None) -> None:
        """Play the whole run: make the scenario's moves, and then wait for the group to finish its work.

        ``continue_run`` is called after the scenario's moves, and may make more. Raises BadNode if a node breaks the
        protocol.
        """
        try:
            super().play(continue_run)
        finally:  # the events before a node has broken the protocol are checked, too
            self._leave_out(self.application.lost_in_restarts())

    def _begin(self) -> None:
        first = self.application.given[0]
        self.nodes |= self._copies.start(first.members)
        for name in first.members:
            self._init(name, first.members, view=first)

    def _finish(self) -> None:
        if not self.stuck:
            self._settle()
        if not self.stuck:
            end_ms, steps = self.now_ms + LINGER_MS, len(self.steps) + LINGER_STEPS
            self._armed.clear()
            while len(self.steps) < steps and self._next(end_ms):
                pass
            self._settle()
        for name in self.application.outsiders():
            self.application.stop(name, is_crash=False)

    def _leave_out(self, messages: set[str]) -> None:
        """Remove the events of the given messages, which were lost in a restart, from the run.

        Otherwise the checker would treat their multicasts as causes of later messages.
        """
        events = self.application.events
        gone = [n for n, event in enumerate(events) if event.get("message") in messages] if messages else []
        for step in self.steps if gone else ():
            start, stop = (n - bisect_left(gone, n) for n in (step.events.start, step.events.stop))
            step.first_event, step.event_count = start, stop - start
        for taken in self.actions if gone else ():
            taken.events_before -= bisect_left(gone, taken.events_before)
        for n in reversed(gone):
            del events[n]

    def _message_count(self) -> int:
        return sum(len(each.sent) + len(each.requested) + len(each.forgotten) for each in self._members.values())

    def _set_time(self, now_ms: int) -> None:
        self.now_ms = self.application.now_ms = now_ms

    # -- Moves ----------------------------------------------------------------------------------

    def _applies(self, move: Move) -> bool:
        if not self.allows(move):
            return False
        match move:
            case moves.Multicast(node=node) | moves.Burst(node=node):
                return node in self.active() and (self.settings.concurrent or self.application.busy_senders() <= {node})
            case moves.Flush(node=node):
                return node in self.active()
            case moves.Leave(node=node):
                return node in self.active() and len(self.active()) > 2
            case moves.Join():
                return len(self.nodes) < self.scenario.nodes + JOINS_MAX
            case moves.Crash(node=node, when="send") if node == self.next_joiner():
                return self.settings.reaches("state")  # it will crash in the step of its `init`
            case moves.Crash() | moves.Restart():
                return self._may_crash(move)
            case moves.Suspect(node=node, by=by):
                return self._may_fail(node) and by != node and by in (ANY, *self.application.running())
            case _:
                return True

    def _may_crash(self, crash: moves.Crash | moves.Restart) -> bool:
        if self.settings.reaches("views"):
            return self._may_fail(crash.node)
        crashed = sum(member.has_crashed for member in self._members.values())
        keeps_majority = isinstance(crash, moves.Restart) or 2 * (crashed + 1) < self.scenario.nodes
        return keeps_majority and crash.node in self.application.running() and self._is_within_limit(crash.node)

    def _may_fail(self, name: str) -> bool:
        """Return whether the harness may crash or exclude the node ``name`` now.

        Another node must remain running. At the level `views`, that node must be a member of the latest view that the
        harness has given.
        """
        running = self.application.running()
        others = {*running} & {*self.application.given[-1].members} if self.settings.level == "views" else {*running}
        is_spare = name in running and not self._members[name].is_leaving and bool(others - {name})
        return is_spare and self._is_within_limit(name)

    def _make(self, move: Move) -> None:
        match move:
            case moves.Multicast() | moves.Burst():
                self._multicast(move)
            case moves.Flush(node=node):
                self._members[node].flushed.update(self._members[node].sent, self._members[node].requested)
                self._request(node, "flush")
            case moves.Leave(node=node):
                self._members[node].is_leaving = True
                self._request(node, "leave")
            case moves.Join():
                self._join(self.next_joiner())
            case moves.Suspect(node=node, ms=ms, by=by):
                self._suspect_wrongly([node], self.application.running() if by == ANY else [by], ms)
            case moves.Partition(side=side, ms=ms):
                self._network.add(move, self.now_ms)
                if self._is_noticed(move):
                    inside = [name for name in self.application.running() if name in side]
                    outside = [name for name in self.application.running() if name not in side]
                    self._suspect_wrongly(inside, outside, ms)
                    if self.settings.reaches("membership"):
                        self._suspect_wrongly(outside, inside, ms)
            case _:
                super()._make(move)

    def _multicast(self, move: moves.Multicast | moves.Burst) -> None:
        messages: list[str] = []
        while len(messages) < getattr(move, "count", 1) and self._members[move.node].is_running:
            messages.append(self.application.request(move.node, move.primitive))
            created = " to ".join(dict.fromkeys((messages[0], messages[-1])))
            self.made[-1] = attrs.evolve(self.made[-1], created=created)
            self._request(move.node, "multicast", message=messages[-1], primitive=move.primitive)

    def _join(self, name: str) -> None:
        self.made[-1] = attrs.evolve(self.made[-1], created=name)
        self.nodes |= self._copies.start([name])
        self.application.add_joiner(name)
        self._init(name, tuple(self.running()), view=None)
        for gone in self._detected:
            self._notify(name, "suspect", node=gone)

    def _settle(self) -> None:
        """Let time pass until all faults have ended and the group has finished its work, or until it times out."""
        self._resume()
        application, began_ms, seen = self.application, self.now_ms, (-1, -1)
        while self.paused is None:
            calm_ms = max(began_ms, self.calm_ms())
            if self.now_ms < calm_ms or self._restarting:
                self._next(calm_ms)
                continue
            if seen != (len(application.events), self._faults_until_ms):
                for name in application.outsiders():
                    self._stop(name)
                    self._is_awaited = None  # an `Until` would not have stopped it
                seen = len(application.events), self._faults_until_ms
                self.was_progress_due = application.is_progress_due()
                if not application.has_unfinished_work():
                    return
                continue
            since_ms = self.waited_from_ms = max(calm_ms, application.delivered_ms)
            # Elections with random timeouts may fail many times in a row, and each of them stores a vote.
            since_ms = max(since_ms, min(self._stored_ms, since_ms + self.settings.patience_ms))
            if not self._next(since_ms + (self.settings.patience_ms if self.was_progress_due else BLOCKED_MS)):
                self.stuck = next(application.debts()) if self.was_progress_due else None
                self.has_failed = self.stuck is not None
                return

    # -- Outputs --------------------------------------------------------------------------------

    def _handle_output(self, name: str, output: Output) -> None:
        match output:
            case protocol.Excluded():
                self.application.excluded(name)
                self._stop(name)
            case protocol.Deliver() | protocol.Install():
                self.application.record_output(name, output)
                self.packets, self.delays = self._arrived, max(self.delays, self._depth[name])
            case protocol.MulticastOk() | protocol.Safe() | protocol.Left():
                self.application.record_output(name, output)
            case _:
                raise Misbehaviour(f"wrote {protocol.type_of(output)}, which only the level log has")

    def _resume(self) -> None:
        has_step = self.paused is not None
        super()._resume()
        if has_step and not self.application.breaches:
            self.steps_without_breach = len(self.steps)

    # -- Failures and their detection -----------------------------------------------------------

    def _stopped(self, name: str, crash: moves.Crash | moves.Restart | None) -> None:
        if crash is None or crash.when != "now":
            self._react(f"{name} crashes" if crash else f"{name} is out of the group, and is stopped")
        if isinstance(crash, moves.Restart):
            self.application.suspend(name)
            return
        self.application.stop(name, is_crash=crash is not None)
        if self.settings.reaches("views"):
            self._after_fault(crash.ms if crash else 1, partial(self._detect, name))
        else:
            self._faults_until_ms = max(self._faults_until_ms, self.now_ms)

    def _restarted(self, name: str) -> None:
        self._react(f"{name} restarts")
        first = self.application.given[0]
        history = {"stored": self._stored[name], "delivered": self.application.resume(name)}
        self._init(name, first.members, view=first, faults=self.settings.possible_faults(self.features), **history)

    def _is_noticed(self, fault: Move) -> bool:
        return isinstance(fault, moves.Partition) and fault.suspected and "suspicion" in self._faults

    def _detect(self, name: str) -> None:
        if self.settings.level == "views":
            self._give_view(without=name)
            return
        self._detected.append(name)
        for other in self.application.running():
            if self._suspicions.pop((other, name), None) is None:
                self._notify(other, "suspect", node=name)

    def _give_view(self, *, without: str) -> None:
        latest = self.application.given[-1]
        members = tuple(name for name in latest.members if name != without)
        if members != latest.members:
            self.application.given.append(view := View(latest.id + 1, members))
            self._react(f"the harness gives {view}")
            self._add_action("View", None, view={"id": view.id, "members": list(members)})
            for name in members:
                self._notify(name, "view", view=view)

    def _suspect_wrongly(self, suspects: Iterable[str], by: list[str], ms: int) -> None:
        for suspect in filter(self._is_within_limit, suspects):
            if self.settings.level == "views":
                if self._may_fail(suspect):
                    self._victims.add(suspect)
                    self._failures.add(moves.Suspect(suspect, ms))
                    self._members[suspect].is_doubted = True
                    self._give_view(without=suspect)
                    self._after_fault(ms, partial(self._stop, suspect))
                continue
            self._victims.add(suspect)
            for name in (name for name in by if name != suspect):
                self._failures.add(moves.Suspect(suspect, ms))
                self._members[suspect].is_doubted = self._members[name].is_doubted = True
                if (name, suspect) not in self._suspicions:
                    self._notify(name, "suspect", node=suspect)
                self._suspicions[name, suspect] = max(self._suspicions.get((name, suspect), 0), self.now_ms + ms)
                self._after_fault(ms, partial(self._trust, name, suspect))

    def _trust(self, name: str, suspect: str) -> None:
        until_ms = self._suspicions.get((name, suspect))
        if until_ms is not None and until_ms <= self.now_ms and self._members[suspect].is_running:
            del self._suspicions[name, suspect]
            self._notify(name, "trust", node=suspect)

    def _notify(self, name: str, kind: str, **fields: Any) -> None:
        (at_ms,) = self._network.arrivals(HARNESS, name, self.now_ms)
        self._after_fault(at_ms - self.now_ms, partial(self._request, name, kind, **fields))
