"""The part of a run that is the same at every level: moves, inputs, steps, timers, stable storage and crashes.

Inputs wait in one queue, ordered by their virtual time, and only one node takes a step at a time. So a scenario and a
deterministic program always give the same run.
"""

from __future__ import annotations

import heapq
from abc import ABC, abstractmethod
from collections import Counter, defaultdict
from collections.abc import Callable
from copy import copy
from functools import partial
from itertools import count, islice
from typing import Any, Final, Self

import attrs
from msgspec import Raw
from msgspec.structs import replace

from vsync.conform import moves, protocol
from vsync.conform.application import Breach
from vsync.conform.extent import RESTART, Extent
from vsync.conform.levels import LOG, Settings
from vsync.conform.moves import ANY, FAULT_OF, MS_MAX, Move, Scenario, why_impossible
from vsync.conform.network import Network
from vsync.conform.processes import Node, Nodes
from vsync.conform.protocol import HARNESS, OF_HARNESS, Misbehaviour, Output, Packet, encode, input_line
from vsync.conform.run.steps import BadNode, Made, Sent, Step, Taken

START_FACTOR: Final = 3
_PACKET_OVERHEAD: Final = 256  # so that many small packets in flight reach the limit, too
TOO_BUSY: Final = (
    f"and the others flood the network: a run may have {protocol.RUN_STEPS_MAX:,} steps and "
    f"{protocol.RUN_BYTES_MAX >> 20} MiB of packets and stores. Look for packets that cause more packets, "
    "and for short timers"
)


class Engine(ABC):
    """Plays one scenario in virtual time. Call `play` once. A subclass acts as the application or the clients.

    Attributes:
        steps: The steps of the nodes so far.
        events: What the users have seen so far, as lines of a trace.
        actions: The steps of the program's own specification, in the order in which they took effect.
        made: The moves that took effect.
        skipped: The moves that did not apply, or that waited for a step or a packet which never came.
        paused: The step that an `Until` has stopped at, as long as its outputs have not taken effect.
        features: What the program has declared.
        stuck: What the nodes failed to do, if they had to make progress.
        was_progress_due: Whether the nodes had to make progress at the end of the run.
        waited_from_ms: When the harness last began to wait for progress.
        before_step: Called whenever time is to pass. It may raise an exception to abandon the run.
        has_failed: Whether the run is known to fail, so that it ends.
        packets: How many packets had arrived by the last delivery or install.
        delays: The longest chain of packets that has led to a delivery or an install.
    """

    def __init__(self, nodes: Nodes, settings: Settings, scenario: Scenario) -> None:
        self.settings, self.scenario = settings, scenario
        self.nodes: dict[str, Node] = {}
        self.steps: list[Step] = []
        self.events: list[dict[str, Any]] = []
        self.actions: list[Taken] = []
        self.made: list[Made] = []
        self.skipped: list[Move] = []
        self.paused: Step | None = None
        self.features: tuple[str, ...] = ()
        self.stuck: Breach | None = None
        self.was_progress_due = True
        self.waited_from_ms = 0
        self.before_step: Callable[[], object] = lambda: None
        self.has_failed = False
        self.now_ms = self.packets = self.delays = 0
        self._copies = nodes
        self._faults = settings.possible_faults()
        self._network = Network(is_lossy="loss" in self._faults)
        self._queue: list[tuple[int, int, Callable[[], object]]] = []
        self._allowed: dict[object, bool] = {}  # by kind of move
        self._moves_left = len(scenario.moves)
        self._numbers = count()
        self._requests = count(1)
        self._timers: dict[tuple[str, str], int] = {}
        self._armed: dict[str, moves.Crash | moves.Restart] = {}
        self._stored: defaultdict[str, dict[str, Raw]] = defaultdict(dict)
        self._is_awaited: Callable[[Step], object] | None = None
        self._watched: list[Step] = []  # the steps of the latest `watch`, before a crash has cut any of them short
        self._failures: set[moves.Crash | moves.Restart | moves.Suspect] = set()  # those that took effect
        self._sent: defaultdict[tuple[str, str], list[Sent]] = defaultdict(list)  # by link
        self._restarts = Counter[str]()
        self._restarting: set[str] = set()
        self._victims: set[str] = set()  # the nodes that have crashed, will crash, or were wrongly suspected
        self._faults_until_ms = self._stored_ms = self._arrived = self._bytes = 0
        self._depth: dict[str, int] = {}  # the longest chain of packets that has reached each node

    def play(self, continue_run: Callable[[Self], object] = lambda run: None) -> None:
        """Play the whole run: make the scenario's moves, and then wait for the nodes to finish their work.

        ``continue_run`` is called after the scenario's moves, and may make more. Raises BadNode if a node breaks the
        protocol.
        """
        self._begin()
        for move in self.scenario.moves:
            self._moves_left -= 1
            self.make(move)
        continue_run(self)
        self._finish()
        crashes = (made.move for made in self.made if isinstance(made.move, moves.Crash | moves.Restart))
        self.skipped += [crash for crash in crashes if crash not in self._failures]
        self.skipped += [fault for fault in self._network.idle() if not self._is_noticed(fault)]

    # -- What a level adds ----------------------------------------------------------------------

    @abstractmethod
    def running(self) -> list[str]:
        """Return the names of the nodes that are running."""

    @abstractmethod
    def is_running(self, name: str) -> bool:
        """Return whether a node runs."""

    @abstractmethod
    def _begin(self) -> None:
        """Start the initial nodes of the run, and send each its `init`."""

    @abstractmethod
    def _finish(self) -> None:
        """End the run, after its last move."""

    @abstractmethod
    def _applies(self, move: Move) -> bool:
        """Return whether a move is possible in the current state of the run. Otherwise the move is skipped."""

    @abstractmethod
    def _settle(self) -> None:
        """Let time pass until all faults have ended and the nodes have finished their work, or until they time out."""

    @abstractmethod
    def _handle_output(self, name: str, output: Output) -> None:
        """Handle a node's output for the application or the clients, such as a delivery.

        Raises Misbehaviour if the level does not allow the output.
        """

    @abstractmethod
    def _may_crash(self, crash: moves.Crash | moves.Restart) -> bool:
        """Return whether the level and the settings allow this crash in the current state of the run."""

    @abstractmethod
    def _stopped(self, name: str, crash: moves.Crash | moves.Restart | None) -> None:
        """Record that a node has stopped.

        ``crash`` is None if the harness stopped the node because it is not a member.
        """

    @abstractmethod
    def _restarted(self, name: str) -> None:
        """Give `init` to a node that has restarted."""

    @abstractmethod
    def _is_noticed(self, fault: Move) -> bool:
        """Return whether the harness notifies the nodes of this network fault.

        Such a fault has an effect even if it affects no packet.
        """

    @abstractmethod
    def _message_count(self) -> int:
        """Return how many multicasts or proposals the run has requested so far."""

    # -- Moves ----------------------------------------------------------------------------------

    def make(self, move: Move) -> None:
        """Make a move, unless it does not apply, or the run has already failed."""
        if self.has_failed:
            return
        if not self._applies(move) or (isinstance(move, moves.Redeliver) and not self._original(move)):
            self.skipped.append(move)
            return
        if isinstance(move, moves.Request | moves.Wait | moves.Until | moves.Settle) or _is_at_once(move):
            self._resume()
            if self.has_failed:
                return
        self.made.append(Made(self.now_ms, move, first_event=len(self.events)))
        if self._applies(move):
            self._make(move)
        else:
            self._react("this no longer applies")
            self.skipped.append(move)

    def watch(self, move: moves.Wait | moves.Settle, is_awaited: Callable[[Step], bool]) -> bool:
        """Let time pass with ``move``, but pause at the first step for which ``is_awaited`` returns True.

        Return whether the run has paused. If so, the move is recorded as an `Until`, which finds the same step in a
        replay.
        """
        self._resume()
        self._watched, began_ms = [], self.now_ms

        def sees(step: Step) -> bool:
            self._watched.append(copy(step))
            return self.now_ms - began_ms <= MS_MAX and is_awaited(step)

        self._is_awaited = sees
        self.make(move)
        self._is_awaited = None
        if self.paused:
            self.made[-1] = attrs.evolve(self.made[-1], move=self._until(self.paused))
        return self.paused is not None

    def prefix_to_here(self) -> Scenario:
        """Return a scenario that replays this run up to the latest step, and pauses there.

        Call this only during `watch`.
        """
        return replace(self.scenario, moves=(*(made.move for made in self.made[:-1]), self._until(self.steps[-1])))

    def _until(self, step: Step) -> moves.Until:
        """Return an `Until` move that pauses a replay at ``step``.

        The move's time limit is generous, so that it still finds the step after shrinking has removed other moves.
        """
        # For a log, use only the packet's name. Its encoded entries would be mistaken for the words of a kind.
        kinds = [
            each.name if self.settings.level == LOG else each.kind for each in step.outputs if type(each) is Packet
        ]
        kind = "install" if "install" in step.moments else max(kinds, key=len) if kinds else min(step.moments)
        skip = sum(each.node == step.node and each.has(kind) for each in self._watched[:-1])
        return moves.Until(step.node, kind, min(self.now_ms + 20, MS_MAX), skip)

    def allows(self, move: Move) -> bool:
        """Return whether the settings and the program's features allow a move."""
        kind = type(move), getattr(move, "primitive", ""), self.features
        if kind not in self._allowed:
            self._allowed[kind] = not why_impossible(move, self.settings, self.features)
        return self._allowed[kind]

    def extent(self) -> Extent:
        """Return the limits that the run has reached, such as its longest fault and its number of messages."""
        effective = (*self._network.effective(), *self._failures)
        faults = {FAULT_OF[type(move)] for move in effective}
        faults |= {FAULT_OF[moves.Redeliver] for made in self.made if isinstance(made.move, moves.Redeliver)}
        return Extent(
            fault_ms=max((getattr(move, "ms", 0) for move in effective), default=0),
            messages=self._message_count(),
            nodes=len(self.nodes),
            faults=frozenset(faults | {RESTART for move in effective if isinstance(move, moves.Restart)}),
        )

    def calm_ms(self) -> int:
        """Return when the last of the faults so far ends."""
        return max(self._faults_until_ms, self._network.faults_until_ms)

    def next_joiner(self) -> str:
        """Return the name that the next new node will have."""
        return f"n{len(self.nodes) + 1}"

    def _is_within_limit(self, victim: str) -> bool:
        return self.settings.failures is None or len(self._victims | {victim}) <= self.settings.failures

    def _make(self, move: Move) -> None:
        match move:
            case moves.Wait(ms=ms):
                self._wait(ms)
            case moves.Until(node=node, kind=kind, ms=ms, skip=skip):
                seen = count()
                self._is_awaited = lambda step: step.node == node and step.has(kind) and next(seen) == skip
                self._wait(ms)
                self._is_awaited = None
                if self.paused is None:
                    self.skipped.append(move)
                    self.made[-1] = attrs.evolve(self.made[-1], has_waited_in_vain=True)
            case moves.Redeliver():
                self._redeliver(move)
            case moves.Settle():
                self._settle()
            case moves.Crash(node=node, when="now") | moves.Restart(node=node, when="now"):
                self._victims.add(node)
                self._stop(node, crash=move)
            case moves.Crash(node=node) | moves.Restart(node=node):
                self._victims.add(node)
                self._armed[node] = move
            case _:
                assert isinstance(move, moves.LinkFault | moves.Partition), "the level makes its own moves"
                self._network.add(move, self.now_ms)

    def _wait(self, ms: int) -> None:
        end_ms = self.now_ms + ms
        while self.paused is None and self._next(end_ms):
            pass

    # -- Old packets ----------------------------------------------------------------------------

    def past_packets(self, source: str, dest: str) -> list[Sent]:
        """Return the earlier packets from ``source`` to ``dest`` that a `Redeliver` move can repeat, latest first."""
        past = []
        for sent in reversed(self._sent[source, dest]) if source != dest else ():
            step = self.steps[sent.step]
            if self.now_ms - step.at_ms > self.settings.patience_ms:  # no other fault of the search lasts longer
                break
            arrivals = step.arrivals[sent.place]
            if arrivals[0] <= self.now_ms if arrivals else step.at_ms < self.now_ms and "reorder" in self._faults:
                past.append(sent)
        return past

    def _original(self, move: moves.Redeliver) -> Sent | None:
        links = [
            (source, dest) for source, dest in self._sent if move.source in (source, ANY) and move.dest in (dest, ANY)
        ]
        alike = [sent for link in links for sent in self.past_packets(*link) if sent.packet.name == move.kind]
        alike.sort(key=lambda sent: (sent.step, sent.place), reverse=True)
        sent = next(islice(alike, move.skip, None), None)
        return sent if sent and self.is_running(sent.packet.dest) else None

    def _redeliver(self, move: moves.Redeliver) -> tuple[str, str]:
        """Schedule a copy of an earlier packet to arrive now, and return the packet's sender and receiver."""
        sent = self._original(move)
        assert sent is not None
        self.steps[sent.step].arrivals[sent.place] += (self.now_ms,)
        source, dest = self.steps[sent.step].node, sent.packet.dest
        self._after_fault(0, partial(self._input, source, dest, sent.packet.body, 0, sent.step))
        return source, dest

    # -- Crashes --------------------------------------------------------------------------------

    def _stop(self, name: str, crash: moves.Crash | moves.Restart | None = None) -> None:
        if not self.is_running(name):
            return
        self._armed.pop(name, None)
        if crash:
            self._failures.add(crash)
            self._faults_until_ms = max(self._faults_until_ms, self.now_ms)
        if isinstance(crash, moves.Restart):
            self._restarting.add(name)
            self._timers = {key: number for key, number in self._timers.items() if key[0] != name}
            self._after_fault(crash.ms, partial(self._restart, name))
        self._add_action("Crash", name)
        self._stopped(name, crash)

    def _restart(self, name: str) -> None:
        self._restarting.remove(name)
        self._restarts[name] += 1
        if "reset" not in self.features or self.settings.real_time:
            logged = bytes(self.nodes[name].stderr)
            self._copies.end_run(keep=True, broken=name)
            self.nodes |= self._copies.start([name])
            self.nodes[name].stderr += logged
        self._add_action("Restart", name)
        self._restarted(name)

    def _after_fault(self, ms: int, action: Callable[[], object]) -> None:
        self._faults_until_ms = max(self._faults_until_ms, self.now_ms + ms)
        self._at(self.now_ms + ms, action)

    # -- Inputs ---------------------------------------------------------------------------------

    def _at(self, at_ms: int, action: Callable[[], object]) -> None:
        heapq.heappush(self._queue, (at_ms, next(self._numbers), action))

    def _next(self, end_ms: int) -> bool:
        """Carry out the next scheduled action, such as the arrival of a packet, and return True.

        If nothing is due by ``end_ms``, advance the clock to ``end_ms`` and return False. A run that has failed also
        returns False.
        """
        if self.has_failed:
            return False
        self.before_step()
        if not self._queue or self._queue[0][0] > end_ms:
            self._set_time(max(self.now_ms, end_ms))
            return False
        at_ms, _, action = heapq.heappop(self._queue)
        self._set_time(at_ms)
        action()
        return True

    def _set_time(self, now_ms: int) -> None:
        self.now_ms = now_ms

    def _init(self, name: str, names: tuple[str, ...], **more: object) -> None:
        body = {"type": "init", "msg_id": next(self._requests), "node_id": name, "node_ids": names}
        body |= {"protocol": protocol.PROTOCOL, "version": self.settings.version, "level": self.settings.level}
        # The seed does not depend on the time, which shrinking changes.
        seed = 100_000 * self.scenario.seed + 1000 * int(name[1:]) + self._restarts[name]
        self._input(HARNESS, name, encode(body | {"faults": self._faults, **more, "seed": seed}), is_init=True)

    def _request(self, name: str, kind: str, **fields: Any) -> None:
        self._input(HARNESS, name, encode({"type": kind, "msg_id": next(self._requests), **fields}))

    def _fire(self, name: str, timer: str, number: int) -> None:
        if self._timers.get((name, timer)) == number:
            self._request(name, "timer", timer=timer)

    def _input(
        self, source: str, name: str, body: bytes, depth: int = 0, sent_in: int = -1, *, is_init: bool = False
    ) -> None:
        if not self.is_running(name):
            return
        self._arrived += source not in (HARNESS, name)
        line = input_line(source, name, body, self.now_ms)
        self._depth[name] = max(depth, self._depth.get(name, 0))
        self.steps.append(step := Step(self.now_ms, name, line, [], sent_in, len(self.events)))
        try:
            if len(self.steps) > protocol.RUN_STEPS_MAX:
                raise Misbehaviour(TOO_BUSY, is_costly=True)
            step.outputs = self._exchange(name, self._as_sent(name, line) if is_init else line, is_init)
        except Misbehaviour as cause:
            raise BadNode(name, line, cause) from None
        self._after_step(step)

    def _as_sent(self, name: str, init: bytes) -> bytes:
        """Return the `init` line that is actually sent to a node, given the line that is recorded.

        A subclass can add values that must not be recorded because they differ between tests, such as a temporary path.
        """
        return init

    def _exchange(self, name: str, line: bytes, is_init: bool) -> list[Output]:
        seconds = self.settings.step_seconds * (START_FACTOR if is_init else 1)
        return self.nodes[name].step(line, seconds, is_init=is_init)

    # -- Outputs --------------------------------------------------------------------------------

    def _after_step(self, step: Step) -> None:
        self.paused = step
        if not (self._is_awaited and self._is_awaited(step)):
            self._resume()

    def _resume(self) -> None:
        """Continue a paused run, by letting the outputs of the paused step take effect.

        Do nothing if it is not paused.
        """
        step, self.paused = self.paused, None
        if step is None:
            return
        try:
            self._carry_out(step)
        except Misbehaviour as cause:
            raise BadNode(step.node, step.line, cause) from None
        finally:
            step.event_count = len(self.events) - step.first_event

    def _carry_out(self, step: Step) -> None:
        crash = self._armed.get(name := step.node)
        if crash and not (crash.when in step.moments and self._may_crash(crash)):
            crash = None
        if crash and crash.when == "store":
            stores = [n for n, each in enumerate(step.outputs) if type(each) is protocol.Store]
            step.outputs = step.outputs[: min(stores[-getattr(crash, "lost", 1) :])]
        for output in step.outputs:
            if type(output) is Packet:  # this and the end of the step are most outputs, and `match` is slow
                gets_out = crash is None or moves.gets_out(crash, output.dest, len(step.arrivals))
                step.arrivals.append(self._send(name, output) if gets_out else ())
                continue
            if type(output) is protocol.Done:
                continue
            match output:
                case protocol.Action():
                    self.actions.append(Taken(output, name, len(self.steps) - 1, len(self.events)))
                case protocol.SetTimer(timer=timer, after_ms=after_ms):
                    self._timers[name, timer] = number = next(self._numbers)
                    self._at(self.now_ms + after_ms, partial(self._fire, name, timer, number))
                case protocol.CancelTimer(timer=timer):
                    self._timers.pop((name, timer), None)
                case protocol.Features(features=features):
                    self.features = features
                case protocol.Store(values=values):
                    self._count_bytes(sum(len(key) + len(value) for key, value in values.items()))
                    self._stored[name] |= values
                    self._stored_ms = self.now_ms
                    for key in (key for key, value in values.items() if bytes(value) == b"null"):
                        del self._stored[name][key]
                case protocol.InitOk():
                    pass
                case _:
                    self._handle_output(name, output)
                    if not self.is_running(name):  # it has said that it is excluded
                        return
        if crash:
            self._stop(name, crash)

    def _send(self, source: str, packet: Packet) -> tuple[int, ...]:
        dest = packet.dest
        if dest not in self.nodes:
            known = ", ".join(self.nodes)
            raise Misbehaviour(f'sent a packet to "{dest[:40]}", but the nodes are {known}, and the harness is c1')
        self._count_bytes(len(packet.body) + _PACKET_OVERHEAD)
        self._sent[source, dest].append(Sent(packet, len(self.steps) - 1, len(self.steps[-1].arrivals)))
        depth = self._depth[source] + (source != dest)
        return self._transmit(source, dest, partial(self._input, source, dest, packet.body, depth, len(self.steps) - 1))

    def _transmit(self, source: str, dest: str, arrive: Callable[[], None]) -> tuple[int, ...]:
        """Put a packet on the network, and return the times at which it is due."""
        arrivals = self._network.arrivals(source, dest, self.now_ms)
        for at_ms in arrivals:
            self._at(at_ms, arrive)
        return arrivals

    def _count_bytes(self, count: int) -> None:
        self._bytes += count
        if self._bytes > protocol.RUN_BYTES_MAX:
            raise Misbehaviour(TOO_BUSY, is_costly=True)

    def _add_action(self, name: str, node: str | None, **arguments: Any) -> None:
        action = protocol.Action(OF_HARNESS + name, arguments)
        self.actions.append(Taken(action, node, len(self.steps) - 1, len(self.events)))

    def _react(self, sentence: str) -> None:
        if self.made:
            self.made[-1].reactions.append((self.now_ms, sentence))


def _is_at_once(move: Move) -> bool:
    return isinstance(move, moves.Crash | moves.Restart) and move.when == "now"
