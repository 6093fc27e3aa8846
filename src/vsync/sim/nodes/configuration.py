"""The configuration of a world like a node's, drawn from the seed of the run.

Each run has a few of the faults below, so that most of them strike alone, and some together.

Spec: none.
Paper: Birman and Joseph 1987, section 2.1.
"""

from __future__ import annotations

from random import Random
from typing import Any

from attrs import field, frozen, validators

from vsync.protocols.state_transfer import BULK_BYTES_MIN
from vsync.sim.configuration import COUNT, Configuration

#: The greatest size of a message that the worlds multicast, in bytes.
MESSAGE_BYTES_MAX = 1_200_000
#: What may befall a system that has recovered: the methods of ``Ordeals``.
ORDEALS = (
    "upgrade",
    "upgrade_during_a_join",
    "lasting_cut",
    "deafness",
    "crash_after_an_outage",
    "failing_switch",
    "crash_of_a_donor",
)
_BYTES = validators.and_(validators.instance_of(int), validators.ge(0))


@frozen(kw_only=True)
class NodeConfiguration(Configuration):
    """A ``Configuration`` for sites that act as nodes on a network do.

    Further fields:

    - ``apart_ms``: the founders start at different times, up to this long apart;
    - ``distance_ms_max``: the latency between two sites has a part of its own for each pair, up to this;
    - ``outages``: how often the whole network fails for a while; ``crashes_in_outages`` of a site meanwhile;
    - ``crash_loops``: how many machines crash again and again, ``rounds`` times each;
    - ``bursts``: how often a process makes several calls at once, in a row;
    - ``floods``: how often a process multicasts many messages at once, of up to ``bytes_max`` bytes together;
    - ``wrong_calls``: how often a process calls its site with a wrong argument;
    - ``state_bytes``: the size of each group's state, beyond its messages;
    - ``block_ms_max``: how long each block of a large state takes, up to this;
    - ``calm_abcasts``: how many ABCASTs a member makes after the faults, before the sites are measured;
    - ``tireless``: whether a member configures its group again and again, until all others are done (0 or 1);
    - ``upgrades``: whether, after the faults, all machines restart in turn while one is cut off (0 or 1);
    - ``ordeal``: one of ``ORDEALS``, which comes at the end; or none;
    - ``own_cuts``: whether each member cuts its state into blocks in a way of its own (0 or 1);
    - ``steadfast``: whether more than half of the machines never fail and are never cut off.
    """

    nodes: bool = field(default=True, validator=validators.in_((True,)))
    apart_ms: int = field(default=0, validator=COUNT)
    distance_ms_max: int = field(default=0, validator=COUNT)
    outages: int = field(default=0, validator=COUNT)
    crashes_in_outages: int = field(default=0, validator=COUNT)
    crash_loops: int = field(default=0, validator=COUNT)
    rounds: int = field(default=3, validator=COUNT)
    bursts: int = field(default=0, validator=COUNT)
    floods: int = field(default=0, validator=COUNT)
    bytes_max: int = field(default=100_000, validator=_BYTES)
    wrong_calls: int = field(default=0, validator=COUNT)
    state_bytes: int = field(default=0, validator=_BYTES)
    bulk_bytes_min: int = field(default=BULK_BYTES_MIN, validator=_BYTES)
    block_ms_max: int = field(default=20, validator=COUNT)
    calm_abcasts: int = field(default=0, validator=COUNT)
    tireless: int = field(default=0, validator=COUNT)
    upgrades: int = field(default=0, validator=COUNT)
    ordeal: str = field(default="", validator=validators.in_(("", *ORDEALS)))
    own_cuts: int = field(default=0, validator=COUNT)
    steadfast: bool = field(default=True, validator=validators.instance_of(bool))


def node_configuration_for(seed: int) -> NodeConfiguration:
    """The configuration of the run with this seed."""
    chance = Random(f"nodes {seed}")

    def seldom(times_max: int, share: float = 0.2) -> int:
        return chance.randint(1, times_max) if chance.random() < share else 0

    apart_ms = chance.choice((100, 1000, 3000)) if chance.random() < 0.2 else 0
    outages = seldom(2)
    lossy = chance.random() < 0.3
    drawn: dict[str, Any] = {
        "sites": chance.choice((3, 3, 3, 3, 3, 4, 4, 5, 5, chance.randint(6, 9))),
        "processes": chance.randint(2, 8),
        "clients": chance.randint(0, 2),
        "groups": chance.choice((1, 1, 2, 3, 3, 30)),
        "memberships": chance.randint(1, 2),
        "multicasts": chance.randint(0, 24),
        "abcasts": chance.choice((0, 5, 10, 100)),
        "uniform": chance.choice((0, 0, 4, 50)),
        "gbcasts": chance.randint(0, 3),
        "configurations": chance.randint(0, 3),
        "flushes": chance.randint(0, 3),
        "process_crashes": seldom(3, 0.4),
        "site_crashes": seldom(2, 0.3),
        "wrong_suspicions": 0,
        "joins": chance.randint(0, 3),
        "additions": chance.randint(0, 2),
        "leaves": chance.randint(0, 2),
        "kills": seldom(1),
        "recoveries": seldom(1),
        "delays": seldom(3),
        "storm_ms": apart_ms + chance.choice((300, 1000, 1000, 3000, 3000, 9000)),
        "latency_ms_max": chance.choice((2, 5, 10, 50)),
        "with_state": chance.choice((0, 50, 100)),
        "bulk_bytes_min": BULK_BYTES_MIN,
        "migrations": seldom(2),
        "detector": True,
        "links": True,
        "cuts": seldom(2),
        "isolations": seldom(2),
        "clogs": seldom(3),
        "pauses": seldom(3),
        "overloads": seldom(2),
        "flush_crashes": seldom(1, 0.1),
        "transfer_crashes": seldom(1, 0.1),
        "loss": chance.randint(1, 15) if lossy else 0,
        "duplication": chance.randint(0, 10) if lossy else 0,
        "reordering": chance.randint(0, 50) if lossy else 0,
        "corruption": chance.randint(0, 5) if lossy else 0,
        "apart_ms": apart_ms,
        "distance_ms_max": chance.choice((0, 0, 20, 100)),
        "outages": outages,
        "crashes_in_outages": seldom(2, 0.5) if outages else 0,
        "crash_loops": seldom(1),
        "rounds": chance.choice((2, 3, 20)),
        "bursts": chance.randint(0, 4),
        "floods": seldom(2),
        "bytes_max": chance.choice((60_000, 500_000, MESSAGE_BYTES_MAX)),
        "wrong_calls": seldom(4),
        "state_bytes": chance.choice((0, 0, 0, 1000, 40_000, BULK_BYTES_MIN - 1, BULK_BYTES_MIN + 1)),
        "block_ms_max": chance.choice((5, 50, 500)),
        "calm_abcasts": seldom(1, 0.1) * 100,
        "steadfast": chance.random() < 0.8,
        "tireless": seldom(1, 0.1),
        "upgrades": seldom(1, 0.03),
        "ordeal": chance.choice(ORDEALS[1:]) if chance.random() < 0.2 else "",
        "own_cuts": 1,
    }
    return NodeConfiguration(**drawn)
