"""The membership of a service: its event loop, and the hooks through which tools extend it.

One task reads the events of the group. It notifies the tools of each view, dispatches each request to its entry, and
gives a joiner the states of all tools. The services of one process are dispatched in the order of their events.

A service belongs to the process as which it joined. Once that process is excluded, each call of the service and of its
tools raises ``Excluded``, although the node starts another process. The exceptions are a service that joins again
(``rejoining``), and the calls in a session's block (``session_calls``).

Spec: GroupService, StateTransfer.
Paper: Birman and Joseph 1987, sections 3.2, 3.8 and 4.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator, Callable, Hashable, Iterator
from contextlib import AbstractAsyncContextManager
from typing import TYPE_CHECKING, Any, Final, TypeVar

from msgspec import Raw

from vsync.messages import Primitive
from vsync.node import Excluded, Group, Message, Refused, Unreadable, View
from vsync.node.client.process import Process
from vsync.node.client.state import Transferable, run_synchronously
from vsync.node.host.log import Log
from vsync.node.host.waiters import Waiters
from vsync.node.values.events import Event
from vsync.node.values.settings import unread_ticks_max
from vsync.node.values.sick_members import Hang
from vsync.tools.members.departure import STAYS, Departure, is_lock_loss
from vsync.tools.members.divergence import Doubts
from vsync.tools.members.prefetch import Prefetch
from vsync.tools.members.read_gate import ReadGate, Standstills
from vsync.tools.members.replica import Replica
from vsync.tools.members.reply_batch import ReplyBatch
from vsync.tools.members.rollout import RECOVERY, Rollout
from vsync.tools.members.states import ServiceState, TransientState
from vsync.tools.rpc.access import check_is_member
from vsync.tools.rpc.background import Work, in_background
from vsync.tools.rpc.caller import Caller
from vsync.tools.rpc.enclosing import inside
from vsync.tools.rpc.entries import Entries, Entry, Handler, body_of
from vsync.tools.rpc.envelopes import ENTRIES, LISTS, LOGGED, OWN, Answer, Ask, Envelope
from vsync.tools.rpc.group_watches import GroupWatch
from vsync.tools.rpc.request import Request
from vsync.types import Address

if TYPE_CHECKING:
    from vsync.tools.members.service import Service

P = TypeVar("P")

ENDING: Final = "ending"
"""The topic of those who wait until the service stops or closes. No event wakes it, so an update need not ask them."""


class Member:
    """What a ``Service`` is to its tools. ``group``, ``caller`` and ``watch`` exist once it has joined."""

    group: Group
    caller: Caller
    watch: GroupWatch

    def __init__(self, service: Service) -> None:
        self.service = service
        self.name = service.name
        self.members: tuple[Address, ...] = ()
        self.is_open = False
        self.rejoins = False  # whether it is in a block that continues after an exclusion
        self.is_away = False  # whether it rejoins, and has yet to be admitted again
        self.applied = 0  # counts the events that may have changed a replica: all but barriers
        self.log = Log(service.node.address)
        self.waiters = Waiters()
        self.doubts = Doubts(self)
        self.entries = Entries(self.log, self.doubts.updated, self._tell_cohorts)
        self.replies = ReplyBatch(self)

        # Hooks that tools add to, or replace.
        self.expendable: set[str] = set()  # the states that mean nothing once all members have left
        self.transient: dict[str, TransientState] = {}  # further states, which a joiner gets unless they are empty
        self.optional: set[str] = set()  # those of them that a joiner of an older release may ignore
        self.logged: dict[str, Replica] = {}  # by the name of a state that is no item: the replica that logs it
        self.has_log = False
        self.reply_when_logged: Callable[[Request], None] = Request.skip
        self.delay_client: Callable[[Request], bool] = lambda request: False  # True: it sends the entries later
        self.on_renewals: list[Callable[[Address], None]] = []  # each gets a process that continues a session
        self.predecessor: Address | None = None  # the member that it replaces, if it migrates
        self.shared: dict[type, Any] = {}  # what several tools use together
        self.background: list[Work] = []  # runs as long as it is a member
        self.warm_ups: list[Work] = []  # a successor waits for these before it takes its rank
        self.on_create: list[Work] = []  # runs before the first event, if no member gave it a state
        self.on_copies: list[Callable[[Answer, Address], object]] = []
        self.on_hangs: list[Callable[[Hang, Address], object]] = []  # a daemon reports that a member hangs
        self.runs: dict[str, Callable[[Message[Any], Iterator[Any]], Any]] = {}  # serve many requests to an entry
        self.before_leaving: list[Work] = []  # runs when its block has ended, while it still serves
        self.on_close: list[Callable[[], object]] = []  # runs when it is no longer a member
        self.on_rejoin: list[Callable[[], object]] = []  # drops what a tool knows of the last membership
        self.on_views: list[Callable[[View], object]] = []
        self.on_era: list[Callable[[int], object]] = []
        self.ranked: Callable[[tuple[Address, ...]], tuple[Address, ...]] = tuple
        self.enter: Callable[[], AbstractAsyncContextManager[object]] = self.serving
        self.get_admitted: Callable[[bool], AbstractAsyncContextManager[Group]] = self.join

        self._last_own_request = 0  # the number of its last request that it has served itself
        self._viewed: tuple[Address, ...] = ()  # the members of the last view; unlike ``members``, all of them
        self._exclusion = ""  # why it is no longer a member, although its process runs
        self._departure = Departure(self)
        handlers: dict[str, Handler] = {
            ENTRIES: self._asked_for_entries,
            LISTS: lambda request: None,
            STAYS: self._departure.asked,
        }
        for name, handler in handlers.items():
            self.add_entry(name, Entry(handler=handler, body=body_of(handler)), None)
        self.doubts.add_entries()
        self.gate = ReadGate(self)
        self.standstills = Standstills(self)
        self.rollout = Rollout(self)
        self.prefetch = Prefetch(self)

    @property
    def has_joined(self) -> bool:
        """Whether it is a member, or has been one."""
        return hasattr(self, "group")

    @property
    def is_excluded(self) -> bool:
        """Whether it has joined, and has been excluded since."""
        return bool(self._exclusion or (hasattr(self, "caller") and self.process.ended))

    @property
    def process(self) -> Process:
        """The process as which it joined."""
        return self.caller.process

    @property
    def is_logged(self) -> bool:
        """Whether its replies wait for a log."""
        return self.has_log and RECOVERY not in self.rollout.pending

    @property
    def replicas(self) -> dict[str, Replica]:
        """The replicas that a log or a backup has, by name: those of its items, and those that are ``logged``."""
        states = self.service.states | self.logged
        return {each.name: each for each in states.values() if isinstance(each, Replica)}

    @property
    def replicas_in_use(self) -> dict[str, Replica]:
        """Those of which a checkpoint is taken. An older release would warn of an optional one, even if it is empty."""
        unused = {name for name in self.optional if not self.transient[name]}
        return {name: each for name, each in self.replicas.items() if name not in unused}

    def share(self, kind: type[P]) -> P:
        """Return the one part of this kind; the first call makes it."""
        if kind not in self.shared:
            self.shared[kind] = kind(self)  # type: ignore[call-arg]
        part: P = self.shared[kind]
        return part

    # -- Entries --------------------------------------------------------------------------------

    def add_entry(self, name: str, entry: Entry, requires: Primitive | None) -> None:
        """Add an entry. Raises ``Refused`` if the name is taken, or the service has joined."""
        if self.is_open:
            raise Refused(f"{name!r} is added too late: add all entries and tools before {self.name!r} joins")
        self.entries.add(name, entry, requires)

    def add_member_entry(self, name: str, routine: Handler, kind: Primitive = "abcast") -> Callable[[object], int]:
        """Add an entry that only members may call. Return a function that sends it a body, and returns the number."""

        def from_a_member(request: Request) -> Any:
            check_is_member(request.sender, self.group.view.members)
            return routine(request)

        def post(body: object) -> int:
            self.check_open()
            if OWN + name in self.rollout.withheld:
                raise Refused(f"not all members of {self.name!r} have this tool yet: finish the upgrade first")
            return self.caller.post(self.watch, OWN + name, body, kind)

        self.add_entry(OWN + name, Entry(handler=from_a_member, body=body_of(routine)), kind)
        return post

    def _asked_for_entries(self, request: Request) -> object:
        """With a body, this is a barrier. A client may have learnt the entries before the service got a log."""
        if not request.body:
            return None if self.delay_client(request) else self.entries.required
        if self.is_logged:
            self.reply_when_logged(request)
        return None

    def _tell_cohorts(self, request: Request) -> None:
        """Copy the refusal of an unknown entry to the members: those that have it may expect this one to act."""
        request._copies = () if request.entry.startswith(OWN) else (self.group.address,)

    # -- Waiting --------------------------------------------------------------------------------

    async def until(self, condition: Callable[[], object], *, topic: Hashable = None, queue: Hashable = None) -> None:
        """Wait until a condition holds after an event; then ``check_open``. See ``Waiters`` for topics and queues."""
        await self.waiters.until(lambda: not self.is_open or self._exclusion or condition(), topic=topic, queue=queue)
        self.check_open()

    async def until_even_if_away(self, condition: Callable[[], object], *, topic: Hashable = None) -> None:
        """Like ``until``; but if this member rejoins, go on waiting in its next membership."""
        while True:
            try:
                return await self.until(condition, topic=topic)
            except Excluded:
                if not self.rejoins:
                    raise
            await self.waiters.until(lambda: not self.rejoins or (self.is_open and not self.is_excluded))

    async def drained(self) -> None:
        """Wait until this member has served its own requests, and all that its process has received."""
        own, received, group = self.watch.last_request, self.group._event_count, self.group
        await self.until(
            lambda: self._last_own_request >= own and group._event_count - group.behind >= received, queue="drained"
        )

    async def caught_up(self) -> None:
        """Wait for a lease, for the events so far, and until the replicas are known not to have diverged."""
        self.check_open()
        await self.process.confirm()
        await self.drained()
        await self.doubts.settled()

    # -- Membership -----------------------------------------------------------------------------

    def exclude(self, reason: str) -> None:
        """End the block of this service with ``Excluded``; the process continues."""
        self._exclusion = reason
        self.waiters.wake_all()

    def serves(self, caller: Caller) -> bool:
        """Whether this is a member as the process of a caller, so that its calls can use the replicas."""
        return self.is_open and self.caller is caller and not self.is_excluded and not self.is_away

    def check_not_excluded(self) -> None:
        """Raise ``Excluded`` if this service has joined, and has been excluded since."""
        if self.is_excluded:
            raise Excluded(self._exclusion or self.process.ended)

    def check_open(self) -> None:
        """Raise ``Excluded`` or ``Refused``, unless this is a member."""
        self.check_not_excluded()
        if not self.is_open and self.is_away:
            raise Excluded(f"this member of {self.name!r} was excluded, and has yet to join again")
        if not self.is_open:
            raise Refused(f"this service is not a member of {self.name!r}: make this call inside `async with service`")

    @contextlib.asynccontextmanager
    async def join(self, create: bool) -> AsyncIterator[Group]:
        """Join the group, with the states of the tools."""
        node, credentials = self.service.node, self.service.credentials
        await self.prefetch.run()
        async with node.join(self.name, state=self, messages=Envelope, credentials=credentials, create=create) as group:
            yield group

    @contextlib.asynccontextmanager
    async def serving(self, *, create: bool = True) -> AsyncIterator[None]:
        """Join, and serve requests for the duration of the block."""
        self.doubts.reset()
        async with self.get_admitted(create) as self.group:
            self.caller = Caller.of(self.group._process)
            self.watch = await self.caller.watches.of(self.name)
            self.watch.entries |= self.entries.required
            self._last_own_request, self.members, self.is_open = self.watch.last_request, (), True
            self._exclusion, self._viewed = "", ()
            self.gate.replicas_replaced()
            try:
                for initialise in self.on_create if self.group.brought_state else ():
                    await initialise()
                self._dispatch(await anext(self.group))
                works = self._read, lambda: self.until(lambda: False, topic=ENDING), *self.background
                async with in_background(*map(_outside_sessions, works)), self.keeping_the_last_state():
                    yield
            finally:
                self.replies.flush()
                self.is_open = False
                self.process.end_turns(self.name)
                self.doubts.close()
                for notify in self.on_close:
                    notify()
                self.waiters.wake_all()
                await self.entries.cancel()
                self._count_stalled_checkpoint()

    async def prepare_to_leave(self) -> None:
        """Let the tools send their last requests, while the log is still being written."""
        for finish in self.before_leaving:
            if self.is_open and not self.is_excluded:
                await finish()

    def _count_stalled_checkpoint(self) -> None:
        """Raise ``Refused`` if a joiner keeps being excluded for its checkpoint. Each attempt holds up the service."""
        stalls, membership = self.service.node._stalled_checkpoints, self.group._membership
        seconds = membership.work_stall_seconds
        has_stalled = seconds >= unread_ticks_max(self.process.settings) - 1  # the first tick may come at once
        # Only the checkpoint of the join counts. A member that got past it has served, and may well do so again.
        was_joining = membership.works_begun == 1 and not self.group.brought_state
        if has_stalled and self.process.ended and was_joining:
            stalls.note(self.name, seconds)
        else:
            del stalls[self.name]

    @contextlib.asynccontextmanager
    async def keeping_the_last_state(self) -> AsyncIterator[None]:
        """If the block ends with ``LockLost``, stay until the state would survive this member; see ``departure``."""
        try:
            yield
        except Exception as error:
            has_state = not self.is_logged and self.service.states.keys() - self.expendable
            if is_lock_loss(error) and has_state and not self.is_away:
                await self._departure.wait_for_another_holder()
            raise

    def update_ranks(self) -> None:
        """Compute ``members`` from the view of the group, and notify the tools."""
        self.members = self.ranked(self.group.view.members)
        for notify in self.on_views:
            notify(View(self.members, self.service.rank, self.group.view.number))

    # -- The state of the group -----------------------------------------------------------------

    @property
    def transferable(self) -> Transferable:
        """The states of all tools, as a joiner gets them. A subclass of ``Service`` may have its own ``save``."""
        state = Transferable(self.service, self.name) if self.service._has_own_save else ServiceState(self)
        state.takes_turns = True
        return state

    def save(self) -> bytes:
        """Return the states of all tools as bytes."""
        return run_synchronously(ServiceState(self).save_whole())

    def load(self, data: bytes) -> None:
        """Load the states of all tools from the result of ``save``."""
        run_synchronously(ServiceState(self).load_whole(data))

    def begin_era(self, era: int) -> None:
        """Tell the tools that a part of the history may be lost, so that nothing they hand out repeats.

        Call it before the group is created, or at all members at the same point of the delivery order. It is not
        logged as a change, so a checkpoint has to follow before anything is acknowledged.
        """
        for name, state in (self.service.states | self.logged).items():
            if isinstance(state, Replica) and name not in self.rollout.pending:  # later joiners make those afresh
                state.begin_era(era)
        for notify in self.on_era:
            notify(era)
        self.gate.replicas_replaced()
        self.waiters.wake_all()

    # -- Events ---------------------------------------------------------------------------------

    async def _read(self) -> None:
        async for event in self.group:
            self._dispatch(event)
            if self.standstills.is_due:
                await self.standstills.stand_still()
            if self.entries.has_new_task:
                self.entries.has_new_task = False
                self.process.outbox.expects_more = self.group.behind > 0  # so that replies are batched
                await asyncio.sleep(0)

    def _dispatch(self, event: Event) -> None:
        if type(event) is not Message or type(ask := event.body) is not Ask or ask.entry not in (LOGGED, ENTRIES):
            self.applied += 1
        if type(event) is Message and type(ask := event.body) is Ask and self._may_run(ask):
            event = self.runs[ask.entry](event, self.group._membership.at_hand())
        if type(event) is Message and type(ask := event.body) is Ask:  # faster than a pattern, and most events are such
            self.entries.dispatch(self._request(ask, event.sender))
        else:
            self._dispatch_other(event)
        self.waiters.wake()

    def _may_run(self, ask: Ask) -> bool:
        is_plain = ask.takes_batches and ask.entry in self.runs and not self.entries.filters
        return is_plain and self.entries.required.get(ask.entry) == ask.kind and self.group.me in self.members

    def _request(self, ask: Ask, sender: Address) -> Request:
        if sender == self.group.me and ask.number > self._last_own_request:
            self._last_own_request = ask.number
        if ask.entry == LOGGED and ask.kind != "cbcast":
            self.standstills.marker_delivered(ask.number, sender)
        return self.request_of(ask, sender, self.members)

    def request_of(self, ask: Ask, sender: Address, members: tuple[Address, ...]) -> Request:
        """Return a request to this service that was delivered to these members."""
        request: Request = Request(ask, sender, members, self.caller.process, self.name)
        request._post = self.doubts.post
        return request

    def served(self, asks: list[Ask], sender: Address, results: list[Raw], failure: BaseException | None) -> None:
        """Answer a run of updates. If there is a ``failure``, it is that of the last, which has no result."""
        self.doubts.advance(len(results))
        if not self.replies.add_all(sender, asks[: len(results)], results):
            for ask, result in zip(asks, results, strict=False):
                self.replies.add(self._request(ask, sender), result)
        if sender == self.group.me:
            self._last_own_request = max(self._last_own_request, asks[-1].number)
        if failure:
            last = self._request(asks[-1], sender)
            last._is_update, last._post = True, self.replies.post
            self.entries._failed(last, failure)

    def _dispatch_other(self, event: Event) -> None:
        match event:
            case Message(Answer() as answer, sender) if answer.service in ("", self.name):
                for notify in self.on_copies:
                    notify(answer, sender)
            case Message(Hang() as hang, sender):
                self.applied -= 1  # it changes no replica, so it must not make reads wait for the member that hangs
                for notify_of_hang in self.on_hangs:
                    notify_of_hang(hang, sender)
            case View():
                self._greet_plain_joiner(event)
                self.doubts.view_changed()
                self.update_ranks()
            case Unreadable(reason, sender):
                self.log.warning(
                    "ignored a message that is not a request", group=self.name, sender=sender, reason=reason
                )

    def _greet_plain_joiner(self, view: View) -> None:
        """If a joiner has not asked for the state, as each service does, and a tool depends on it, tell it to leave.

        Otherwise the work that the tool gives to its rank would not be done. A service that has only plain entries
        lets it stay as an observer (``vsync.node.client.plain_members``).
        """
        before, self._viewed = self._viewed, view.members
        has_joiner = bool(before) and view.members[-1] not in before
        membership = self.group._membership
        is_donor = view.rank == 0 and membership.state is not None  # the candidates of an election have no state
        has_tools = self.has_log or self.shared or self.on_copies or len(self.background) > 1  # one is the rollout's
        if has_joiner and is_donor and has_tools and membership.last_saved_view != view.number:
            self.caller.post(self.watch, LISTS, None, "cbcast")


def _outside_sessions(work: Work) -> Work:
    """A service may be entered in a session's block. What it does for others must not end with that session."""

    async def run() -> None:
        with inside(()):
            await work()

    return run
