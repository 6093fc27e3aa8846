"""A run of a replicated log: the harness also plays the clients and the operator."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from typing import Final

import attrs
from msgspec import UNSET
from msgspec.structs import replace

from vsync.conform import moves, protocol
from vsync.conform.application import Breach
from vsync.conform.extent import Extent
from vsync.conform.levels import JOINS_MAX, Settings
from vsync.conform.log.connections import Connections
from vsync.conform.log.events import event, listed
from vsync.conform.log.rules import Log
from vsync.conform.moves import Move, Scenario, node_names
from vsync.conform.processes import Nodes, Processes
from vsync.conform.protocol import HARNESS, Misbehaviour, Output, encode
from vsync.conform.run import Engine, RealTime

TRIES: Final = 40
"""How often the clients retry within the timeout for progress, `patience_ms`."""
OVERTIME: Final = 9
"""The length of the extra wait, in multiples of `patience_ms`, that a log without progress gets before it fails.

Elections with random timeouts can fail several times in a row, and among thousands of runs some do.
"""
OVERTIME_SHARE: Final = 0.8
"""The extra wait for progress ends early once the run has used this share of its limit on steps, events or bytes.

Otherwise a busy program would be blamed for flooding the network.
"""
REASON_MAX: Final = 100


@attrs.frozen(kw_only=True)
class Stall:
    """A record of a wait for progress that has timed out.

    `first_event` is the index of the wait's first event. `events`, `steps` and `ended_ms` give the length of the run at
    the timeout.
    """

    first_event: int
    events: int
    steps: int
    ended_ms: int


@attrs.define
class Request:
    """What a client has asked of a node. `answer` is "ok", "refused", or empty while it is unknown."""

    name: str
    kind: str
    node: str
    step: int
    """The index of the step in which the node received the request."""
    member: str = ""
    answer: str = ""
    is_open: bool = True
    """Whether the client is still waiting. It stops waiting when it gets an answer, or when the node crashes."""


class LogRun(Engine):
    """A run at the level `log`.

    Attributes:
        log: The list that the nodes agree on so far.
        lists: The list of each node's state machine.
        requests: All requests, by their names.
        leader: The node that was first to report the latest entry. The harness assumes that it leads.
        has_overtime: Whether a lack of progress after the last move gets `OVERTIME`. An earlier one always does.
        wait_steps: After how many steps the last wait for progress ends, even before the patience is over.
        stall: The wait for progress that is in its overtime, or has failed.
    """

    def __init__(self, nodes: Nodes, settings: Settings, scenario: Scenario) -> None:
        super().__init__(nodes, settings, scenario)
        self.log = Log(self.events, settings.without)
        self.lists: dict[str, list[str]] = {}
        self.requests: dict[str, Request] = {}
        self.leader = "n1"
        self.has_overtime = True
        self.wait_steps = self._last_step = math.inf
        self.stall: Stall | None = None
        self._founders = node_names(scenario.nodes)
        self._running: set[str] = set()
        self._crashed: set[str] = set()  # the nodes that have crashed and will not restart
        self._peers: dict[str, tuple[str, ...]] = {}  # the `node_ids` of each node
        self._names = Counter[str]()  # how many requests have each first letter
        self._changes: list[Request] = []
        self._situations: set[str] = set()
        self._inputs = 0
        self._has_heard_packet: set[str] = set()  # the nodes that have received a packet since they last started
        self._connections = Connections(self, self._network, self._at, self._tell_of_peer)

    def running(self) -> list[str]:
        """Return the nodes that run, whether or not they are members."""
        return [name for name in self.nodes if name in self._running]

    def is_running(self, name: str) -> bool:
        """Return whether a node runs."""
        return name in self._running

    def members(self) -> list[str]:
        """Return the nodes that are certainly members of the cluster, except those that have crashed for good."""
        doubtful = self._removed("") | self._crashed
        return [name for name in self._configuration() if name not in doubtful]

    def possible_members(self) -> list[str]:
        """Return the nodes that may be members of the cluster, and that are running or will restart."""
        outsiders = self._outsiders()
        return [name for name in self.nodes if name in self._running | self._restarting and name not in outsiders]

    def extent(self) -> Extent:
        """Return the limits that the run has reached, including situations such as the transfer of a snapshot."""
        return attrs.evolve(super().extent(), situations=frozenset(self._situations))

    def exercised(self) -> Iterator[str]:
        """Yield the names of the rules that this run has really tested.

        Durability, for example, needs two acknowledged entries.
        """
        answers = [(each.kind, each.answer) for each in self.requests.values()]
        if sum(map(bool, self.lists.values())) > 1:
            yield from ("Agreement", "Validity", "AtMostOnce")
        if ("propose", "ok") in answers:
            if answers.count(("propose", "ok")) > 1:
                yield "Durability"
            if ("read", "ok") in answers:
                yield "FreshReads"
        if self.was_progress_due:
            yield "Progress"

    def outcomes(self) -> Iterator[tuple[str, str]]:
        """Yield the kind and the outcome of each request."""
        return ((request.kind, request.answer or "unanswered") for request in self.requests.values())

    def _begin(self) -> None:
        self.nodes |= self._copies.start(self._founders)
        for name in self._founders:
            self._start(name, self._founders)

    def _finish(self) -> None:
        self._resume()
        has_settled = bool(self.made) and isinstance(self.made[-1].move, moves.Settle)
        if not (self.has_failed or has_settled):
            self.make(moves.Settle())

    def _message_count(self) -> int:
        return self._names["e"]

    def _record(self, node: str, kind: str, does: str, *, ahead: int = 0, **fields: object) -> None:
        """Add an event to the trace, and check it against the safety rules.

        Pass ``ahead=1`` for an event that is recorded just before the input of its step, so that it gets that step's
        number.
        """
        self.events.append(event(node, kind, does, self._inputs + ahead, self.now_ms, **fields))
        if len(self.events) > protocol.RUN_EVENTS_MAX and kind in ("apply", "snapshot"):
            limit = f"a run may have {protocol.RUN_EVENTS_MAX:,} events"
            raise Misbehaviour(f"floods its state machine: {limit}", is_costly=True)
        length = len(self.log.entries)
        self.log.take(len(self.events) - 1)
        if len(self.log.entries) > length:
            self.leader = node
        self.has_failed |= self.log.violation is not None

    # -- Moves ----------------------------------------------------------------------------------

    def make(self, move: Move) -> None:
        """Make a move, after removing from a `Commit` the nodes that have not started.

        Shrinking can leave such nodes in a move, and they would only confuse a reader of the report. If none of its
        nodes has started, the `Commit` is left unchanged, because an empty list would mean all members.
        """
        if isinstance(move, moves.Commit) and (known := tuple(name for name in move.nodes if name in self.nodes)):
            move = replace(move, nodes=known)
        super().make(move)

    def _applies(self, move: Move) -> bool:
        if not self.allows(move):
            return False
        match move:
            case moves.Propose(node=node) | moves.Read(node=node) | moves.Compact(node=node):
                return self.is_running(node)
            case moves.AddNode(node=node):
                return self.is_running(node) and len(self.nodes) < self.scenario.nodes + JOINS_MAX
            case moves.RemoveNode(node=node, member=member):
                remaining = {*self.members()} - {member}
                return self.is_running(node) and member in self._configuration() and len(remaining) >= 2
            case moves.Crash() | moves.Restart():
                return self._may_crash(move)
            case _:
                return True

    def _may_crash(self, crash: moves.Crash | moves.Restart) -> bool:
        keeps_majority = len({*self.members()} - {crash.node}) > len(self._crashed) + 1
        is_allowed = isinstance(crash, moves.Restart) or keeps_majority
        return is_allowed and self.is_running(crash.node) and self._is_within_limit(crash.node)

    def _make(self, move: Move) -> None:
        match move:
            case moves.Propose(node=node):
                self._ask(node, "propose")
            case moves.Read(node=node):
                self._ask(node, "read")
            case moves.Commit(nodes=nodes, ms=ms):
                self._retry("propose", nodes, self.now_ms + ms)
            case moves.Compact(node=node):
                self._request(node, "compact")
            case moves.AddNode(node=node):
                name = self.next_joiner()
                self.nodes |= self._copies.start([name])
                self._record(name, "start", "starts as a new node", ahead=1)
                self._start(name, (*self._configuration(), name))
                if not self.has_failed:
                    self._ask(node, "add_node", name)
            case moves.RemoveNode(node=node, member=member):
                self._ask(node, "remove_node", member)
            case moves.Redeliver():
                source, dest = self._redeliver(move)
                self._record(dest, "duplicate", f"is about to get a copy of a packet from {source}")
            case moves.Heal():
                self._network.heal(self.now_ms)
                self._connections.heal()
            case _:
                super()._make(move)
                if isinstance(move, moves.Partition) and self._is_noticed(move):
                    self._connections.cut(move.side)

    def _is_noticed(self, fault: Move) -> bool:
        breaks = "connections" in self.features and "loss" in self._faults
        return breaks and isinstance(fault, moves.Partition) and fault.suspected

    # -- Clients --------------------------------------------------------------------------------

    def _ask(self, node: str, kind: str, member: str = "") -> Request:
        """Send a new request of the given kind to ``node``, and return its record.

        Proposals are named e1, e2 and so on, reads r1, and changes of membership m1. ``member`` is the node to add or
        remove.
        """
        letter = {"propose": "e", "read": "r"}.get(kind, "m")
        self._names[letter] += 1
        name = f"{letter}{self._names[letter]}"
        request = self.requests[name] = Request(name, kind, node, len(self.steps), member)
        labels = {
            "propose": f"gets the proposal {name}",
            "read": f"gets the read {name}",
            "add_node": f"is asked to add {member}",
            "remove_node": f"is asked to remove {member}",
        }
        fields = {"id": name, "node": member} if member else {"id": name}
        self._changes += [request] if member else []
        self._record(node, kind, labels[kind], ahead=1, id=name)
        self._request(node, kind, **fields)
        return request

    def _retry(
        self, kind: str, nodes: Sequence[str], end_ms: int, is_done: Callable[[Request], bool] = lambda first: True
    ) -> Request | None:
        """Keep sending new requests of one kind until one succeeds, or until the time ``end_ms``.

        Return the first request that has succeeded, or None. The requests go to ``nodes`` in turn, or to all members if
        ``nodes`` is empty. After a success, the retries continue until ``is_done`` returns True for that request.
        """
        asked: list[Request] = []
        turn = refusals = 0
        next_ms = self.now_ms
        # At the usual rate, the overtime would make the log of a cluster that leaves one node behind very long.
        period_ms = max(self.settings.patience_ms * (OVERTIME if self.stall else 1) // TRIES, 1)
        while True:
            first = next((each for each in asked if each.answer == "ok"), None)
            if self.has_failed or self.now_ms >= end_ms or self._is_wait_too_costly() or (first and is_done(first)):
                return first
            is_refused = bool(asked) and asked[-1].answer == "refused"
            # After a refusal the next node is asked at once, but each only once, or no time would pass.
            if self.now_ms >= next_ms or (is_refused and refusals < len(nodes or self.nodes) - 1):
                refusals = 0 if self.now_ms >= next_ms else refusals + 1
                next_ms = self.now_ms + period_ms
                targets = sorted(filter(self.is_running, nodes or self.members()), key=lambda name: name != self.leader)
                if targets:
                    asked.append(self._ask(targets[turn % len(targets)], kind))
                    turn += 1
                continue
            seen = len(self.events)
            while len(self.events) == seen and not self._is_wait_too_costly() and self._next(min(next_ms, end_ms)):
                pass

    def _settle(self) -> None:
        """Wait until all faults have ended, and then check that the log makes progress.

        Progress means that a new proposal reaches all members, and that a read is answered if the program supports
        reads. A lack of progress fails the run only if `_is_progress_due` returns True.
        """
        self._resume()
        while not self.has_failed and (self._restarting or self.now_ms < self.calm_ms()):
            self._next(self.calm_ms())
        if self.has_failed:
            return
        self._react("all faults have ended")
        self._armed.clear()  # or a new fault would begin
        patience_ms = self.settings.patience_ms
        # A removed node may still be needed to tell the others so. But it may also disturb their elections for ever.
        if not self._outsiders() or self._probe_service(patience_ms // 4):
            self._stop_outsiders()
            self.was_progress_due = self._is_progress_due()
            if self.was_progress_due:
                self._demand_progress()
            else:
                self._probe_service(patience_ms // 4)
        self._stop_outsiders()

    def _demand_progress(self) -> None:
        """Fail the run unless the cluster serves clients again within `patience_ms` and the extra `OVERTIME`."""
        first_event, self.waited_from_ms = len(self.events), self.now_ms
        self._last_step = math.inf if self._moves_left else len(self.steps) + self.wait_steps
        debt = self._probe_service(self.settings.patience_ms)
        self._last_step = math.inf
        if not debt or self.has_failed:
            return
        self.stall = Stall(
            first_event=first_event, events=len(self.events), steps=len(self.steps), ended_ms=self.now_ms
        )
        logged = {name: bytes(node.stderr) for name, node in self.nodes.items()}
        has_overtime = (self.has_overtime or self._moves_left) and not self._outsiders()
        if has_overtime and not self._probe_service(OVERTIME * self.settings.patience_ms):
            self.stall = None
        elif self._outsiders():  # a change was answered only now, so its node has yet to be shut down
            self.stall = None
            self._settle()
        elif not self.has_failed:
            self.stuck, self.has_failed = Breach("Progress", debt), True
            for name, node in self.nodes.items():  # the report ends before the overtime
                node.stderr[:] = logged[name]

    def _is_wait_too_costly(self) -> bool:
        if len(self.steps) > self._last_step:
            return True
        return self.stall is not None and (
            len(self.steps) > OVERTIME_SHARE * protocol.RUN_STEPS_MAX
            or len(self.events) > OVERTIME_SHARE * protocol.RUN_EVENTS_MAX
            or self._bytes > OVERTIME_SHARE * protocol.RUN_BYTES_MAX
        )

    def _probe_service(self, ms: int) -> str:
        """Test whether the cluster works, and return a description of what it failed to do, or an empty string.

        Clients try for ``ms`` milliseconds to get a new entry acknowledged and applied by all members. If the program
        supports reads, the clients then try for as long again to get a read answered.
        """

        def lagging(proposal: Request) -> list[str]:
            return [name for name in self.members() if proposal.name not in self.lists[name]]

        # A node whose addition or removal is unanswered may be the leader, and the only one that takes requests.
        doubtful = [each.member for each in self._changes if not each.answer and self.is_running(each.member)]
        nodes = [*dict.fromkeys([*self.members(), *doubtful])] if doubtful else []
        before = self._names["e"]
        proposal = self._retry("propose", nodes, self.now_ms + ms, lambda first: not lagging(first))
        if proposal is None:
            return f"none of the proposals e{before + 1} to e{self._names['e']} is acknowledged"
        if behind := lagging(proposal):
            has = listed(self.lists[behind[0]])
            return f"{behind[0]} has only {has}, and never gets {proposal.name}, which {proposal.node} has acknowledged"
        if "read" in self.features and not self._retry("read", nodes, self.now_ms + ms):
            return "no node answers a read"
        return ""

    # -- Membership -----------------------------------------------------------------------------

    def _configuration(self) -> list[str]:
        """Return the members after the changes that were acknowledged."""
        added = [change.member for change in self._changes if change.kind == "add_node" and change.answer == "ok"]
        removed = self._removed("ok")
        return [name for name in (*self._founders, *added) if name not in removed]

    def _removed(self, *answers: str) -> set[str]:
        """Return the nodes for which a request for removal got one of the given answers.

        An empty answer means none yet.
        """
        return {each.member for each in self._changes if each.kind == "remove_node" and each.answer in answers}

    def _outsiders(self) -> list[str]:
        """Return the running nodes that are certainly not members, because they were removed or refused as members."""
        unwanted = {each.member for each in self._changes if each.kind == "add_node" and each.answer == "refused"}
        return [name for name in self.running() if name in unwanted | self._removed("ok")]

    def _stop_outsiders(self) -> None:
        for name in [] if self.has_failed else self._outsiders():
            self._stop(name)

    def _is_progress_due(self) -> bool:
        """Return whether the harness may demand progress from the cluster.

        A majority must be running in every configuration that any node may be in.

        Suppose that a request to remove a node was refused, and that the run has duplicated a packet. A copy of the
        request may have removed the node after all, and a removed node can disturb the others. So the result is False
        in such a run.
        """
        if "Progress" in self.settings.without:
            return False
        is_copied = bool(self._changes) and any(each["log"] == "duplicate" for each in self.events)
        if is_copied and self._removed("refused"):
            return False  # a copy of the request may have removed the node after all
        if len(self.running()) == len(self.nodes):
            return True
        if is_copied or any(not change.answer for change in self._changes):
            return False  # the configuration is unknown, and may need the nodes that are down
        founders = [name for name in self._founders if name in self.members()]
        return not self._crashed or len(founders) > len(self._crashed | self._removed("ok"))

    # -- Starts and crashes ---------------------------------------------------------------------

    def _start(self, name: str, peers: tuple[str, ...]) -> None:
        self._running.add(name)
        self._has_heard_packet.discard(name)
        self._peers[name], self.lists[name] = peers, []
        self._init(
            name,
            peers,
            joining=name not in self._founders,
            restarts=self._restarts[name],
            stored=self._stored[name],
            directory=name,
        )
        if "connections" in self.features:
            self._connections.add(name, self.running())

    def _as_sent(self, name: str, init: bytes) -> bytes:
        if not isinstance(self._copies, Processes):
            return init
        path = self._copies.directory(name, is_empty=not self._restarts[name])
        before, _, after = init.rpartition(b'"directory":' + encode(name))
        return b'%b"directory":%b%b' % (before, encode(str(path)), after)

    def _stopped(self, name: str, crash: moves.Crash | moves.Restart | None) -> None:
        self._running.remove(name)
        self._connections.crash(name)
        for request in self.requests.values():
            request.is_open &= request.node != name
        if crash is None:
            self._record(name, "stop", "is no member, and is shut down")
        else:
            self._record(name, "crash", "crashes")
        if isinstance(crash, moves.Crash):
            self._crashed.add(name)

    def _restarted(self, name: str) -> None:
        self._record(name, "restart", "restarts", ahead=1)
        self._start(name, self._peers[name])

    # -- Inputs and outputs ---------------------------------------------------------------------

    def _input(
        self, source: str, name: str, body: bytes, depth: int = 0, sent_in: int = -1, *, is_init: bool = False
    ) -> None:
        if self.is_running(name):
            self._inputs += 1
            if source != HARNESS:
                self._has_heard_packet.add(name)
            super()._input(source, name, body, depth, sent_in, is_init=is_init)

    def _tell_of_peer(self, name: str, kind: str, peer: str) -> None:
        self._request(name, kind, node=peer)

    def _transmit(self, source: str, dest: str, arrive: Callable[[], None]) -> tuple[int, ...]:
        if "connections" in self.features and source != dest:
            return self._connections.transmit(source, dest, arrive)
        arrivals = super()._transmit(source, dest, arrive)
        if len(arrivals) > 1:
            self._record(source, "duplicate", f"sends a packet to {dest} that will arrive twice")
        return arrivals

    def _handle_output(self, name: str, output: Output) -> None:
        match output:
            case protocol.Apply(index=index, entry=entry):
                self._apply(name, index, entry)
            case protocol.Snapshot():
                self.lists[name] = entries = [*(output.entries or ())]
                if name in self._has_heard_packet:  # before that, it can only be the node's own
                    self._situations.add("snapshot transfer")
                self._record(name, "snapshot", f"installs the snapshot {listed(entries)}", entries=[*entries])
            case protocol.Ok() | protocol.Refused():
                self._answer(name, output)
            case _:
                raise Misbehaviour(f"wrote {protocol.type_of(output)}, which the level log does not have")

    def _apply(self, name: str, index: int, entry: str) -> None:
        entries = self.lists[name]
        if index != len(entries) + 1:
            raise Misbehaviour(
                f"applied {entry} at index {index}, but its list was {listed(entries)}, so the next index is "
                f"{len(entries) + 1}. An index is a position in that list, not in the library's log. The list is empty "
                "after init; write snapshot whenever it is restored or replaced"
            )
        entries.append(entry)
        self._record(name, "apply", f"applies {entry} at index {index}", entry=entry, index=index)

    def _answer(self, node: str, answer: protocol.Ok | protocol.Refused) -> None:
        request = self.requests.get(answer.id)
        if request is None:
            raise Misbehaviour(f'wrote {protocol.type_of(answer)} for "{answer.id}", which is the id of no request')
        if request.node != node or not request.is_open:
            return  # no client listens
        request.answer, request.is_open = protocol.type_of(answer), False
        change = f"the {'addition' if request.kind == 'add_node' else 'removal'} of {request.member}"
        what = change if request.member else request.name
        if isinstance(answer, protocol.Refused) and answer.reason:
            reason = " ".join(answer.reason.split())[:REASON_MAX]
            self._record(node, "refused", f'refuses {what}: "{reason}"', id=request.name, reason=reason)
        elif isinstance(answer, protocol.Refused):
            self._record(node, "refused", f"refuses {what}", id=request.name)
        elif request.kind == "read":
            if answer.entries is UNSET:
                raise Misbehaviour(f'answered the read {answer.id} without "entries", which is the list that it reads')
            entries = [*(answer.entries or ())]
            self._record(node, "ok", f"answers {what} with {listed(entries)}", id=request.name, entries=entries)
        elif request.kind == "propose" and answer.index:
            self._record(node, "ok", f"acknowledges {what} at index {answer.index}", id=what, index=answer.index)
        else:
            if request.member:
                self._situations.add("added node" if request.kind == "add_node" else "removed node")
            self._record(node, "ok", f"acknowledges {what}", id=request.name)


class RealTimeLogRun(RealTime, LogRun):
    """A run of a log in real time."""
