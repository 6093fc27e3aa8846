"""Cost: the number of messages between sites for each primitive, and its growth with the number of sites.

``primitives`` measures one multicast of each kind in a group with a member at each site, once without faults and once
with a destination that has just crashed. ``growth`` measures systems of more and more sites with the same load per
site: overlapping groups of eight, and a sequence of multicasts.

Paper: Birman and Joseph 1987, sections 3.1 and 7, Table I and Figure 2.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import cycle, islice
from typing import Any

import attrs
from attrs import frozen

from vsync.files.locate import model_module
from vsync.protocols.failure_detector import Pace
from vsync.sim.environment import moves
from vsync.types import Address
from vsync_dev.metered import MeteredRun

KINDS = ("cbcast", "abcast", "uniform", "gbcast")
GROUP_SIZE = 8
MULTICASTS = 100
#: Packets that do not help to deliver a multicast, but only to drop it once it is stable.
STABILITY_PACKETS = ("Delivered", "Stability")


@frozen(kw_only=True)
class PrimitiveCost:
    """The cost of one multicast of this ``kind`` to ``destinations`` sites besides the sender's.

    ``before`` is the number of message delays until the last remote delivery, and ``latency`` the time until then,
    divided by the latency of a packet. ``messages`` counts all messages until the system is idle, and ``afterwards``
    those that only announce stability.
    """

    kind: str
    crash: bool
    destinations: int
    before: int
    messages: int
    afterwards: int
    latency: float

    def as_json(self) -> dict[str, Any]:
        """The fields by their names."""
        return attrs.asdict(self)


@frozen(kw_only=True)
class Growth:
    """The cost of a multicast, its ordering information and a view change in a system of ``sites`` sites.

    Per multicast: all ``messages`` and ``bytes`` sent for it, and ``stability_messages`` among them. Per copy of a
    multicast: ``ordering_bytes``, and the number of other messages ``carried`` with it. ``view_messages`` and
    ``view_ms`` (virtual time) count from the suspicion by all sites until all have installed the view. ``latency_ms``
    is the latency of a packet. ``heartbeats`` is how many datagrams an idle site sends per second, on average.
    ``change_messages`` are those of a change of a group when no multicast has been made since the last one.
    """

    sites: int
    latency_ms: int
    messages: float
    stability_messages: float
    bytes: float
    ordering_bytes: float
    carried: float
    view_messages: int
    view_ms: int
    heartbeats: float = 0.0
    change_messages: int = 0

    def as_json(self) -> dict[str, Any]:
        """The fields by their names."""
        return attrs.asdict(self)


def primitives(sites: int = 4) -> Iterator[PrimitiveCost]:
    """Yield the cost of each primitive, first in the steady state, then with one crash."""
    for crash in (False, True):
        for kind in KINDS:
            yield _primitive(kind, sites, crash)


def growth(sizes: Sequence[int] = (4, 8, 16, 32, 64)) -> Iterator[Growth]:
    """Yield the cost for each of these numbers of sites."""
    for sites in sizes:
        yield _growth(sites)


# -- One multicast ----------------------------------------------------------------------------------


def _primitive(kind: str, number: int, crash: bool) -> PrimitiveCost:
    run = MeteredRun(measuring_bytes=False)
    sites = _bootstrap(run, number)
    group = _one_group(run, sites)
    sender, victim = sites[-1], sites[1]
    run.reset_meter()
    begun_ms = run.now_ms
    if crash:
        run.make(moves.CrashSite(site=victim))
    run.make(moves.Multicast(process=sender.process(1), to=(group,), payload="m", kind=kind))
    if crash:
        for site in sites:
            if site != victim:
                run.make(moves.Suspect(site=site, suspected=victim))
    run.run_until_done()
    remote = [d for d in run.meter.deliveries if d.process != str(sender.process(1))]
    expected = number - (2 if crash else 1)
    assert len(remote) == expected, f"{kind}: {len(remote)} of {expected} have delivered"
    return PrimitiveCost(
        kind=kind,
        crash=crash,
        destinations=number - 1,
        before=max(d.depth for d in remote),
        messages=run.meter.messages.total(),
        afterwards=sum(run.meter.messages[kind] for kind in STABILITY_PACKETS),
        latency=(max(d.at_ms for d in remote) - begun_ms) / run.latency_ms,
    )


def _one_group(run: MeteredRun, sites: Sequence[Address]) -> Address:
    """Create a group with a member at each site, and return its address."""
    for site in sites:
        run.make(moves.StartProcess(process=site.process(1)))
        run.make(moves.JoinGroup(process=site.process(1), name="g"))
        run.run_until_done()
    return run.world.groups()[0]


# -- Growing systems --------------------------------------------------------------------------------


def _growth(number: int) -> Growth:
    run = MeteredRun()
    sites = _bootstrap(run, number)
    _overlapping_groups(run, sites)
    run.reset_meter()
    _multicast(run, MULTICASTS)
    multicasting = run.meter
    copies = multicasting.messages["Data"]
    for process, group in run.world.memberships()[-2:]:
        run.reset_meter()
        run.make(moves.LeaveGroup(process=process, group=group))
        run.run_until_done()
    changing = run.meter
    run.reset_meter()
    begun_ms = run.now_ms
    run.make(moves.CrashSite(site=sites[-1]))
    for site in sites[:-1]:
        run.make(moves.Suspect(site=site, suspected=sites[-1]))
    run.run_until_done()
    assert len(run.meter.installs) == number - 1, "not all sites have installed the next view"
    return Growth(
        sites=number,
        latency_ms=run.latency_ms,
        messages=multicasting.messages.total() / MULTICASTS,
        stability_messages=sum(multicasting.messages[kind] for kind in STABILITY_PACKETS) / MULTICASTS,
        bytes=multicasting.bytes.total() / MULTICASTS,
        ordering_bytes=multicasting.ordering_bytes / copies,
        carried=multicasting.carried / copies,
        view_messages=run.meter.messages.total(),
        view_ms=max(time_ms for time_ms, _ in run.meter.installs) - begun_ms,
        heartbeats=heartbeats(number),
        change_messages=changing.messages.total(),
    )


def heartbeats(number: int) -> float:
    """How many datagrams each of so many idle sites sends per second, on average."""
    sites = model_module("models.runs.driven").DrivenSites(number, pace=Pace())
    sites.run(450)
    before = sites.datagrams
    sites.run(1000)
    return float(sites.datagrams - before) / number


def _overlapping_groups(run: MeteredRun, sites: Sequence[Address]) -> None:
    """Start a process at each site, and have it join two groups of eight: a near one and a far one."""
    number = len(sites)
    size = min(GROUP_SIZE, number)
    for site in sites:
        run.make(moves.StartProcess(process=site.process(1)))
    for first in range(0, number, size):
        near = sites[first : first + size]
        far = [sites[(first // size + step * max(number // size, 1)) % number] for step in range(size)]
        for name, members in ((f"near {first}", near), (f"far {first}", far)):
            for site in members:
                run.make(moves.JoinGroup(process=site.process(1), name=name))
    run.run_until_done()


def _multicast(run: MeteredRun, count: int) -> None:
    """Let members multicast in turn, each before the previous multicast is stable."""
    memberships = run.world.memberships()
    step = max(len(memberships) // 7, 1) | 1
    for index, (process, group) in enumerate(islice(cycle(memberships[::step] or memberships), count)):
        run.make(moves.Multicast(process=process, to=(group,), payload=f"m{index}"))
        run.run_until(run.now_ms + run.latency_ms)
    run.run_until_done()


def _bootstrap(run: MeteredRun, number: int) -> list[Address]:
    sites = [Address.of_site(each) for each in range(1, number + 1)]
    run.make(moves.Bootstrap(sites=tuple(sites)))
    run.run_until_done()
    return sites
