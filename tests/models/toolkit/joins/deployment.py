"""Simulated nodes with one process each. The last is a client, and each other one may be a member of every service."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import itertools

from attrs import frozen

import vsync
from models.toolkit.history import NEVER
from models.toolkit.reference import Mistake
from vsync import tools
from vsync.testing import SteppedCluster, block

from .history import EVERYWHERE, Call, Departure, History, Membership
from .ledgers import FORMS

UNREAD_SECONDS_MAX = 8
PATIENCE_SECONDS = 3 * UNREAD_SECONDS_MAX
SLOW_UPDATE_SECONDS = 0.004
RETRY_SECONDS = 0.1


@frozen(kw_only=True)
class Design:
    """How the processes of a run are written and configured."""

    forms: dict[str, str]  # by the name of the service
    causal: str  # the services whose updates are CBCASTs, a letter each
    members: int  # how many nodes may run members
    slow: int | None  # the node at which each update takes a while
    rejoin: bool
    daemons: bool
    unread_bytes_max: int


class Deployment:
    """The rules say which memberships are wanted, and the processes join and leave accordingly."""

    def __init__(self, design, jitter):
        self.design = design
        self.history = History(design.forms)
        self.nodes = range(1, design.members + 1)  # those that may run members
        self.client = design.members + 1
        self.wanted = {(node, name): asyncio.Event() for node in self.nodes for name in design.forms}
        self.latest: dict[tuple[int, str], Membership] = {}
        self.observers: dict[str, asyncio.Task] = {}  # by service
        self._values = itertools.count()
        self._tasks: list[asyncio.Task] = []
        self._stepped = SteppedCluster(
            self._main,
            nodes=self.client,
            seed=jitter,
            delay_seconds=(0.0002, 0.005) if jitter else (0.002, 0.002),
            daemons=design.daemons,
            directories="logged" in design.forms.values(),
            unread_bytes_max=design.unread_bytes_max,
            unread_seconds_max=UNREAD_SECONDS_MAX,
        )
        self.history.now = self.do(lambda cluster: asyncio.get_running_loop()).time

    def close(self):
        self._stepped.__exit__(Exception)  # as after an error, so that the nodes' traces are neither checked nor saved

    # -- Time -----------------------------------------------------------------------------------

    def do(self, action):
        """Call a function with the cluster. Raise any error that a process has not expected."""
        try:
            result = self._stepped.step(action)
        except ExceptionGroup as error:
            while isinstance(error, ExceptionGroup):
                error = error.exceptions[0]
            raise error from None
        for task in self._tasks:
            if task.done() and not task.cancelled():
                task.result()
        return result

    def wait(self, seconds):
        self.do(lambda cluster: asyncio.sleep(seconds))

    def wait_until(self, is_so, seconds=PATIENCE_SECONDS):
        """Return whether the condition has come true in time."""
        limit = self.history.now() + seconds
        while not is_so() and self.history.now() < limit:
            self.wait(0.02)
        return is_so()

    # -- Members --------------------------------------------------------------------------------

    def members(self, name):
        """Return the members that serve, oldest first."""
        serving = [each for each in self.latest.values() if each.name == name and each.is_serving]
        return sorted(serving, key=lambda each: each.joined)

    def has_other_member(self, node, name):
        """Whether the state of a service would survive without the member at this node."""
        return any(each.node != node for each in self.members(name))

    def join(self, node, name):
        self.do(lambda cluster: self.wanted[node, name].set())

    def leave(self, member):
        self.history.note(f"{member} is told to leave")
        self.history.departures.append(Departure(time=self.history.now(), node=member.node, name=member.name))
        self.wanted[member.node, member.name].clear()
        self.do(lambda cluster: member.must_leave.set())

    async def _main(self, node):
        if node.number == self.client:
            await asyncio.Event().wait()
        async with asyncio.TaskGroup() as tasks:
            for name in self.design.forms:
                tasks.create_task(self._be_member_when_wanted(node, name))

    async def _be_member_when_wanted(self, node, name):
        while True:
            await self.wanted[node.number, name].wait()
            await node.acknowledge_exclusion()
            member = Membership(began=self.history.now(), node=node.number, name=name)
            member.ledger = self._new_ledger(node, member)
            member.service = member.ledger.client
            self.history.memberships.append(member)
            self.latest[node.number, name] = member
            try:
                async with member.service:
                    member.joined = self.history.now()
                    self._begin(node.number, name, "a read", self._read)  # a joiner must not show a doubtful state
                    await member.must_leave.wait()
            except (vsync.Excluded, vsync.StateLost) as error:
                if member.ended == NEVER:  # else its process has crashed
                    member.error = error
            finally:
                member.ended = min(member.ended, self.history.now())
            if member.error:
                await asyncio.sleep(RETRY_SECONDS)

    def _new_ledger(self, node, member):
        form = self.design.forms[member.name]
        handle, data, service = FORMS[form]
        options = {"in_memory": form != "logged", "rejoin": self.design.rejoin}
        ledger = handle.at_member(
            make_service=functools.partial(service, node, member.name, **options),
            make_data=lambda: data(functools.partial(self._on_update, member)),
            multicast="cbcast" if member.name in self.design.causal else "abcast",
        )
        if form == "logged":
            tools.Recovery(ledger.client, nodes=node.cluster[: self.design.members])
        return ledger

    def _on_update(self, member, value):
        """Take as long as this node does for an update, and raise if the update is meant to."""
        history = self.history
        is_replay = not member.service.is_open
        if member.node == self.design.slow and not is_replay:
            block(SLOW_UPDATE_SECONDS)
        if history.raises_at.get(value) == EVERYWHERE:
            history.refused[member.name].setdefault(value, history.now())
            raise Mistake("no funds")
        if history.raises_at.get(value) == member.node and not is_replay:
            del history.raises_at[value]  # the cause is transient
            history.diverged[member.name][value] = history.now()
            member.has_diverged = True
            history.note(f"the update {value} raises at {member} alone")
            raise MemoryError

    # -- Calls ----------------------------------------------------------------------------------

    def new_value(self, raises_at=None):
        """Return the value for an update that raises at one node, `EVERYWHERE` or nowhere."""
        value = next(self._values)
        if raises_at:
            self.history.raises_at[value] = raises_at
        return value

    def update(self, node, name, value):
        async def update(call, ledger):
            await ledger.update((value, b""))
            self.history.acknowledged[name].add(value)

        return self.do(lambda cluster: self._begin(node, name, f"the update {value}", update))

    def send(self, node, name, values, padding=0):
        async def send(call, ledger):
            for value in values:
                await ledger.send((value, bytes(padding)))

        self.do(lambda cluster: self._begin(node, name, f"the sending of {values[0]} to {values[-1]}", send))

    def read(self, node, name):
        self.do(lambda cluster: self._begin(node, name, "a read", self._read))

    async def _read(self, call, ledger):
        for values in await ledger.read():
            self.history.shown[call.name].append((call, values))

    def _begin(self, node, name, what, work):
        """Begin a call in the process at a node. That calls as a member if it is one, and otherwise as a client."""
        cluster = self._stepped.cluster
        member = self.latest.get((node, name))
        if member and member.is_serving:
            ledger = member.ledger
        else:
            node = node if node in cluster.nodes else self.client  # its process may be starting
            handle, _, _ = FORMS[self.design.forms[name]]
            ledger = handle(tools.Client(cluster.nodes[node], name))
        call = Call(began=self.history.now(), node=node, name=name, what=what)

        async def run():
            try:
                await work(call, ledger)
            except vsync.VsyncError as error:
                call.error = error
            call.ended = min(call.ended, self.history.now())

        self.history.calls.append(call)
        self._tasks.append(cluster.run_at(node, run()))
        return call

    # -- Observers ------------------------------------------------------------------------------

    def toggle_observer(self, name):
        """Let the client join a service's group without a state, or leave it again."""

        async def observe(node):
            with contextlib.suppress(vsync.NoGroup, vsync.StateLost):
                async with node.join(name, create=False) as group:
                    async for _ in group:
                        pass

        def toggle(cluster):
            if name in self.observers and not self.observers[name].done():
                self.history.note(f"the observer of {name} leaves")
                self.observers[name].cancel()
            else:
                self.history.note(f"an observer joins {name}")
                self.observers[name] = cluster.run_at(self.client, observe(cluster.nodes[self.client]))
                self._tasks.append(self.observers[name])

        self.do(toggle)

    # -- Faults ---------------------------------------------------------------------------------

    def stall(self, node, seconds):
        """Pause the application at a node for too short a time to be excluded. The run goes on meanwhile."""

        def pause(cluster):
            cluster.pause(node, only="application" if self.design.daemons else None)
            asyncio.get_running_loop().call_later(seconds, cluster.resume, node)

        self.history.note(f"node {node} stalls for {seconds} s")
        self.do(pause)

    def crash(self, node, *, only_application):
        """Kill a node or its application, and start it again."""
        self._note_failure(node, "crashes")
        for each in (*self.history.memberships, *self.history.calls):
            if each.node == node:
                each.ended = min(each.ended, self.history.now())
        only = "application" if only_application and self.design.daemons else None
        self.do(lambda cluster: cluster.crash(node, only=only))
        self.do(lambda cluster: cluster.start(node))
        if not only:
            self._wait_for_one_view()

    def isolate(self, node, seconds):
        """Partition a node from all others, and heal that after a while."""
        self._note_failure(node, "is partitioned")
        self.history.isolations.append((self.history.now(), node))
        self.do(lambda cluster: cluster.cut(node))
        self.wait(seconds)
        self.do(lambda cluster: cluster.heal())
        self._wait_for_one_view()

    def _note_failure(self, node, how):
        self.history.note(f"node {node} {how}")
        for each in self.latest.values():
            if each.node == node and each.ended == NEVER:
                self.history.departures.append(Departure(time=self.history.now(), node=node, name=each.name))

    def _wait_for_one_view(self):
        """The failure of a second node could otherwise cost the majority."""

        def is_one_view():
            statuses = [site.status() for site in self._stepped.cluster.sites.values()]
            sites = {each["site"] for each in statuses}
            is_complete = len(sites) == self.client
            return is_complete and all(each["has_majority"] and each["sites"].keys() == sites for each in statuses)

        self.wait(0.15)  # a suspicion may be on its way
        assert self.wait_until(is_one_view), "the nodes do not come back"
