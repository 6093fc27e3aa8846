"""Runs a student's key-value store on simulated nodes under faults, and checks what its clients were told.

Nodes 1 to 3 are servers, and the clients run at nodes 4 and 5. A run is a list of faults. The clients work in short
bursts, and each fault strikes in the middle of one, because that is when calls are in flight. Some faults are
directed, since chance would rarely hit their moment. The first run of a stage is the same for every seed.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import logging
import time
from collections import deque
from collections.abc import Iterator, Sequence
from itertools import cycle
from pathlib import Path
from random import Random
from typing import Any, Final, Literal

import attrs
import msgspec

from vsync import Excluded, Node
from vsync.check.histories.verdict import evidence_optional
from vsync.learn.course.printed_output import take_printed
from vsync.learn.course.stages import StoreFault, StoreRuns
from vsync.learn.course.store_module import StoreCopy, described
from vsync.testing import Cluster, History, Model, check_linearizable, simulate
from vsync.testing.hosts import address_of
from vsync.testing.node_faults import PARTITION, POWER_LOSS, Crash, Outage, Outages, Partition, inject
from vsync.tools import CallFailed
from vsync.tools.logs.log import LogFile
from vsync.tools.members.cohorts import coordinator_order
from vsync.traces.format import FAILURE, Failure
from vsync.traces.writer import encoded

SERVERS: Final = (1, 2, 3)
CLIENT_NODES: Final = (4, 5)
SERVICE: Final = "store"
KEYS: Final = ("x", "y")
PATIENCE_SECONDS: Final = 20
"""How long a call may take after a fault has ended, in virtual time."""
START_SECONDS: Final = 1
"""How long the servers have to start."""
LONG_OUTAGE_SECONDS: Final = 64
BURST_CALLS: Final = 3
QUIET_CALLS: Final = 4
BUSY_CALLS: Final = 65
"""How many updates each of two clients makes while the others are away."""
GROWTH_ROUNDS: Final = 5
GROWTH_BYTES_MAX: Final = 60
"""How much a state may grow in that many rounds of calls, for counters that get more digits."""
CALLS_SHOWN_MAX: Final = 20
_TELLING_ACTIONS: Final = ("append", "append", "append", "append", "get")
"""The calls during a fault. A put would hide that an append before it was lost, or applied twice."""
_ODD_KEY, _ODD_TEXT = " a key: é=|,;\t\n", ' "1",\r\n=|:\t\\n\0\x1f\u2028é😀 '
_CONTRACT: Final = (
    ("get", "k"), ("append", "k", "new;"), ("get", "k"), ("get", "K"),  # keys without a value
    ("put", "k", "7"), ("get", "k"), ("append", "k", "1"), ("append", "k", ""),
    ("put", "k", ""), ("get", "k"), ("put", _ODD_KEY, _ODD_TEXT), ("get", _ODD_KEY), ("get", "k"),
    ("put", "k", ""), ("put", "p", ""), ("append", "q", ""), ("get", "p"), ("append", "q", "0"),  # empty, and no value
    ("append", _ODD_KEY, _ODD_TEXT[::-1]), ("get", _ODD_KEY.strip()), ("append", "", "null"), ("get", ""),
)  # fmt: skip
"""Calls of one client that try all that the handout says about the three methods."""
_ODD_VALUES: Final = {_ODD_KEY: _ODD_TEXT, "": "007", "7": "", "long": "a€€" * 9_500}
"""What has to survive each checkpoint and log, however those are encoded and cut into chunks."""
_RESERVED_KEYS: Final = ("b", "sessions", "_sessions", "__sessions__")
"""Keys under which a store may keep its own records, such as the name of a client."""
_STALE_CACHE: Final = (
    ("a", "put", "x", "same"), ("a", "get", "x"), ("b", "put", "x"), ("a", "get", "x"),
    ("a", "put", "x", "same"), ("b", "append", "x"), ("a", "append", "x", ""), ("b", "put", "x"),
    ("a", "put", "x", "same"), ("b", "put", "x"), ("a", "put", "x", "same"), ("b", "get", "x"),
    ("a", "get", "new"), ("b", "put", "new"), ("a", "get", "new"),
)  # fmt: skip
"""Calls in turn, which go wrong if a client relies on what it has last read or written."""
_NO_RETRIES: Final = (("a", "append", "x", "again;"), ("a", "append", "x", "again;"), ("b", "append", "x", "again;"))
"""Equal calls, which must all take effect."""


def _step(value: str, action: str, argument: Any) -> tuple[str, str | None]:
    if action == "put":
        return argument, None
    value += argument or ""
    return value, value


STORE_MODEL: Final = Model("", _step)


Fault = Outage | StoreFault | Literal["excluded client", "long outage"]
"""An outage that begins during a burst of calls, or the name of a directed fault."""

_TIMES: Final = [(0.01, 0.04)], [(0.2, 0.2), (2, 2), (2, 2)]
_OUTAGES: Final = {
    "crash": Outages(SERVERS, [Crash((), only="application"), POWER_LOSS], *_TIMES),
    "partition": Outages(SERVERS, [PARTITION], *_TIMES),
    "client partition": Outages(CLIENT_NODES, [PARTITION], *_TIMES),
    "total failure": Outages(SERVERS, [POWER_LOSS], *_TIMES, sizes=[len(SERVERS)]),
}


@attrs.frozen(kw_only=True)
class StoreFailure:
    """A failing run: why it fails, the evidence, all calls of the clients, what the store printed, and a trace."""

    sentence: str
    details: str
    calls: str
    printed: str
    trace: bytes


class _Broken(Exception):
    """The store has broken a rule of the assignment. Further arguments are lines of evidence."""


class _LastWarnings(logging.Handler):
    """Keeps the last warnings of the nodes, which say what a server waits for."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.lines: deque[str] = deque(maxlen=3)

    def emit(self, record: logging.LogRecord) -> None:
        self.lines.append(f"  {record.getMessage()}")


_LAST_WARNINGS: Final = _LastWarnings()


def first_store_failure(store: Path, test: StoreRuns, seed: int, shrink_until: float) -> StoreFailure | None:
    """Make the runs of a stage, and return the first that fails; with only its last fault, if that is enough."""
    logging.getLogger("vsync").addHandler(_LAST_WARNINGS)
    runs = [(0, [*_scripted_faults(test)])]
    for chance in (Random(f"store {seed} {number}") for number in range(test.runs)):
        run_seed, kinds = chance.getrandbits(32), chance.sample(test.faults, len(test.faults) // 2)
        runs.append((run_seed, [_OUTAGES[kind].draw(chance) if kind in _OUTAGES else kind for kind in kinds]))
    for run_seed, faults in runs:
        run, began = _Run(store, test, run_seed), time.monotonic()
        if failure := run.failure_with(faults):
            shrinks = len(run.faults) > 1 and time.monotonic() - began < shrink_until - time.monotonic()
            alone = _Run(store, test, run_seed).failure_with(run.faults[-1:]) if shrinks else None
            return alone or failure
    return None


def _scripted_faults(test: StoreRuns) -> Iterator[Fault]:
    """Yield each form of these faults. The servers take turns, and a partition lasts until its node is excluded."""
    servers, nodes = cycle(SERVERS), {"client partition": CLIENT_NODES, "total failure": SERVERS}
    for kind in test.faults:
        if kind not in _OUTAGES:
            yield kind
            continue
        for form in _OUTAGES[kind].kinds:
            fault = attrs.evolve(form, nodes=nodes.get(kind) or (next(servers),))
            yield Outage(fault, 0.02, 2 if form == PARTITION else 0.2)
    if "total failure" in test.faults and not test.may_give_up:
        yield from ("excluded client", "long outage")


class _Run:
    def __init__(self, store: Path, test: StoreRuns, seed: int) -> None:
        self._store, self._test, self._seed = store, test, seed
        self._history = History()
        self._timeline: list[str] = []
        self._clients: dict[str, tuple[int, Any]] = {}
        self._servers: dict[int, tuple[Node, StoreCopy]] = {}
        self._copies: dict[str, StoreCopy] = {}  # of the clients
        self._progress: dict[object, float] = {}  # by task: when it last came to its next call
        self._texts = 0
        self._unread: list[str] = []  # further keys that are read at the end
        self.faults: list[Fault] = []  # those that have struck

    def failure_with(self, faults: Sequence[Fault]) -> StoreFailure | None:
        traces = [b""]
        take_printed()  # of the run before
        _LAST_WARNINGS.lines.clear()
        try:
            simulate(
                self._main,
                nodes=len(SERVERS + CLIENT_NODES),
                seed=self._seed,
                faults=lambda cluster: self._play(cluster, faults),
                seconds=1_000 * PATIENCE_SECONDS,  # a run has fewer calls than that
                directories=True,
                daemons=True,
                on_trace=traces.append,
            )
            self._check_history()
        except _Broken as broken:
            sentence, *evidence = broken.args
        except Exception as error:
            sentence, evidence = described(error, self._store)
        else:
            return None
        timeline = ["The faults:", *self._timeline, ""] if self._timeline else ["The run has no fault.", ""]
        details = "\n".join([*timeline, f"{sentence[0].upper()}{sentence[1:]}.", *evidence])
        calls = "".join(f"{operation}\n" for operation in self._history)
        steps = [*self._timeline, *filter(None, evidence)]
        trace = _with_failure(traces[-1], Failure(f"{sentence[0].upper()}{sentence[1:]}", steps, []))
        return StoreFailure(sentence=sentence, details=details, calls=calls, printed=take_printed(), trace=trace)

    async def _main(self, node: Node) -> None:
        if node.number in SERVERS:
            if self._servers.get(node.number, (None,))[0] is not node:  # or else it is only excluded
                self._servers[node.number] = node, StoreCopy(self._store)
            await self._servers[node.number][1].enter().serve(node, [address_of(number) for number in SERVERS])
            raise _Broken(f"serve() has returned at node {node.number}, but it must run until it is killed")
        await asyncio.Event().wait()

    async def _play(self, cluster: Cluster, faults: Sequence[Fault]) -> None:
        await self._calm(cluster)
        self._new_clients(cluster, *CLIENT_NODES)
        if self._test.clients == 1:
            await self._finish([self._start(cluster, "a", *_CONTRACT)])
        elif faults:
            await self._write_odd_values(cluster)
        elif not self._test.state_bytes and self._seed == 0:
            await self._in_turn(cluster, _STALE_CACHE)
        if self._test.clients > 1 and not faults:
            race = ("append", "x"), ("append", "x"), ("get", "x")
            await self._finish([self._start(cluster, name, *race) for name in self._clients])
        await self._finish(self._burst(cluster, "start", 2 if faults or self._test.state_bytes else QUIET_CALLS))
        if faults and not self._test.may_give_up:
            await self._in_turn(cluster, _NO_RETRIES)
        for fault in faults:
            self._check_history()
            self.faults.append(fault)
            directed = {
                "lost answer": self._lose_answers,
                "lost update": self._lose_updates,
                "excluded client": self._exclude_clients,
                "long outage": self._stay_down,
            }
            await (self._strike(cluster, fault) if isinstance(fault, Outage) else directed[fault](cluster))
        if self._test.state_bytes:
            await self._check_state(cluster, self._test.state_bytes)
        await self._finish(
            [cluster.run_at(number, self._read_all(name)) for name, (number, _) in self._clients.items()]
        )
        cluster.crash(*cluster.numbers)  # which ends the run

    async def _write_odd_values(self, cluster: Cluster) -> None:
        # Each server gets the long value many times, so only the stages with few faults have it.
        values = {key: text if self._test.may_give_up else text[:99] for key, text in _ODD_VALUES.items()}
        values |= {} if self._test.may_give_up else dict.fromkeys(_RESERVED_KEYS, "mine")
        self._unread += values
        await self._finish([self._start(cluster, "a", *(("put", *each) for each in values.items()))])

    async def _in_turn(self, cluster: Cluster, calls: Sequence[tuple[str, ...]]) -> None:
        for name, *call in calls:
            await self._finish([self._start(cluster, name, tuple(call))])

    def _new_clients(self, cluster: Cluster, *nodes: int) -> None:
        """Make the clients of these nodes. One that replaces a killed client is given a name that is new."""
        for name, number in zip("abcd"[: self._test.clients], cycle(CLIENT_NODES)):
            if number in nodes:
                unique = f"{name}{len(self.faults) or ''}"
                self._copies[name] = StoreCopy(self._store)
                self._clients[name] = number, self._copies[name].enter().Client(cluster.nodes[number], unique)

    async def _replace_clients(self, cluster: Cluster, *nodes: int) -> None:
        cluster.start(*nodes)
        await self._calm(cluster)
        self._new_clients(cluster, *nodes)

    async def _calm(self, cluster: Cluster, seconds: float = START_SECONDS) -> None:
        try:
            await asyncio.wait_for(cluster.ready(), PATIENCE_SECONDS)
        except TimeoutError:
            warnings = ["The last warnings of the nodes:", *_LAST_WARNINGS.lines] if _LAST_WARNINGS.lines else []
            raise _Broken(f"the servers are not ready after {PATIENCE_SECONDS} s without a fault", *warnings) from None
        await asyncio.sleep(seconds)

    async def _strike(self, cluster: Cluster, outage: Outage) -> None:
        fault = outage.fault
        how = "partitioned" if isinstance(fault, Partition) else "killed" if fault.power else "without power"
        if fault.nodes == CLIENT_NODES:  # each of the three methods has to cope with the exclusion
            calls = ("get", "x"), ("put", "y"), ("append", "x"), ("append", "x")
            working = [self._start(cluster, name, *[call] * 5) for name, call in zip(self._clients, calls, strict=True)]
        else:
            working = self._burst(cluster, f"{how} {fault.nodes} {outage.after}", BURST_CALLS, _TELLING_ACTIONS)
        await inject(cluster, *outage.beginning())
        one = fault.nodes[0]
        who = f"{'server' if one in SERVERS else 'node'} {one} is"
        if fault.nodes[1:]:
            who = "all servers are" if one in SERVERS else "nodes 4 and 5 are"
        clients = " and ".join(name for name, (number, _) in self._clients.items() if number in fault.nodes)
        self._note(f"{who} {how} for {outage.duration:g} s" + (f", with the clients {clients}" if clients else ""))
        if self._test.kills_clients:
            self._note("all clients are killed, and new ones will take their places")
            cluster.crash(*CLIENT_NODES, only="application")
        await inject(cluster, *outage.end())
        if self._test.kills_clients:
            await self._replace_clients(cluster, *CLIENT_NODES)
            working = [cluster.run_at(CLIENT_NODES[0], self._read_all("a"))]
        await self._finish(working)
        if isinstance(fault, Crash) and fault.power:  # the server is back at once, and joins amid updates
            await self._finish(self._burst(cluster, "join", BURST_CALLS, ("append",)))
        await self._calm(cluster, 0.3)

    async def _unanswered(self, cluster: Cluster, **calls: tuple[str, ...]) -> list[asyncio.Task[None]]:
        """Start an update at each of these clients, and return when two servers have logged them."""
        self._note("server 3 is paused, so the next updates are logged by the others, but not answered")
        cluster.pause(3, only="application")
        working = [self._start(cluster, name, call) for name, call in calls.items()]
        await asyncio.sleep(0.2)
        return working

    async def _exclude_clients(self, cluster: Cluster) -> None:
        """Play a scenario in which the first updates of two new clients take effect, but their calls raise `Excluded`.

        One of the updates has an empty result.
        """
        self._note("new clients, with other names, take the places of a and c")
        self._new_clients(cluster, 4)
        working = await self._unanswered(cluster, a=("put", "x", ""), c=("append", "empty", ""))
        self._note("node 4 is partitioned, with the clients a and c; server 3 continues")
        cluster.cut(4)
        cluster.resume(3, only="application")
        others = self._start(cluster, "b", ("append", "x"), ("append", "empty"))
        await asyncio.sleep(2)
        self._note("the partition ends")
        cluster.heal()
        await self._finish([*working, others])
        await self._in_turn(cluster, [("a", "get", "x"), ("b", "get", "empty")])

    async def _stay_down(self, cluster: Cluster) -> None:
        """Play a scenario in which all servers are down for a long time while clients keep calling.

        Only the applications are killed, and the nodes stay up. So each try fails at once, and a client with a limited
        number of tries runs out of them. The calls begin at different times, so a client that pauses too long between
        tries exceeds the time limit for one of them.
        """
        working = await self._unanswered(cluster, a=("append", "x"))
        self._note(f"all servers are killed for {LONG_OUTAGE_SECONDS} s")
        cluster.crash(*SERVERS, only="application")
        end = asyncio.get_running_loop().time() + LONG_OUTAGE_SECONDS
        for name, action, seconds in (("b", "get", 2), ("c", "put", 8), ("d", "append", 12)):
            await asyncio.sleep(seconds)
            working.append(self._start(cluster, name, (action, "y")))
        await asyncio.sleep(end - asyncio.get_running_loop().time())
        cluster.start(*SERVERS)
        await self._finish(working)

    async def _lose_answers(self, cluster: Cluster) -> None:
        """Play a scenario in which updates are logged, but their answers are lost.

        The clients try again only after the servers have rejoined and other clients have written.
        """
        working = await self._unanswered(cluster, a=("put", "x"), c=("append", "y", _ODD_TEXT * 60))
        self._note("the clients a and c are paused; all servers are killed, and start again")
        cluster.pause(4, only="application")
        cluster.crash(*SERVERS, only="application")
        cluster.start(*SERVERS)
        await self._calm(cluster)
        self._note(f"the clients b and d write {BUSY_CALLS * 2} other keys")
        puts = [("put", f"z{number}") for number in range(BUSY_CALLS * 2)]
        await self._finish(
            [self._start(cluster, "b", *puts[:BUSY_CALLS]), self._start(cluster, "d", *puts[BUSY_CALLS:])]
        )
        self._unread += [key for _, key in puts[::-9]]
        await self._finish([self._start(cluster, "b", ("append", "x"), ("append", "y"), ("put", "y"))])
        self._note("the clients a and c continue, and find that their updates have no answer")
        cluster.resume(4, only="application")
        await self._finish(working)
        await self._finish([self._start(cluster, name, ("get", "x"), ("get", "y")) for name in "ab"])

    async def _lose_updates(self, cluster: Cluster) -> None:
        """Play a scenario in which only one server applies an update, and the service then restarts without that
        server.

        It is the server that answers plain reads, so a client may have read the update that is lost.
        """
        answering = await cluster.run_at(5, _answering_server(cluster.nodes[5]))
        others = [number for number in SERVERS if number != answering]
        self._note(f"the servers {others[0]} and {others[1]} are paused, so only {answering} applies the next update")
        cluster.pause(*others, only="application")
        writing = self._start(cluster, "a", ("append", "x"))
        await asyncio.sleep(0.1)
        reading = self._start(cluster, "b", ("get", "x"))
        await asyncio.sleep(0.1)
        how, stop = ("killed", cluster.crash) if self._test.kills_clients else ("paused", cluster.pause)
        self._note(f"the clients a and c are {how}; all servers are killed; {others[0]} and {others[1]} start again")
        stop(4, only="application")
        cluster.crash(answering)
        cluster.crash(*others, only="application")
        cluster.start(*others)
        await asyncio.sleep(START_SECONDS)
        working = [reading, self._start(cluster, "d", ("get", "x"))]
        await asyncio.sleep(0.5)
        self._note(f"server {answering} starts again, and the clients a and c are back")
        cluster.start(answering)
        if self._test.kills_clients:
            await self._replace_clients(cluster, 4)
        else:
            cluster.resume(4, only="application")
            working.append(writing)
        await self._finish(working)
        await self._calm(cluster, 0.3)

    async def _check_state(self, cluster: Cluster, limit: int) -> None:
        """Measure the state twice, after rounds of all three calls that leave values of the same length."""
        one_round = ("append", "x", "+"), ("get", "x"), ("put", "x", "v"), ("put", "y", "w")
        sizes = []
        for server in SERVERS[:2]:  # one that restarted again so soon would have to wait, and keep its old log
            for _ in range(GROWTH_ROUNDS):
                await self._finish([self._start(cluster, name, *one_round) for name in self._clients])
            sizes.append(await self._state_bytes(cluster, server))
            logged = f"after {len([*self._history])} calls on {len(KEYS)} keys, a server has logged {sizes[-1]:,} bytes"
            advice = "The log has what checkpoint() returns, or every update if your class has no such method."
            if sizes[-1] > limit:
                raise _Broken(f"{logged}; the limit is {limit:,}", advice)
            if sizes[-1] > sizes[0] + GROWTH_BYTES_MAX:
                raise _Broken(f"the state grows with the calls: {logged}, and had {sizes[0]:,} halfway", advice)

    async def _state_bytes(self, cluster: Cluster, server: int) -> int:
        """Return the size of the service's state, as measured from one server's log.

        The server is restarted first, because a server that joins replaces its log by a checkpoint of the state.
        """
        self._note(f"server {server} is restarted")
        cluster.crash(server, only="application")
        cluster.start(server)
        await self._calm(cluster)
        if not (logs := [*cluster.directory(server).glob("*.log.sqlite")]):
            raise _Broken(f"server {server} has no log of tools.Recovery, so its state cannot be measured")
        cluster.crash(server, only="application")
        await asyncio.sleep(0.1)  # until it has released the file
        size = sum(map(_logged_bytes, logs))
        cluster.start(server)
        return size

    def _burst(
        self, cluster: Cluster, label: str, calls: int, actions: Sequence[str] = ("get", "put", "append", "append")
    ) -> list[asyncio.Task[None]]:
        """Start some calls at each client. They do not depend on earlier faults, so those can be left out."""

        chance = Random(f"{self._seed} {label}")
        return [
            self._start(cluster, name, *((chance.choice(actions), chance.choice(KEYS)) for _ in range(calls)))
            for name in self._clients
        ]

    def _start(self, cluster: Cluster, name: str, *calls: tuple[str, ...]) -> asyncio.Task[None]:
        """Have a client make these calls in turn, each an action, a key and perhaps a text; by default a new one."""

        async def work() -> None:
            for call in calls:
                await self._call(name, *call)
                self._note_progress()

        return cluster.run_at(self._clients[name][0], work())

    async def _read_all(self, name: str) -> None:
        for key in (*KEYS, *self._unread) if name == "a" else KEYS:
            while not await self._call(name, "get", key):
                await asyncio.sleep(0.5)
            self._note_progress()

    def _note_progress(self) -> None:
        self._progress[asyncio.current_task()] = asyncio.get_running_loop().time()

    async def _call(self, name: str, action: str, key: str, text: str | None = None) -> bool:
        """Make a call, and return whether it was answered."""
        self._copies[name].enter()
        self._texts += 1
        arguments = () if action == "get" else (f"{name}{self._texts};" if text is None else text,)
        operation = self._history.invoke(name, action, *arguments, key=key)
        try:
            result = await getattr(self._clients[name][1], action)(key, *arguments)
        except (CallFailed, Excluded) as error:
            if self._test.may_give_up:
                return False
            raise _Broken(
                f"client {name}'s {action}() raises {type(error).__name__}, but in this stage each call must succeed",
                *described(error, self._store)[1],
            ) from None
        if action != "put" and not isinstance(result, str):
            raise _Broken(f"client {name}'s {action}({key!r}) returns {result!r:.60}, which is not a string")
        operation.ok(None if action == "put" else result)
        return True

    async def _finish(self, tasks: list[asyncio.Task[None]]) -> None:
        """Wait for these client tasks, and fail the run if one of their calls takes more than `PATIENCE_SECONDS`.

        For a call that has already begun, that time counts from now.
        """
        now = asyncio.get_running_loop().time
        began, pending = now(), set(tasks)
        while pending:
            oldest_call = min(self._progress.get(task, began) for task in pending)
            left = max(began, oldest_call) + PATIENCE_SECONDS - now()
            if left <= 0:
                break
            done, pending = await asyncio.wait(pending, timeout=left, return_when=asyncio.FIRST_EXCEPTION)
            if errors := [error for task in tasks if task in done and (error := task.exception())]:
                raise errors[0]
        if pending:
            latest = {operation.process: operation for operation in self._history}
            waiting = [f"  {each}" for each in latest.values() if each.outcome == "unknown"]
            advice = "Look for a call that is not tried again, or a pause between tries that has grown too long."
            raise _Broken(f"clients get no answer for {PATIENCE_SECONDS} s, although all nodes run", *waiting, advice)

    def _check_history(self) -> None:
        with evidence_optional():  # calls without an answer are reported by themselves
            verdict = check_linearizable(self._history, STORE_MODEL)
        if verdict.status == "violated":
            marked = verdict.operations
            first, last = min(each.start for each in marked), max(each.start for each in marked)
            around = [each for each in self._history if each.key == marked[0].key and first <= each.start <= last]
            shown = around if len(around) <= CALLS_SHOWN_MAX else marked
            raise _Broken(
                "the answers are not linearizable: no order of the calls explains the one that is marked",
                *(f"{'*' if each is verdict.unexplained else ' '} {each}" for each in shown),
            )
        if not verdict:
            raise _Broken(f"the history cannot be checked: {verdict.reason}")

    def _note(self, sentence: str) -> None:
        self._timeline.append(f"{asyncio.get_running_loop().time():>8.3f} s  {sentence}")


def _with_failure(trace: bytes, failure: Failure) -> bytes:
    """Return a trace whose header says why its run fails. The events do not show it, since they have no answers."""
    if not trace:
        return trace
    first, _, events = trace.partition(b"\n")
    header = json.loads(first)
    header.setdefault("configuration", {}).setdefault(FAILURE, msgspec.to_builtins(failure))
    return encoded(header) + events


async def _answering_server(node: Node) -> int:
    """Return the server that answers the plain reads of the clients at a node."""
    order = coordinator_order(await node.lookup(SERVICE), await node.ready(), node.machine_of)
    return next((number for number in SERVERS if order and address_of(number) == node.address_of(order[0])), 1)


def _logged_bytes(path: Path) -> int:
    with contextlib.closing(LogFile(path)) as log:
        content = log.read()
    chunks = [chunk for item in (content.checkpoint or {}).values() for chunk in item]
    return sum(map(len, chunks)) + sum(len(change) for _, change in content.changes)
