"""Promises that can be checked only if nothing else is in the way.

For example, a crashed process may lose the multicasts that waited for a view change, but not those that only waited for
a batch. From outside, an oracle cannot tell which it was. So each experiment begins when the system is at rest, in
whatever state the run has left it, and states its own expectation. It gets a member of a group.
"""

from __future__ import annotations

from typing import Final

from attrs import evolve

from models.system.environment import Environment
from models.system.recording import Experiment
from vsync.protocols.cbcast_lists import UNSTABLE_MAX
from vsync.sim.environment import moves
from vsync.sim.thresholds import lowered
from vsync.types import Address
from vsync.wire.sizes import CALL_BYTES_MAX


def conduct(environment: Environment, experiment: Experiment) -> None:
    """Conduct an experiment, if its member is there. It has a seed of its own, so that a replay can repeat it."""
    if (experiment.member, experiment.group) in environment.world.member_views:
        environment.run.experiment = evolve(experiment, after=len(environment.run.made))
        environment.chance.seed(experiment.seed)
        environment.speeds.clear()
        BY_NAME[experiment.name](environment, experiment.member, experiment.group)
        environment.run.experiment = None


def last_words(environment: Environment, member: Address, group: Address) -> None:
    """A process multicasts a few times, and then crashes or is killed. Batching loses none of its multicasts."""
    chance, world = environment.chance, environment.world
    kind = chance.choice(("cbcast", "abcast", "uniform"))
    _multicast(environment, member, group, kind, times=3, more=kind == "cbcast")
    members = world.member_views[member, group].members
    if kind != "cbcast" and any(p.at != member.at for p in members) and world.calls.multicasts_waiting(member) != 2:
        world.calls.broken("Batching", f"of three ABCASTs of {member}, not just the first has begun")
    other = chance.choice(members)
    kills = [moves.KillGroup(process=killer, group=group) for killer in (member, other)]
    endings: list[moves.Move] = [moves.CrashProcess(process=member), *kills]
    environment.make(chance.choice(endings))
    environment.flow(10)
    environment.settle()
    if lost := world.calls.multicasts_waiting(member):
        world.calls.broken("LastWords", f"{member} has stopped, and {lost} of its multicasts were never sent")


def flood(environment: Environment, member: Address, group: Address) -> None:
    """A process multicasts faster than the others acknowledge. Its site signals that, and loses nothing."""
    world = environment.world
    if remote := [p for p in world.member_views[member, group].members if p.at != member.at]:
        limit = world.thresholds.get("UNSTABLE_MAX", UNSTABLE_MAX)
        _multicast(environment, member, remote[0], "cbcast", times=limit)
        with lowered(world.thresholds):
            if world.sites[member.at].may_multicast:
                world.calls.broken("Backpressure", f"{member.at} still invites multicasts, after {limit} in a row")
        _multicast(environment, member, group, "cbcast", times=3)
        # Those wait. If the group gets a member meanwhile, they must reach it too.
        newcomer = environment.start_process(environment.chance.choice(world.operational()))
        environment.make(moves.AddMember(process=remote[0], other=newcomer, group=group))


def large_messages(environment: Environment, member: Address, group: Address) -> None:
    """A process overfills a batch, or sends more than a link takes in one piece."""
    if "PART_BYTES" in environment.world.thresholds:  # small messages have parts there, and these would have thousands
        return
    times, size = environment.chance.choice(((40, 8000), (1, CALL_BYTES_MAX - 20)))
    _multicast(environment, member, group, "abcast", times=times, size=size)


def back_to_back_gbcasts(environment: Environment, member: Address, group: Address) -> None:
    """One process ends epoch after epoch. The multicast of another begins before the last of them."""
    world = environment.world
    other = environment.chance.choice(world.processes())
    if other.at != member.at:
        _multicast(environment, member, group, "gbcast", times=5)
        environment.arrive((member.at, other.at))
        _multicast(environment, other, group, "cbcast", times=1)
        environment.flow(100, until=lambda: not all(map(world.calls.multicasts_waiting, (member, other))))
        if not world.calls.multicasts_waiting(member):
            world.calls.broken("Fairness", f"a multicast of {other} waits for five GBCASTs of {member}")


def lasting_partition(environment: Environment, member: Address, group: Address) -> None:
    """A partition does not heal. The majority goes on in a view whose sites all hear each other."""
    world, chance = environment.world, environment.chance
    view = environment.views()[member.at]
    others = [site for site in view.sites if site != member.at]
    if len(others) < 2 or view.voters != view.sites:
        return
    # A partial partition takes failure detectors to resolve, and a one-way partition also the links' acknowledgements.
    if world.pace:
        environment.cut(
            {member.at},
            chance.sample(others, chance.randint(1, len(others))),
            both_ways=not world.links or chance.random() < 0.5,
        )
    else:
        environment.cut({member.at}, others, both_ways=True)
    _multicast(environment, member, group, chance.choice(("cbcast", "abcast", "uniform")), times=1)

    def is_resolved() -> bool:
        views = [set(site.installed_view().members) for site in world.sites.values()]
        return any(not any(sites.issuperset(channel) for channel in world.cut) for sites in views)

    environment.wait_until(is_resolved, f"the partition {sorted(world.cut)} blocks the majority")
    environment.heal()


def lost_majority(environment: Environment, member: Address, group: Address) -> None:
    """All other sites crash. The last one goes on with their stored votes, or when an operator evicts them."""
    site, view = environment.world.sites[member.at], environment.views()[member.at]
    others = tuple(other for other in view.sites if other != site.who)
    if not others or view.voters != view.sites:
        return
    _multicast(environment, member, group, "uniform", times=1)
    environment.flow(environment.chance.randint(0, 3))
    for other in others:
        environment.crash(other)
    environment.wait_until(lambda: set(site.suspects()) == set(others), f"{site.who} does not suspect {others}")
    if site.has_majority():
        environment.world.calls.broken("Votes", f"{site.who} is alone, but claims a majority")
    ways = moves.CountOn(site=site.who, witnesses=others), moves.CountOn(site=site.who, evicted=others)
    move = environment.chance.choice(ways)
    for _ in range(4):  # it may have to complete an earlier proposal first, and each view takes two round trips
        if not site.has_majority():
            environment.make(move)
            environment.wait_until(lambda: True, "packets never stop")
    environment.wait_until(lambda: site.installed_view().members == (site.who,), f"{move} has no effect")


def _multicast(
    environment: Environment, sender: Address, to: Address, kind: str, *, times: int, more: bool = False, size: int = 0
) -> None:
    for _ in range(times):
        payload = f"e{len(environment.run.made)}".ljust(size, ".")
        environment.make(moves.Multicast(process=sender, to=(to,), payload=payload, kind=kind, more=more))


EXPERIMENTS: Final = (
    last_words,
    last_words,
    flood,
    large_messages,
    back_to_back_gbcasts,
    lasting_partition,
    lasting_partition,
    lost_majority,
)
"""Those with several variants are listed twice."""
BY_NAME: Final = {each.__name__: each for each in EXPERIMENTS}
