"""The configuration of a run on whole nodes, drawn from its seed: the cluster, the workload and the faults."""

from __future__ import annotations

from random import Random
from typing import Final

from attrs import evolve, frozen

from vsync.errors import InputError
from vsync.testing.campaign.faults import DAEMON_FAULTS, DISK_FAULTS, EXCLUSIVE, FILE_FAULTS, OVERLAPPING
from vsync.testing.campaign.node_changes import NODE_CHANGES, WITH_FAULTS
from vsync.testing.campaign.scenarios import NEED_FIVE_NODES, SCENARIOS
from vsync.testing.campaign.tool_scripts import SCRIPTS
from vsync.testing.campaign.workloads import WORKLOADS

GROUPS: Final = "groups"
"""The workload of `vsync.testing.campaign.group_calls`; the others are those of `vsync.testing.campaign.workloads`."""
EXACTLY_ONCE: Final = "exactly-once"
LIST_CHANGES: Final = ("replacement", "growth", "renewal")
"""The service of ``EXACTLY_ONCE`` is on fixed hosts, so its runs do not have these faults."""
FAULTS: Final = (*OVERLAPPING, *DAEMON_FAULTS, *EXCLUSIVE, *FILE_FAULTS, *DISK_FAULTS, *NODE_CHANGES)
LARGE: Final = 9
"""In a view of so many sites, heartbeats and acknowledgements no longer go from all to all."""
MOST_HARMFUL: Final[dict[str, tuple[str, ...]]] = {
    GROUPS: ("isolation", "partition", "firewall", "double_crash"),
    "register": ("isolation", "at_a_bad_moment"),
    "first-come": ("at_a_bad_moment",),
    "standby": ("at_a_bad_moment", "at_a_bad_moment", "partition", "firewall"),
    "locks": ("total_failure", "lost_directory", "at_a_bad_moment"),
    "transactions": ("at_a_bad_moment", "pause", "total_failure"),
    "recovery": ("total_failure", "blackout", *FILE_FAULTS),
    **dict.fromkeys(("election", "map", "counter", "queue"), ("total_failure", "partition", "at_a_bad_moment")),
    "state": ("majority_restart",),
    EXACTLY_ONCE: ("isolation", "isolation", "outage", "pause", "total_failure", "clean_stops"),
}
"""The faults that are most likely to harm each workload. They begin two rounds in five."""


@frozen(kw_only=True)
class NodeConfiguration:
    """What a run consists of.

    - ``sites``: how many nodes; with ``daemons``, each is a daemon; with ``directories``, each has a data directory;
    - ``workload``: the name of the application, or of a script, which has its own faults;
    - ``faults``: rounds of methods of ``Faults``. Those of one round overlap; after each, the cluster has to recover;
    - ``steadfast``: whether the faults of a round hit the same minority of the nodes;
    - ``scenario``: one of ``SCENARIOS``, which comes at the end; or none;
    - ``apart_ms``: the nodes start at different times, up to this long apart;
    - ``latency_ms_max``: the longest time that bytes take;
    - ``unread_seconds_max``: the setting of the nodes. It has to be longer than the slowest ``save``;
    - ``all_steps``: whether the traces have the steps of the protocols. That changes what nodes send, and so the run;
    - ``mutant``: the name of a planted bug (`vsync.testing.campaign.mutants`), or none.
    """

    nodes: bool = True
    sites: int = 3
    daemons: bool = False
    directories: bool = False
    workload: str = GROUPS
    faults: tuple[tuple[str, ...], ...] = ()
    steadfast: bool = True
    scenario: str = ""
    apart_ms: int = 0
    latency_ms_max: int = 5
    unread_seconds_max: int = 4
    all_steps: bool = False
    mutant: str = ""

    def __attrs_post_init__(self) -> None:
        known = {GROUPS, *WORKLOADS, *SCRIPTS, "", *SCENARIOS, *FAULTS}
        for name in (self.workload, self.scenario, *(name for names in self.faults for name in names)):
            if name not in known:
                raise InputError(f"there is no workload, fault or scenario {name!r}")


def scripted(servers: int = 3) -> NodeConfiguration:
    """Return the configuration of a scripted run: ``servers`` nodes, and one more node for the script's client."""
    return NodeConfiguration(sites=servers + 1, directories=True, workload="", unread_seconds_max=30)


def node_configuration_for(seed: int, workload: str = "", fault: str = "") -> NodeConfiguration:
    """Return the configuration that a seed determines for a run on whole nodes.

    If ``workload`` is given, the run uses that workload. If ``fault`` is given, the run has only that fault.
    """
    if workload in SCRIPTS:
        if fault:
            raise InputError(f"the workload {workload!r} is a script with its own faults: leave out the fault")
        return evolve(scripted(), workload=workload)
    drawn = _drawn(seed, workload)
    if not fault:
        return drawn
    if fault not in FAULTS:
        raise InputError(f"unknown fault {fault!r}: choose one of {', '.join(FAULTS)}")
    if drawn.workload == EXACTLY_ONCE and fault in LIST_CHANGES:
        if workload:
            raise InputError(f"the workload {workload!r} needs a fixed list of nodes: choose another fault")
        drawn = _drawn(seed, "counter")
    return evolve(
        drawn,
        sites=3 if fault == "renewal" else drawn.sites,
        daemons=drawn.daemons or fault in DAEMON_FAULTS,
        directories=drawn.directories or fault in FILE_FAULTS + DISK_FAULTS + NODE_CHANGES,
        faults=((fault,),),
        scenario="",
    )


def _drawn(seed: int, workload: str) -> NodeConfiguration:
    chance = Random(f"nodes {seed}")
    if workload not in ("", GROUPS, *WORKLOADS):
        raise InputError(f"unknown workload {workload!r}: choose one of {', '.join([GROUPS, *WORKLOADS, *SCRIPTS])}")
    drawn = GROUPS if chance.random() < 0.25 else chance.choice([*WORKLOADS])
    workload = workload or drawn
    scenario = chance.choice(SCENARIOS) if chance.random() < 0.2 else ""
    daemons = scenario == "hung_process" or chance.random() < 0.35
    directories = workload != GROUPS or chance.random() < 0.5

    (sites,) = chance.choices((3, 5, LARGE), (80, 19, 4 if workload == GROUPS else 0))

    def one_round() -> tuple[str, ...]:
        overlapping = OVERLAPPING + DAEMON_FAULTS * daemons
        usual = EXCLUSIVE + FILE_FAULTS * directories if chance.random() < 0.2 else overlapping
        first = chance.choice(MOST_HARMFUL.get(workload, usual) if chance.random() < 0.4 else usual)
        return first, *chance.choices(overlapping, k=chance.choice((0, 1, 1, 2)) * (first in overlapping))

    faults = tuple(one_round() for _ in range(chance.choice((0, 1) if scenario else (1, 1, 2))))
    if workload == EXACTLY_ONCE:
        faults = (*faults[:1], one_round(), one_round())
    elif directories and sites < LARGE and (changes := Random(f"changes {seed}")).random() < 0.12:
        (change,) = changes.choices(NODE_CHANGES, (3, 4, 3, 1))
        faults = ((change, *changes.choices(OVERLAPPING, k=changes.choice((0, 1, 2)) * (change in WITH_FAULTS))),)
    if directories and (disks := Random(f"disks {seed}")).random() < 0.1:
        faults += ((disks.choice(DISK_FAULTS),),)
    if workload == "first-come" and chance.random() < 0.5:  # only one such fault in ten finds two requests in a race
        faults += (("at_a_bad_moment",),) * 3
    return NodeConfiguration(
        sites=max(sites, 5) if scenario in NEED_FIVE_NODES else sites,
        daemons=daemons,
        directories=directories,
        workload=workload,
        faults=faults,
        steadfast=chance.random() < 0.7,
        scenario=scenario,
        apart_ms=chance.choice((100, 1000, 3000)) if chance.random() < 0.1 else 0,
        latency_ms_max=chance.choice((1, 5, 5, 10, 30)),
        unread_seconds_max=4 if scenario == "hung_process" else chance.choice((4, 4, 30)),
    )
