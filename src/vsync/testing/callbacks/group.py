"""A simulated group that runs an application, controlled step by step.

The group starts with one member at each site. Nothing happens by itself: the test decides which member multicasts,
which packets arrive, and which site crashes. ``settle`` lets everything arrive until nothing changes any more.

Every event is checked at once, and a violation raises ``GuaranteeViolated``. When members install a view, their
states are compared before anything is delivered in it. If they differ, ``ReplicasDiffer`` is raised. They are equal if
the application is deterministic and uses ordered multicasts for messages that do not commute.

The environment's moves are those of ``vsync.sim.environment.moves``.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

import contextlib
import warnings
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, Generic, TypeVar, cast

from vsync.check.checker import GuaranteeViolated
from vsync.check.live import LiveChecker
from vsync.errors import InputError
from vsync.protocols.state_transfer import Limits
from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.world import Line, World
from vsync.testing.callbacks.application import Application, Call
from vsync.testing.callbacks.replicas import BLOCK_BYTES, Raised, Replica, Replicas
from vsync.testing.divergence.comparing import compare
from vsync.testing.divergence.trails import Trail
from vsync.testing.failures import with_failure
from vsync.testing.states import ReplicasDiffer as ReplicasDiffer
from vsync.traces.format import PROMISED, Header
from vsync.traces.writer import TraceWriter
from vsync.types import Address, Kind, View

NAME = "group"
#: Small limits, so that larger states go through a separate channel.
LIMITS = Limits(window=2, bulk_bytes_min=3 * BLOCK_BYTES)
ROUNDS_MAX = 500
"""How many rounds the group may take to settle, besides those for its multicasts and states."""
ROUNDS_PER_MESSAGE = 10
"""How many more it gets for each multicast, and each block of a state: a channel carries one packet in a round."""
ANSWERS_MAX = 5000
"""How many multicasts the applications may make while the group settles."""
CALLS_MAX = 2000
"""How many multicasts in a row the applications may make in response to one move."""
ENDLESS = "do members answer each other without end?"

if TYPE_CHECKING:
    import typing_extensions

    A = typing_extensions.TypeVar("A", bound=Application, default=Any)
else:
    A = TypeVar("A")


class SimulatedGroup(Generic[A]):
    """A group of processes that run a callback application on simulated sites.

    Every method that makes a move can raise ``ReplicasDiffer``, ``GuaranteeViolated``, or an error of the application.

    Args:
        application: Its class, or a function that makes the application of a process.
        sites: The number of sites at the start, with one member each.
        on_made: Called with the group before it is bootstrapped, so that the caller can ``write`` the run even if
            that fails.
    """

    def __init__(
        self,
        application: Callable[[Address], A],
        *,
        sites: int = 3,
        on_made: Callable[[SimulatedGroup[A]], object] = lambda group: None,
    ) -> None:
        header = Header(source="vsync.testing", configuration={"sites": sites}, promises=PROMISED)
        self.lines: list[Line] = []
        self.header = header
        self.failure: BaseException | None = None  # what has ended the run
        self.steps: list[str] = []  # the steps that ``faults.take`` has made, in words
        self._checker = LiveChecker(header, name="the simulated group")
        self._replicas = Replicas(application)
        self.world = World(recording=False, on_line=self._observe, limits=LIMITS, applications=self._replicas)
        self._asked = 0  # multicasts of the test
        self._answers = 0  # and those of the applications
        self._incarnations: Counter[int] = Counter()
        self._numbers: Counter[Address] = Counter()
        self._contacts: dict[Address, tuple[Address, ...]] = {}
        initial = tuple(self._next_site(number) for number in range(1, sites + 1))
        on_made(self)
        self._make(moves.Bootstrap(sites=initial))
        for site in initial:
            self.join(site)
        self.settle()

    # -- Queries --------------------------------------------------------------------------------

    @property
    def address(self) -> Address | None:
        """The address of the group, or None if it has no members."""
        return next(iter(self.world.groups()), None)

    def members(self) -> list[Address]:
        """The members of the group, sorted by address."""
        return [process for process, _ in self.world.memberships()]

    def replicas(self) -> dict[Address, A]:
        """The applications of the members, by process."""
        states = {process: state for process, state in self._states()}
        return {p: cast(A, state.application) for p, state in states.items() if isinstance(state, Replica)}

    def view_of(self, process: Address) -> View:
        """The present view of a member.

        Raises:
            InputError: The process is not a member.
        """
        for (member, _), view in self.world.member_views.items():
            if member == process:
                return view
        raise InputError(f"{process!r} is not a member of the group: choose from members()")

    def sites(self) -> list[Address]:
        """The running sites that are in a view."""
        return self.world.operational()

    def channels(self) -> list[tuple[Address, Address]]:
        """The channels with packets in flight, as pairs of source and destination."""
        return self.world.network.arriving()

    def majority_left(self) -> bool:
        """Whether more than half of the sites in the latest view run. If not, the group waits."""
        views = [state.views.view for state in self.world.sites.values() if state.views.view is not None]
        latest = set(max(views, key=lambda view: view.id).sites) if views else set()
        return 2 * len(latest & self.world.sites.keys()) > len(latest)

    def may_crash(self, site: Address) -> bool:
        """Whether this site can crash without the loss of the majority."""
        surviving = self.world.sites.keys() - self.world.crash_after.keys() - {site}
        views = [state.views.view for state in self.world.sites.values() if state.views.view is not None]
        return all(2 * len(surviving & set(view.sites)) > len(view.sites) for view in views)

    # -- Requests of processes --------------------------------------------------------------------

    def call(self, process: Address | str, call: Call) -> None:
        """Let a member multicast to the group. The message arrives later.

        Args:
            process: The member, or its address as text.
            call: The multicast.

        Raises:
            InputError: The process is not a member.
        """
        if not isinstance(call, Call):
            raise InputError(f"{call!r:.40} is not a Call: write Call(payload=..., kind=...)")
        if not (multicast := self._multicast(Address.parse(process) if isinstance(process, str) else process, call)):
            raise InputError(f"{process} is not a member of the group: choose from {self.members()}")
        self._asked += 1
        self._make(multicast)

    def join(self, site: Address) -> Address:
        """Start a new process at a site, and let it join the group with a state transfer.

        Returns:
            The address of the process.

        Raises:
            InputError: The site is not running.
        """
        self._must_run(site)
        self._numbers[site] += 1
        process = site.process(self._numbers[site])
        self._make(moves.StartProcess(process=process))
        if site in self.world.sites:
            self._make(moves.JoinGroup(process=process, name=NAME, with_state=True))
        return process

    def leave(self, process: Address) -> None:
        """Let a member leave the group."""
        _warn_unless(Kind.PROCESS, process)
        for member, group in self.world.memberships():
            if member == process:
                self._make(moves.LeaveGroup(process=process, group=group))

    # -- Packets, timers and faults ---------------------------------------------------------------

    def arrive(self, source: Address, destination: Address, packets: int = 1) -> None:
        """Let the next packets from one site to another arrive, as far as there are any."""
        _warn_unless(Kind.SITE, source, destination)
        for _ in range(packets):
            if self.world.network.waiting(source, destination):
                self._make(moves.Arrive(source=source, destination=destination))

    def arrive_everywhere(self, but: frozenset[tuple[Address, Address]] = frozenset()) -> bool:
        """Let one packet arrive in each channel, except those in ``but``. Returns whether there was any."""
        arriving = [channel for channel in self.channels() if channel not in but]
        for source, destination in arriving:
            self.arrive(source, destination)
        blocks = sorted(self.world.bulk)
        for process, group in blocks:
            if (process, group) in self.world.bulk:
                self._make(moves.ArriveBlock(process=process, group=group))
        return bool(arriving or blocks)

    def fire(self) -> bool:
        """Fire all timers. Returns whether anything was sent or a timer was set."""
        active = [self._make(moves.Fire(owner=owner, timer=timer)) for owner, timer in sorted(self.world.timers)]
        return any(active)

    def crash(self, process: Address) -> None:
        """Crash a process; its site notices."""
        self._make(moves.CrashProcess(process=process))

    def crash_site(self, site: Address, after: int | None = None, lost: int = 0) -> None:
        """Crash a site with all its processes.

        Args:
            site: A running site.
            after: If given, the site crashes in the middle of its next step, after this number of effects.
            lost: If it crashes at once, how many of its last packets to each other site are lost.

        Raises:
            InputError: The site is not running.
        """
        self._must_run(site)
        if after is not None:
            self._make(moves.CrashDuring(site=site, effects=after))
            return
        in_flight = {q: self.world.network.waiting(site, q) for q in sorted(self.world.sites)}
        shortened = tuple((q, min(lost, packets)) for q, packets in in_flight.items() if packets and lost)
        self._make(moves.CrashSite(site=site, lost=shortened))

    def break_bulk(self, *, kept: bool) -> None:
        """Break the separate channels for states. Joiners keep the received blocks if ``kept``."""
        for process, group in sorted(self.world.bulk):
            if (process, group) in self.world.bulk:
                self._make(moves.BreakBulk(process=process, group=group, kept=kept))

    def recover(self, number: int) -> Address | None:
        """Start a crashed site again, as its next incarnation. Returns its address, or None if that is impossible."""
        contacts = tuple(self.sites())
        if not contacts or any(site.site == number for site in self.world.sites):
            return None
        site = self._next_site(number)
        self._contacts[site] = contacts
        self._make(moves.StartSite(site=site, contacts=contacts))
        return site

    def suspect(self, site: Address, suspected: Address) -> None:
        """Let a site suspect another one, rightly or wrongly."""
        self._make(moves.Suspect(site=site, suspected=suspected))

    def trust(self, site: Address, suspected: Address) -> None:
        """Let a site withdraw its suspicion of another one."""
        self._make(moves.Trust(site=site, suspected=suspected))

    # -- Settling ---------------------------------------------------------------------------------

    def settle(self) -> None:
        """Let everything arrive, suspect crashed sites and trust running ones, until nothing changes any more.

        Then check that all members are in one view and have the same state, if a majority of the sites is left.

        Raises:
            ReplicasDiffer: The states differ.
            AssertionError: The group does not settle.
        """
        before, rounds = self._answers, 0
        while self._settle_round():
            rounds += 1
            if self._answers - before > ANSWERS_MAX:
                raise AssertionError(f"the group has not settled after {ANSWERS_MAX:,} multicasts: {ENDLESS}")
            messages = self._asked + self._answers + self._replicas.blocks_given
            if rounds >= ROUNDS_MAX + ROUNDS_PER_MESSAGE * messages:
                raise AssertionError(f"the group has not settled after {rounds:,} rounds")
        if self.majority_left():
            self._at_rest()

    def _settle_round(self) -> bool:
        if any([self.arrive_everywhere(), self._detect(), self._give_up_joining()]):
            return True
        joining = [site for site, state in self.world.sites.items() if not state.views.known]
        return self.fire() and (self.majority_left() or not joining)

    def _detect(self) -> bool:
        """Let each site suspect crashed sites and trust running ones. Returns whether that changed anything."""
        changed = False
        for site in self.sites():
            state = self.world.sites.get(site)
            for other in state.views.current.sites if state is not None else ():
                if state is None or site not in self.world.sites or state.views.view is None:
                    break
                suspected, runs = other in state.views.suspects, other in self.world.sites
                if suspected == runs:
                    changed = True
                    (self.trust if runs else self.suspect)(site, other)
        return changed

    def _give_up_joining(self) -> bool:
        """Stop the joining sites whose contacts have all crashed."""
        running = set(self.sites())
        waiting = [site for site, state in sorted(self.world.sites.items()) if state.views.view is None]
        stranded = [site for site in waiting if running.isdisjoint(self._contacts.get(site, ()))]
        for site in stranded:
            self.crash_site(site)
        return bool(stranded)

    def _at_rest(self) -> None:
        views = {str(view) for view in self.world.member_views.values()}
        assert len(views) <= 1, f"the members are in different views: {sorted(views)}"
        first: dict[int, Trail] = {}
        with self._failing():
            for _, replica in self._states():
                assert isinstance(replica, Replica)
                replica.check_unchanged()
                compare(first.setdefault(replica.origin, replica.trail), replica.trail)

    # -- Helpers --------------------------------------------------------------------------------

    def write(self, path: Path | str) -> None:
        """Write the run as a trace, for ``vsync check``, ``vsync explain`` and ``vsync show``."""
        with TraceWriter(path, with_failure(self.header, self.failure, self.steps)) as writer:
            for line in self.lines:
                writer.write(line)

    def _next_site(self, number: int) -> Address:
        self._incarnations[number] += 1
        return Address.of_site(number, self._incarnations[number])

    def _states(self) -> list[tuple[Address, object]]:
        """The states of the members."""
        return [(key[0], state) for key, state in sorted(self.world.states.items()) if key in self.world.member_views]

    def _must_run(self, site: Address) -> None:
        if site not in self.world.sites:
            raise InputError(f"{site!r} is not a running site: choose from sites(), or write process.at")

    def _multicast(self, process: Address, call: Call) -> Move | None:
        to = tuple(group for member, group in self.world.member_views if member == process)
        return moves.Multicast(process=process, to=to, payload=call.payload, kind=call.kind) if to else None

    def _make(self, move: Move) -> bool:
        """Make a move, and the multicasts that applications return. Returns whether anything was sent or set."""
        with self._failing():
            active, calls = bool(self.world.make(move)), self._replicas.calls
            for _ in range(CALLS_MAX + len(calls)):
                if not calls:
                    return active
                if multicast := self._multicast(*calls.popleft()):
                    self._answers += 1
                    active |= bool(self.world.make(multicast))
            raise InputError("delivered() answers its own messages forever: let it ignore them, or stop at some point")

    @contextlib.contextmanager
    def _failing(self) -> Iterator[None]:
        """Record the error that ends the run. An error of the application is raised unchanged."""
        try:
            yield
            return
        except Raised as raised:
            self.failure = error = raised.args[0]
        except ReplicasDiffer as differ:
            self.failure = differ
            raise
        raise error

    def _observe(self, line: Line) -> None:
        """Check a trace line, except for StateAtJoin: ``ReplicasDiffer`` explains that better."""
        self.lines.append(line)
        if violations := [each for each in self._checker.observe(line) if each.guarantee != "StateAtJoin"]:
            raise GuaranteeViolated(violations)


def _warn_unless(kind: Kind, *addresses: object) -> None:
    """Warn of an address of another kind. The test would go on without the step that it has asked for."""
    for address in addresses:
        if not isinstance(address, Address) or address.kind is not kind:
            remedy = "write process.at" if kind is Kind.SITE else "choose from members()"
            problem = f"{address!r} is not the address of a {kind.name.lower()}, so nothing happens"
            warnings.warn(f"{problem}: {remedy}", stacklevel=3)
