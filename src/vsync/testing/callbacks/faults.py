"""The steps of a run as values, and Hypothesis strategies that draw them.

A step names a member, site or channel by a number. Numbers start at 0 and wrap around: of three members, number 5 is
the third. So each step is possible in each group, or does nothing if there is no such member, site or channel. This
allows a run to be made smaller by leaving out any step.

The environment's moves are those of `vsync.sim.environment.moves`. Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TypeVar

from attrs import evolve, frozen
from hypothesis import strategies as st

from vsync.testing.callbacks.application import Call, plain
from vsync.testing.callbacks.group import SimulatedGroup
from vsync.testing.states import brief
from vsync.types import Address

T = TypeVar("T")


@frozen(kw_only=True)
class Ask:
    """A member multicasts."""

    member: int
    call: Call


@frozen(kw_only=True)
class Arrive:
    """Packets arrive in one channel, from one site to another."""

    channel: int
    packets: int


@frozen(kw_only=True)
class ArriveEverywhere:
    """In each of several rounds, one packet arrives in every channel.

    The channel ``held_up`` and all channels from and to the site ``cut_off`` are excepted.
    """

    rounds: int
    held_up: int | None = None
    cut_off: int | None = None


@frozen(kw_only=True)
class Settle:
    """Everything in flight arrives, and the states are compared."""


@frozen(kw_only=True)
class Fire:
    """All timers fire."""


@frozen(kw_only=True)
class Join:
    """A new process starts at a site and joins the group."""

    site: int


@frozen(kw_only=True)
class Leave:
    """A member leaves."""

    member: int


@frozen(kw_only=True)
class CrashProcess:
    """A member crashes."""

    member: int


@frozen(kw_only=True)
class CrashSite:
    """A site crashes, if the others are still a majority.

    With ``after``, it crashes in the middle of its next step, after this number of effects. Otherwise it crashes at
    once, and the last ``lost`` packets to each other site are lost.
    """

    site: int
    after: int | None = None
    lost: int = 0


@frozen(kw_only=True)
class BreakBulk:
    """The separate channels for states break; joiners keep the received blocks, or lose them."""

    kept: bool


@frozen(kw_only=True)
class Recover:
    """A crashed site starts again. If none has crashed, a new site starts."""


@frozen(kw_only=True)
class Suspect:
    """A site suspects another one, rightly or wrongly."""

    site: int
    suspected: int


@frozen(kw_only=True)
class Trust:
    """A site withdraws all its suspicions."""

    site: int


Fault = CrashProcess | CrashSite | BreakBulk | Recover | Suspect | Trust
"""A step that injects a fault, or ends one."""
Step = Ask | Arrive | ArriveEverywhere | Settle | Fire | Join | Leave | Fault
"""Any step of a run."""


def take(group: SimulatedGroup, step: Step) -> None:
    """Make a step happen in a group, and add it to the group's ``steps``."""
    members, sites, describe = group.members(), group.sites(), group.steps.append
    match step:
        case Ask(member=number, call=call) if members:
            if isinstance(call, Call):
                describe(f"{_which(members, number)} multicasts {brief(plain(call.payload))} by {call.kind}")
            group.call(_which(members, number), call)
        case Arrive(channel=number, packets=packets) if channels := group.channels():
            source, destination = _which(channels, number)
            describe(f"site {destination} gets the next {_packets(packets)} from site {source}")
            group.arrive(source, destination, packets)
        case ArriveEverywhere():
            _arrive_everywhere(group, step)
        case Settle():
            describe("everything in flight arrives")
            group.settle()
        case Fire():
            describe("all timers fire")
            group.fire()
        case Join(site=number) if sites:
            _join(group, _which(sites, number))
        case Leave(member=number) if members:
            describe(f"{_which(members, number)} leaves")
            group.leave(_which(members, number))
        case CrashProcess(member=number) if members:
            describe(f"{_which(members, number)} crashes")
            group.crash(_which(members, number))
        case CrashSite(site=number) if sites and group.may_crash(site := _which(sites, number)):
            lost = f", and each other site misses its last {_packets(step.lost)}" if step.lost else ""
            describe(f"site {site} crashes{lost if step.after is None else ' in the middle of its next step'}")
            group.crash_site(site, step.after, step.lost)
        case BreakBulk(kept=kept) if group.world.bulk:
            describe("the connections for states break")
            group.break_bulk(kept=kept)
        case Recover():
            _recover(group)
        case Suspect(site=number, suspected=other) if len(sites) > 1:
            site = _which(sites, number)
            suspected = _which([each for each in sites if each != site], other)
            describe(f"site {site} falsely suspects site {suspected}")
            group.suspect(site, suspected)
        case Trust(site=number) if sites:
            site = _which(sites, number)
            for suspected in group.world.sites[site].views.suspects:
                if site in group.world.sites:
                    describe(f"site {site} trusts site {suspected} again")
                    group.trust(site, suspected)
        case _:
            pass  # there is no such member, site or channel


def simpler(step: Step) -> Iterator[Step]:
    """Steps that are easier to read than this one, or more likely to make others needless; the simplest first."""
    match step:
        case Arrive() | ArriveEverywhere() | Fire():
            yield Settle()
            if isinstance(step, ArriveEverywhere):
                yield from (ArriveEverywhere(rounds=rounds) for rounds in range(1, step.rounds + 1))
        case Ask() | Leave() | CrashProcess():
            yield from (evolve(step, member=number) for number in range(step.member))
        case CrashSite():
            yield CrashSite(site=step.site)


def _packets(count: int) -> str:
    return "packet" if count == 1 else f"{count} packets"


def _join(group: SimulatedGroup, site: Address) -> None:
    group.steps.append(f"a new process at site {site} asks to join")
    group.steps[-1] = f"{group.join(site)} starts, and asks to join"


def _arrive_everywhere(group: SimulatedGroup, step: ArriveEverywhere) -> None:
    """Let packets arrive, except in the excepted channels, which are the same in all rounds."""
    held, text = set(), f"each site gets the next {_packets(step.rounds)} from each other"
    if step.held_up is not None and (channels := group.channels()):
        held.add(channel := _which(channels, step.held_up))
        text += f"; none goes from {channel[0]} to {channel[1]}"
    sites = group.sites()
    if step.cut_off is not None and sites:
        apart = _which(sites, step.cut_off)
        held |= {(one, two) for one in sites for two in sites if one != two and apart in (one, two)}
        text += f"; {apart} is partitioned"
    group.steps.append(text)
    for _ in range(step.rounds):
        group.arrive_everywhere(frozenset(held))


def _recover(group: SimulatedGroup) -> None:
    """Start the first crashed site again; if there is none, start a new one."""
    running = {site.site for site in group.world.sites}
    down = [number for number in range(1, max(running, default=0) + 2) if number not in running]
    if down and (started := group.recover(down[0])):
        group.steps.append(f"site {started} starts")


def _which(options: Sequence[T], number: int) -> T:
    return options[number % len(options)]


# ------------------------------------------------------------------------------------- strategies

NUMBERS = st.integers(0, 5)


def asks(calls: st.SearchStrategy[Call]) -> st.SearchStrategy[Step]:
    """Draw multicasts of members."""
    return st.builds(Ask, member=NUMBERS, call=calls)


def arrivals() -> st.SearchStrategy[Step]:
    """Draw arrivals of packets, and timers that fire."""
    some = st.integers(1, 6)
    everywhere = st.builds(
        ArriveEverywhere, rounds=st.integers(1, 12), held_up=st.none() | NUMBERS, cut_off=st.none() | NUMBERS
    )
    return st.one_of(everywhere, st.builds(Arrive, channel=NUMBERS, packets=some), everywhere, st.just(Fire()))


def changes() -> st.SearchStrategy[Step]:
    """Draw processes that join and leave."""
    return st.one_of(st.builds(Join, site=NUMBERS), st.builds(Leave, member=NUMBERS))


def crashes() -> st.SearchStrategy[Fault]:
    """Draw crashes of processes and sites, recoveries, and broken channels for states."""
    site = st.builds(CrashSite, site=NUMBERS, after=st.none() | st.integers(0, 6), lost=st.integers(0, 3))
    return st.one_of(
        st.builds(CrashProcess, member=NUMBERS), site, st.just(Recover()), st.builds(BreakBulk, kept=st.booleans())
    )


def suspicions() -> st.SearchStrategy[Fault]:
    """Draw suspicions, right and wrong, and their withdrawals."""
    return st.one_of(st.builds(Suspect, site=NUMBERS, suspected=NUMBERS), st.builds(Trust, site=NUMBERS))


def faults() -> st.SearchStrategy[Fault]:
    """Draw crashes and suspicions."""
    return crashes() | suspicions()


def scenarios(calls: st.SearchStrategy[Call], most: int = 30) -> st.SearchStrategy[list[Step]]:
    """Draw whole runs: lists of at most ``most`` steps of all kinds."""
    step = st.one_of(asks(calls), arrivals(), asks(calls), arrivals(), changes(), faults())
    return st.lists(step, max_size=most)
