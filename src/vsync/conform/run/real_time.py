"""Plays a run by the wall clock instead of in virtual time, for programs that have timers of their own."""

from __future__ import annotations

import time
from functools import partial
from typing import Final

from vsync.conform import protocol
from vsync.conform.levels import Settings
from vsync.conform.moves import Move, Scenario
from vsync.conform.processes import Processes
from vsync.conform.protocol import Misbehaviour, Output
from vsync.conform.run.engine import START_FACTOR, TOO_BUSY, Engine
from vsync.conform.run.groups import Run
from vsync.conform.run.steps import BadNode, Step

_START_POLL_MS: Final = 20


class RealTime(Engine):
    """A run by the wall clock, for a program with timers of its own. The nodes may write at any time.

    Once the initial nodes are ready, the harness never blocks on a single node. A JVM that joins takes seconds to
    start, and the other nodes would time out if their packets waited for it. The startup of a node counts as a fault,
    so the timeout for progress begins only afterwards.
    """

    def __init__(self, nodes: Processes, settings: Settings, scenario: Scenario) -> None:
        super().__init__(nodes, settings, scenario)
        self._processes = nodes
        self._began: float | None = None
        self._starting: dict[str, float] = {}  # for each starting node, its deadline for writing init_ok

    def make(self, move: Move) -> None:
        """Make a move.

        If the move starts a new node, wait until the node is ready, so that the next moves can affect it.
        """
        self._began = self._began or time.monotonic()
        joiner = self.next_joiner()
        super().make(move)
        while joiner in self._starting and self.is_running(joiner) and not self.has_failed:
            self._next(self.now_ms + _START_POLL_MS)

    def _exchange(self, name: str, line: bytes, is_init: bool) -> list[Output]:
        node = self._processes.running[name]
        node.send(line)
        outputs: list[Output] = []
        if is_init:
            self._starting[name] = time.monotonic() + self.settings.step_seconds * START_FACTOR
            if self._began:
                self._watch_start(name, line)
            while not self._began and protocol.InitOk() not in outputs:
                outputs += map(node.read, node.lines(self._seconds_to_start(name)))
                node.check_step_size()
        return outputs

    def _seconds_to_start(self, name: str) -> float:
        if (left := self._starting[name] - time.monotonic()) <= 0:
            seconds = self.settings.step_seconds * START_FACTOR
            raise Misbehaviour(f"did not write init_ok within {seconds:g} s", is_costly=True)
        return left

    def _watch_start(self, name: str, init: bytes) -> None:
        if name in self._starting and self.is_running(name):
            try:
                self._seconds_to_start(name)
            except Misbehaviour as cause:
                raise BadNode(name, init, cause) from None
            self._faults_until_ms = max(self._faults_until_ms, self.now_ms + 2 * _START_POLL_MS)
            self._at(self.now_ms + _START_POLL_MS, partial(self._watch_start, name, init))

    def _after_step(self, step: Step) -> None:
        if protocol.InitOk() in step.outputs:
            self._starting.pop(step.node, None)
        super()._after_step(step)

    def _next(self, end_ms: int) -> bool:
        if self.has_failed:
            return False
        self.before_step()
        self._began = self._began or time.monotonic()
        due_ms = min(end_ms, self._queue[0][0]) if self._queue else end_ms
        running = self.running()
        self._processes.wait_for_output(running, max(0.0, self._began + due_ms / 1000 - time.monotonic()))
        clock_ms = int((time.monotonic() - self._began) * 1000)
        self._set_time(max(self.now_ms, min(due_ms, clock_ms)))
        for name in running:
            node = self._processes.running[name]
            try:
                if outputs := [node.read(line) for line in node.lines(0)]:
                    self.steps.append(step := Step(self.now_ms, name, b"", outputs, -1, len(self.events)))
                    if len(self.steps) > protocol.RUN_STEPS_MAX:
                        raise Misbehaviour(TOO_BUSY, is_costly=True)
                    self._after_step(step)
                    if self.paused or self.has_failed:
                        return True
            except Misbehaviour as cause:
                raise BadNode(name, b"", cause) from None
        return clock_ms < due_ms or super()._next(end_ms)


class RealTimeRun(RealTime, Run):
    """A run of group communication in real time."""
