"""Runs by the real clock."""

from __future__ import annotations

import time

from vsync.conform import protocol
from vsync.conform.levels import Settings
from vsync.conform.moves import Scenario
from vsync.conform.processes import Processes
from vsync.conform.protocol import Misbehaviour, Output
from vsync.conform.run.engine import START_FACTOR, TOO_BUSY, Engine
from vsync.conform.run.groups import Run
from vsync.conform.run.steps import BadNode, Step


class RealTime(Engine):
    """A run of a program with timers of its own, whose nodes may write at any time.

    The clock is the real one, but it stands still while the harness waits for a node to start, or is late with its
    work. No packet travels then. If the clock caught up afterwards, the next waits would be over at once, and a group
    would be blamed for a lack of progress without having had the time.
    """

    def __init__(self, nodes: Processes, settings: Settings, scenario: Scenario) -> None:
        super().__init__(nodes, settings, scenario)
        self._processes = nodes
        self._began: float | None = None  # the real time at which the clock would have shown 0

    def _exchange(self, name: str, line: bytes, is_init: bool) -> list[Output]:
        node = self._processes.running[name]
        node.send(line)
        outputs: list[Output] = []
        seconds = self.settings.step_seconds * START_FACTOR
        sent = time.monotonic()
        while is_init and protocol.InitOk() not in outputs:
            if (left := sent + seconds - time.monotonic()) <= 0:
                raise Misbehaviour(f"did not write init_ok within {seconds:g} s", is_costly=True)
            outputs += map(node.read, node.lines(left))
            node.check_step_size()
        if is_init and self._began:
            self._began += time.monotonic() - sent
        return outputs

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
        self._began += max(0, clock_ms - self.now_ms) / 1000
        for name in running:
            node = self._processes.running[name]
            try:
                if outputs := [node.read(line) for line in node.lines(0)]:
                    self.steps.append(step := Step(self.now_ms, name, b"", outputs, -1, len(self.events)))
                    if len(self.steps) > protocol.RUN_STEPS_MAX:
                        raise Misbehaviour(TOO_BUSY, is_costly=True)
                    self._took(step)
                    if self.paused or self.has_failed:
                        return True
            except Misbehaviour as cause:
                raise BadNode(name, b"", cause) from None
        return clock_ms < due_ms or super()._next(end_ms)


class RealTimeRun(RealTime, Run):
    """A run of group communication in real time."""
