"""Scenarios: the moves that the harness makes in a run.

Moves take no time, except `Wait`, `Until`, `Commit` and `Settle`. A fault ends by itself after its `ms`, and a move
that does not apply, such as a multicast of a crashed node, is skipped. So any part of a scenario is a scenario, which
shrinking relies on.

The nodes are named n1, n2 and so on, the messages m1, m2, and the entries of a log e1, e2. As `source` or `dest`, "*"
stands for every node. Each `ms` is from 1 to 60,000.

A log has `Propose`, `Commit`, `Read`, `Compact`, `AddNode`, `RemoveNode` and `Heal`, in place of `Multicast`, `Burst`,
`Flush`, `Join`, `Leave` and `Suspect`. There, a step delivers if it writes `apply`, and installs if it writes
`snapshot`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated, Final, Literal, get_args

from msgspec import UNSET, Meta, Struct, UnsetType

from vsync.conform.levels import JOINS_MAX, LOG, NODES_MAX, Settings
from vsync.conform.protocol import HARNESS

ANY: Final = "*"
"""In place of the name of a node: every node."""
MOVES_MAX: Final = 1_000
SEED_MAX: Final = 20_000
"""The largest seed of a scenario. The nodes' seeds are derived from it, and must fit into a signed 32-bit integer."""

MS_MAX: Final = 60_000
BURST_MAX: Final = 1_000

Ms = Annotated[int, Meta(ge=1, le=60_000)]
"""A duration in milliseconds, from 1 to 60,000."""
Moment = Literal["now", "send", "deliver", "install", "store"]
"""When a node crashes: at once, or in its next step that sends, delivers, installs or stores something."""


class _Move(Struct, frozen=True, tag_field="move", tag=str.lower, forbid_unknown_fields=True):
    """The base class of all moves. `str(move)` describes the move in a sentence."""


class Multicast(_Move, frozen=True):
    """The application at a node multicasts the next message."""

    node: str
    primitive: Literal["cbcast", "abcast", "uniform", "gbcast"] = "cbcast"

    def __str__(self) -> str:
        return f"{self.node} multicasts ({self.primitive})"


class Burst(_Move, frozen=True):
    """The application at a node multicasts `count` messages in a row."""

    node: str
    count: Annotated[int, Meta(ge=1, le=BURST_MAX)]
    primitive: Literal["cbcast", "abcast", "uniform", "gbcast"] = "cbcast"

    def __str__(self) -> str:
        return f"{self.node} multicasts {self.count} messages ({self.primitive})"


class Flush(_Move, frozen=True):
    """The application at a node asks to be told when its multicasts so far are stable."""

    node: str

    def __str__(self) -> str:
        return f"{self.node} asks when its multicasts are stable"


class Join(_Move, frozen=True):
    """A new node starts, and asks to join the group."""

    def __str__(self) -> str:
        return "a new node joins"


class Leave(_Move, frozen=True):
    """The application at a node leaves the group."""

    node: str

    def __str__(self) -> str:
        return f"{self.node} asks to leave"


class Propose(_Move, frozen=True):
    """A client proposes the next entry of a log at a node, once."""

    node: str

    def __str__(self) -> str:
        return f"a client proposes an entry at {self.node}"


class Commit(_Move, frozen=True):
    """Clients propose new entries of a log until one is acknowledged, or until `ms` milliseconds have passed.

    The clients try the given `nodes` in turn, or all members if `nodes` is empty.
    """

    nodes: tuple[str, ...] = ()
    ms: Ms = 10_000

    def __str__(self) -> str:
        where = f" at {', '.join(self.nodes)}" if self.nodes else ""
        return f"clients propose{where} until an entry is acknowledged, at most for {self.ms} ms"


class Read(_Move, frozen=True):
    """A client asks a node of a log for a linearizable read."""

    node: str

    def __str__(self) -> str:
        return f"a client reads at {self.node}"


class Compact(_Move, frozen=True):
    """A node is asked to take a snapshot, and to discard its log up to there."""

    node: str

    def __str__(self) -> str:
        return f"{self.node} is asked to compact its log"


class AddNode(_Move, frozen=True):
    """A new node starts, and the existing `node` is asked to add the new one to the members of a log."""

    node: str

    def __str__(self) -> str:
        return f"{self.node} is asked to add a new node"


class RemoveNode(_Move, frozen=True):
    """A node is asked to remove a `member` of a log, which may be itself."""

    node: str
    member: str

    def __str__(self) -> str:
        return f"{self.node} is asked to remove {self.member}"


class Heal(_Move, frozen=True):
    """At the level `log`, each `Partition` and `Lose` ends now. This needs the fault `loss`."""

    def __str__(self) -> str:
        return "the partitions and losses end"


class Wait(_Move, frozen=True):
    """Time passes. A packet takes one millisecond."""

    ms: Ms

    def __str__(self) -> str:
        return f"time passes for {self.ms} ms"


class Until(_Move, frozen=True):
    """Time passes until `node` takes a step of a given kind, or until `ms` milliseconds have passed.

    `kind` is `deliver`, `install` or `store`, or the kind of a packet that the step sends. The kind of a packet
    consists of its `type` and the first words that are values in its body. It is enough to give some of these words.
    The first `skip` matching steps are ignored.

    The run pauses before the outputs of the step take effect, so the faults that directly follow this move apply to
    those outputs. The exception is a `Crash` or `Restart` with `when="now"`, which lets the outputs take effect first.
    """

    node: str
    kind: str
    ms: Ms = 10_000
    skip: Annotated[int, Meta(ge=0)] = 0

    def __str__(self) -> str:
        does = f"{self.kind}s" if self.kind in get_args(Moment) else f'sends "{self.kind}"'
        again = f" in {self.skip + 1} steps" if self.skip else ""
        return f"time passes until {self.node} {does}{again}, at most for {self.ms} ms"


class Settle(_Move, frozen=True):
    """Time passes until the faults so far have ended, and the group has done all that it was asked for."""

    def __str__(self) -> str:
        return "the group settles"


class _OnLink(_Move, frozen=True):
    source: str
    dest: str
    ms: Ms

    @property
    def _link(self) -> str:
        return _link(self.source, self.dest)


def _link(source: str, dest: str) -> str:
    return ("" if source == ANY else f" from {source}") + ("" if dest == ANY else f" to {dest}")


class Delay(_OnLink, frozen=True):
    """The packets that are sent on a link in the next `ms` milliseconds are held back, and then arrive in order."""

    def __str__(self) -> str:
        if self.source == HARNESS:
            return f"views and suspicions for {self.dest} are held back for {self.ms} ms"
        return f"packets{self._link} are held back for {self.ms} ms"


class Lose(_OnLink, frozen=True):
    """All packets that are sent on a link in the next `ms` milliseconds are lost."""

    def __str__(self) -> str:
        return f"packets{self._link} are lost for {self.ms} ms"


class Drop(_Move, frozen=True):
    """One packet on a link is lost: the next one, or the one after `skip` others.

    A packet that an earlier `Drop`, `Reorder` or `Duplicate` affects is not counted.
    """

    source: str
    dest: str
    skip: Annotated[int, Meta(ge=0)] = 0

    def __str__(self) -> str:
        if self.skip:
            return f"of the next {self.skip + 1} packets{_link(self.source, self.dest)}, the last is lost"
        return f"the next packet{_link(self.source, self.dest)} is lost"


class Reorder(_OnLink, frozen=True):
    """The next packet on a link takes `ms` longer, and others overtake it."""

    def __str__(self) -> str:
        return f"the next packet{self._link} is {self.ms} ms late"


class Duplicate(_OnLink, frozen=True):
    """The next packet on a link arrives a second time, `ms` later."""

    def __str__(self) -> str:
        return f"the next packet{self._link} arrives again after {self.ms} ms"


class Redeliver(_Move, frozen=True):
    """A copy of an earlier packet on a link arrives now.

    The copy is of the latest packet whose `type` is `kind`. With `skip`, that many of the latest such packets are
    passed over. Packets that are still in flight do not count. Lost packets count if the fault `reorder` is allowed,
    and then arrive after all.
    """

    source: str
    dest: str
    kind: str
    skip: Annotated[int, Meta(ge=0)] = 0

    def __str__(self) -> str:
        which = f"last but {self.skip}" if self.skip else "last"
        return f'a copy of an earlier "{self.kind}"{_link(self.source, self.dest)} arrives (the {which})'


class Partition(_Move, frozen=True):
    """No packet passes between the nodes in `side` and the other nodes for `ms` milliseconds.

    With `suspected`, the two sides also suspect each other during that time. In a log with the feature `connections`,
    `suspected` means that the nodes learn at once that their connections are broken.
    """

    side: tuple[str, ...]
    ms: Ms
    suspected: bool = False

    def __str__(self) -> str:
        noticed = ", and the sides suspect each other" if self.suspected else ""
        return f"a partition separates {', '.join(self.side)} for {self.ms} ms{noticed}"


class Crash(_Move, frozen=True):
    """A node crashes for good: now, or in its next step that sends, delivers, installs or stores something.

    `when` is "now", "send", "deliver", "install" or "store". If the node crashes in a step, only its packets to the
    nodes in `reaching` are sent. With `after_packets=n`, such a packet must also be among the first n packets of the
    step. The crash is detected after `ms` milliseconds.
    """

    node: str
    when: Moment = "now"
    reaching: tuple[str, ...] = ()
    ms: Ms = 1
    after_packets: Annotated[int, Meta(ge=1)] | UnsetType = UNSET

    def __str__(self) -> str:
        detected = f"; that is detected after {self.ms} ms" if self.ms > 1 else ""
        return _crash_sentence(self) + detected


class Restart(_Move, frozen=True):
    """A node crashes, as with `Crash`, and comes back after `ms` with what it has stored.

    With `when="store"`, it crashes just before a `store`, so that the last `lost` stores of the step are lost, or all
    if it has fewer.
    """

    node: str
    when: Moment = "now"
    reaching: tuple[str, ...] = ()
    ms: Ms = 1
    lost: Annotated[int, Meta(ge=1)] = 1
    after_packets: Annotated[int, Meta(ge=1)] | UnsetType = UNSET

    def __str__(self) -> str:
        return f"{_crash_sentence(self)}; it restarts after {self.ms} ms"


def gets_out(crash: Crash | Restart, dest: str, earlier: int) -> bool:
    """Return whether a packet to ``dest`` is still sent in the step in which its sender crashes.

    ``earlier`` is the number of packets that precede it in the step.
    """
    return dest in crash.reaching and (crash.after_packets is UNSET or earlier < crash.after_packets)


def _crash_sentence(crash: Crash | Restart) -> str:
    if crash.when == "now":
        return f"{crash.node} crashes"
    packets = f"reach only {', '.join(crash.reaching)}" if crash.reaching else "are not sent"
    if crash.reaching and crash.after_packets is not UNSET:
        packets += f", and only up to packet number {crash.after_packets}"
    if crash.when == "store":
        count = crash.lost if isinstance(crash, Restart) else 1
        stores = f"the last {count} stores of a step, or all that it has" if count > 1 else "it stores"
        return f"{crash.node} will crash just before {stores}; the earlier packets of that step {packets}"
    return f"{crash.node} will crash in its next step that {crash.when}s, whose packets {packets}"


class Suspect(_Move, frozen=True):
    """A running node is wrongly suspected for `ms` milliseconds, by the node `by` or by all nodes.

    At the level `views`, the harness instead gives a view that excludes the node, and stops the node after `ms`.
    """

    node: str
    ms: Ms
    by: str = ANY

    def __str__(self) -> str:
        return f"{self.node} is wrongly suspected{'' if self.by == ANY else f' by {self.by}'} for {self.ms} ms"


LinkFault = Delay | Lose | Drop | Reorder | Duplicate
GroupRequest = Multicast | Burst | Flush | Join | Leave
LogRequest = Propose | Commit | Read | Compact | AddNode | RemoveNode
Request = GroupRequest | LogRequest
Move = Request | Wait | Until | Settle | LinkFault | Redeliver | Partition | Heal | Crash | Restart | Suspect
"""Any move."""

FAULT_OF: Final[dict[type, str]] = {
    Delay: "delay",
    Lose: "loss",
    Drop: "loss",
    Reorder: "reorder",
    Duplicate: "duplicate",
    Redeliver: "duplicate",
    Partition: "partition",
    Heal: "loss",
    Crash: "crash",
    Restart: "crash",
    Suspect: "suspicion",
}
"""The name of the fault that each kind of move needs."""
_FEATURE_OF: Final[dict[type, str]] = {
    Flush: "flush",
    Leave: "leave",
    Restart: "restart",
    Read: "read",
    Compact: "compact",
    AddNode: "membership",
    RemoveNode: "membership",
}


class Scenario(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """The number of nodes in the first view, and the moves. It determines the run of a deterministic program.

    Each `seed`, from 0 to 20,000, gives the nodes other seeds for their random numbers.
    """

    nodes: Annotated[int, Meta(ge=2, le=NODES_MAX)]
    moves: Annotated[tuple[Move, ...], Meta(max_length=MOVES_MAX)]
    seed: Annotated[int, Meta(ge=0, le=SEED_MAX)] = 0


def node_names(count: int) -> tuple[str, ...]:
    """Return the names of the first ``count`` nodes: n1, n2 and so on."""
    return tuple(f"n{number}" for number in range(1, count + 1))


def why_impossible(move: Move, settings: Settings, features: Sequence[str]) -> str:
    """Return why the settings or the program's features rule out a move, or an empty string if they allow it."""
    if settings.level == LOG and isinstance(move, GroupRequest):
        return "the level log does not have this move"
    if settings.level != LOG and isinstance(move, LogRequest | Heal):
        return "only the level log has this move"
    needed = _FEATURE_OF.get(type(move))
    if needed and needed not in settings.used_features(features):
        if needed in features:
            return f"the level {settings.level} does not use the feature {needed}"
        return f"the program does not declare the feature {needed}"
    if (fault := FAULT_OF.get(type(move))) and fault not in settings.possible_faults(features):
        if fault == "suspicion" and not settings.reaches("views"):
            return f"the level {settings.level} has no fault 'suspicion'"
        if fault in settings.possible_faults():
            return f"connections rule out the fault {fault!r}"
        return f"the settings do not name the fault {fault!r}"
    if isinstance(move, Multicast | Burst) and move.primitive not in settings.used_primitives(features):
        return f"the primitives of this test are only {', '.join(settings.used_primitives(features))}"
    return "nodes join only at the level state" if isinstance(move, Join) and not settings.reaches("state") else ""


def ineffective_arguments(scenario: Scenario, settings: Settings) -> list[str]:
    """Return a warning for each argument of a scenario or its settings that has no effect."""
    found = []
    if settings.nodes not in (None, scenario.nodes):
        found.append(f"`nodes` of the settings has no effect, because the scenario begins with {scenario.nodes}")
    for move in scenario.moves:
        if isinstance(move, Crash | Restart) and move.reaching and move.when == "now":
            found.append(f'`reaching` of {type(move).__name__} has no effect with when="now"')
        if isinstance(move, Crash | Restart) and move.after_packets and not move.reaching:
            found.append(f"`after_packets` of {type(move).__name__} has no effect without `reaching`")
        if isinstance(move, Restart) and move.lost > 1 and move.when != "store":
            found.append('`lost` of Restart has no effect without when="store"')
        can_notice = settings.level == LOG or "suspicion" in settings.possible_faults()
        if isinstance(move, Partition) and move.suspected and not can_notice:
            found.append("`suspected` of Partition has no effect without the fault 'suspicion'")
    return found


def unknown_nodes(scenario: Scenario) -> list[str]:
    """Return the names in the moves that no node of the scenario can have."""
    joins = sum(isinstance(move, Join | AddNode) for move in scenario.moves)
    known = {ANY, HARNESS, *node_names(scenario.nodes + min(joins, JOINS_MAX))}
    named: list[str] = []
    for move in scenario.moves:
        named += [getattr(move, field, ANY) for field in ("node", "source", "dest", "by", "member")]
        named += [name for field in ("side", "reaching", "nodes") for name in getattr(move, field, ())]
    return sorted({*named} - known)
