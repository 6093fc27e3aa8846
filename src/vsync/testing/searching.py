"""Searches for a run in which an ``async`` application fails, and makes that run small.

The members of a group are compared by the ``state`` that they have given to ``join``: at each view, and at the end.

Spec: VSProperties (StateAtJoin). Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import logging
import warnings
from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from pathlib import Path
from random import Random
from typing import Any, Final, NamedTuple

from vsync.errors import InputError
from vsync.node.client.group import Group
from vsync.node.client.state import at_once, transferable
from vsync.node.events import Event, Message, State, View
from vsync.node.node import Node
from vsync.node.running import Main
from vsync.testing.cluster import Cluster, Simulated, simulate
from vsync.testing.failures import asserted, cause_of, kinds, report, smallest, with_failure
from vsync.testing.states import States, Trail, brief, compare
from vsync.traces.format import Header, open_trace
from vsync.traces.writer import TraceWriter

KINDS: Final = {"crashes": "starts again", "loses its power": "starts again", "is cut off": "is reached again"}
SECONDS_FOR_A_FAULT: Final = 60


class Blow(NamedTuple):
    """So long after all nodes are in one view, something befalls one of them, and lasts so long."""

    after: float
    node: int
    kind: str
    lasts: float

    def __str__(self) -> str:
        return f"after {self.after:g} s, node {self.node} {self.kind}; {self.lasts:g} s later it {KINDS[self.kind]}"


def search(
    main: Main[Any],
    *,
    runs: int = 20,
    nodes: int = 3,
    seed: int = 0,
    faults: int = 3,
    seconds: float = 2,
    at_end: Callable[[Simulated], object] | None = None,
    **settings: Any,
) -> None:
    """Run an application so many times, as ``simulate`` does, each time with up to so many ``faults``.

    A run goes on for some virtual ``seconds`` after the last fault; ``at_end`` may then assert something.
    Errors: those of the first run that fails, with as few faults as it takes: ``ReplicasDiffer``, or whatever the
    application raises.
    """
    __tracebackhide__ = True
    for name in settings.keys() & {"run", "node", "fault", "second"}:
        raise InputError(f"expected an argument of search, or a setting; {name} came: did you mean {name}s?")
    has_compared = False
    for number in range(seed, seed + runs):
        chance = Random(f"faults {number}")
        blows = [_drawn(chance, nodes) for _ in range(chance.randint(min(1, faults), faults) if nodes > 2 else 0)]
        trial = _Trial(main, seconds, at_end, {"nodes": nodes, "seed": number, **settings})
        if error := trial.error_with(blows):
            raise trial.told(blows, error)
        has_compared |= trial.has_compared
    if not has_compared and at_end is None:
        remedy = "give join a state= and read the group's events, or give search an at_end="
        warnings.warn(f"search has compared no states: {remedy}", stacklevel=2)


def _drawn(chance: Random, nodes: int) -> Blow:
    after, lasts = (round(chance.choice(most) * chance.random(), 3) for most in ((0.05, 0.3, 1), (0.1, 2, 4)))
    return Blow(after, chance.randint(1, nodes), chance.choice([*KINDS]), lasts)


class _Trial:
    def __init__(
        self, main: Main[Any], seconds: float, at_end: Callable[[Simulated], object] | None, settings: dict[str, Any]
    ) -> None:
        self.main, self.seconds, self.at_end, self.settings = main, seconds, at_end, settings
        self.traces: list[bytes] = []
        self.has_compared = False

    def error_with(self, blows: Sequence[Blow]) -> BaseException | None:
        """Make the run with these faults."""
        watch, self.traces = _Watch(), []

        async def watched(node: Node) -> Any:
            watch.over(node)
            if not inspect.isawaitable(running := self.main(node)):
                raise InputError(f"expected an async function; it has returned {brief(running)}: write async def")
            return await running

        async def strike(cluster: Cluster) -> None:
            for blow in blows:
                await cluster.ready()
                await asyncio.sleep(blow.after)
                if blow.kind == "is cut off":
                    cluster.cut(blow.node)
                else:
                    cluster.crash(blow.node, power=blow.kind == "crashes")
                await asyncio.sleep(blow.lasts)
                cluster.heal()
                cluster.start(blow.node)
            await cluster.ready()
            await asyncio.sleep(self.seconds)
            watch.at_rest()
            self.has_compared = watch.has_compared
            cluster.crash(*cluster.numbers)

        try:
            with _unlogged():
                most = self.seconds + SECONDS_FOR_A_FAULT * (1 + len(blows))
                result = simulate(watched, faults=strike, seconds=most, on_trace=self.traces.append, **self.settings)
            if self.at_end:
                asserted("at_end", self.at_end(result))
        except kinds() as error:
            return watch.error or error
        return watch.error

    def told(self, blows: Sequence[Blow], error: BaseException) -> BaseException:
        """The same error with fewer faults, and with its story."""

        def fails(some: Sequence[Blow]) -> bool:
            return (other := self.error_with(some)) is not None and cause_of(other) == cause_of(error)

        def write(path: Path) -> None:
            path.write_bytes(self.traces[-1] if self.traces else b"")
            header, lines = Header(), []
            if self.traces:
                with open_trace(path) as reader:
                    header, lines = reader.header, [fields for _, fields in reader.objects()]
            with TraceWriter(path, with_failure(header, error, story)) as writer:
                for fields in lines:
                    writer.write(fields)

        blows = smallest(blows, fails, lambda blow: [blow._replace(kind="crashes")])
        error = self.error_with(blows) or error
        story = [f"{self.settings['nodes']} nodes start (seed={self.settings['seed']})", *map(str, blows)]
        report(error, story, self.main, write)
        return error


@contextlib.contextmanager
def _unlogged() -> Iterator[None]:
    """The nodes would report each fault of each run."""
    log = logging.getLogger("vsync")
    level = log.level
    log.setLevel(logging.ERROR)
    try:
        yield
    finally:
        log.setLevel(level)


class _Watch:
    """The members with a state, of all nodes. The first difference is kept, so that no application can swallow it."""

    def __init__(self) -> None:
        self.states = States()
        self.members: dict[_Watched, None] = {}
        self.left: list[_Watched] = []  # those that have ended their ``join`` block without an error
        self.has_compared = False
        self.error: Exception | None = None

    def over(self, node: Node) -> None:
        @contextlib.asynccontextmanager
        async def join(name: str, *, state: State | None = None, **options: Any) -> AsyncIterator[Group]:
            async with Node.join(node, name, state=state, **options) as group:
                if state is None:
                    yield group
                    return
                self.members[member := _Watched(group, state, self)] = None
                try:
                    yield member
                    member.note()
                    self.left.append(member)
                finally:
                    del self.members[member]

        node.join = join  # type: ignore[method-assign]

    def at_rest(self) -> None:
        """Compare the members that have read the same events in their last view, in whichever order."""
        first: dict[object, Trail] = {}
        for member in (*self.members, *self.left):
            if not member.busy_with and member.has_read:
                point = member.address, member.view.number, member.read_in_view, member in self.members
                compare(first.setdefault(point, member.trail), member.trail)


class _Watched(Group):
    """A member whose state is noted whenever it asks for the next event, as a joiner would get it."""

    def __init__(self, group: Group, state: State, watch: _Watch) -> None:
        vars(self).update(vars(group))
        self._state, self._watch = transferable(state, group.name), watch
        self.trail = Trail(str(self.me), [])
        self.busy_with = "joins"
        self.has_read = False
        self.read_in_view = 0  # a sum of hashes, which stands for the events
        self._is_anew = self._membership.is_anew

    def __aiter__(self) -> _Watched:
        return self

    def note(self) -> None:
        """Note the state after the last event."""
        if self.busy_with:
            self.trail.add(self.busy_with, at_once(self._state.save_whole()))
            self.busy_with = ""

    async def __anext__(self) -> Event:
        self.note()
        event = await super().__anext__()
        self.has_read = self._watch.has_compared = True
        if isinstance(event, View):
            try:
                if not self._is_anew:
                    self._watch.states.at_view(self.address, event.number, self.trail)
            except AssertionError as error:
                self._watch.error = self._watch.error or error
            self.trail, self.read_in_view, self.busy_with = Trail(str(self.me), []), 0, f"reads view {event.number}"
            self._is_anew &= event.rank > 0
        else:
            self.busy_with = (
                f"reads {brief(event.body)} of {event.sender}" if isinstance(event, Message) else brief(event)
            )
            self.read_in_view += hash(self.busy_with)
        return event
