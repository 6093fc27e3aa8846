"""Moves: the steps of the environment, as values.

Each move is written into the trace when it is made. Making the same moves again gives the same run, so a run can be
replayed without its seed.

Spec: the environment's actions of Flush, SiteViews and Groups (Crash, Lose, Suspect, Trust, Ask); the requests of
processes; the arrival of packets; and the fate of datagrams (Network, with the guarantee "lossy": Take, Lose, Repeat).
"""

from __future__ import annotations

import hashlib
from typing import Any

import attrs
from attrs import frozen

from vsync.errors import InputError, VsyncError
from vsync.symbol_table import SymbolTable
from vsync.types import Address


class ImpossibleMove(InputError):
    """A move cannot be made in the present state of the world, for instance because its site has crashed."""


@frozen(kw_only=True)
class Bootstrap:
    """The system starts with these sites."""

    sites: tuple[Address, ...]


@frozen(kw_only=True)
class StartInitialSite:
    """One of the sites of the first view starts; the others may start earlier or later."""

    site: Address
    sites: tuple[Address, ...]


@frozen(kw_only=True)
class Arrive:
    """The next packet from one site to another arrives."""

    source: Address
    destination: Address


@frozen(kw_only=True)
class Delay:
    """The packets in flight from one site to another are delayed by this time."""

    source: Address
    destination: Address
    delay_ms: int


@frozen(kw_only=True)
class ArriveBlock:
    """The next block of a group's state arrives at a joiner, through its bulk channel."""

    process: Address
    group: Address


@frozen(kw_only=True)
class BreakBulk:
    """The bulk channel to a joiner breaks; the joiner keeps the received blocks, or loses them."""

    process: Address
    group: Address
    kept: bool


@frozen(kw_only=True)
class ArriveDatagram:
    """The datagram with this number arrives."""

    source: Address
    destination: Address
    datagram: int


@frozen(kw_only=True)
class LoseDatagram:
    """The datagram with this number is lost."""

    source: Address
    destination: Address
    datagram: int


@frozen(kw_only=True)
class DuplicateDatagram:
    """The datagram with this number is duplicated; the copy gets the next free number."""

    source: Address
    destination: Address
    datagram: int


@frozen(kw_only=True)
class DamageDatagram:
    """The datagram with this number is truncated to ``left`` bytes, and one of its bits is flipped."""

    source: Address
    destination: Address
    datagram: int
    left: int
    bit: int


@frozen(kw_only=True)
class Cut:
    """The channel from one site to another is cut: packets wait, datagrams are lost."""

    source: Address
    destination: Address


@frozen(kw_only=True)
class Heal:
    """The channel from one site to another works again."""

    source: Address
    destination: Address


@frozen(kw_only=True)
class Clog:
    """The channel from one site to another is slow for a while."""

    source: Address
    destination: Address
    delay_ms: int
    lasts_ms: int


@frozen(kw_only=True)
class Pause:
    """A site pauses with all its processes. Packets and timers for it wait."""

    site: Address


@frozen(kw_only=True)
class Resume:
    """A paused site resumes."""

    site: Address


@frozen(kw_only=True)
class Overload:
    """A site is slow for a while: it takes its packets and timers one at a time, at fixed intervals."""

    site: Address
    step_ms: int
    lasts_ms: int


@frozen(kw_only=True)
class Fire:
    """A timer of a site fires."""

    owner: Address
    timer: str


@frozen(kw_only=True)
class StartProcess:
    """A process starts at its site, in no group."""

    process: Address


@frozen(kw_only=True)
class StartSite:
    """A site starts, as a new site or a new incarnation, and asks its contacts to add it to their view."""

    site: Address
    contacts: tuple[Address, ...]


@frozen(kw_only=True)
class CreateGroup:
    """A process creates a group with this name."""

    process: Address
    name: str
    credentials: str = ""


@frozen(kw_only=True)
class JoinGroup:
    """A process asks to join the group with this name; with ``create``, it creates the group if there is none."""

    process: Address
    name: str
    credentials: str = ""
    create: bool = True
    with_state: bool = False


@frozen(kw_only=True)
class LeaveGroup:
    """A process leaves a group."""

    process: Address
    group: Address


@frozen(kw_only=True)
class AddMember:
    """A member adds another process to its group."""

    process: Address
    other: Address
    group: Address


@frozen(kw_only=True)
class KillGroup:
    """A process stops all members of a group. One that is no member shows the ``credentials_digest`` of the group."""

    process: Address
    group: Address
    digest: str = ""


@frozen(kw_only=True)
class ConfigureGroup:
    """A process sets a part of the configuration of a group."""

    process: Address
    group: Address
    key: str
    value: str


@frozen(kw_only=True)
class Multicast:
    """A process multicasts a message or text to groups and processes.

    ``cached`` has the numbers of the group views that it knows, which may be stale. ``more`` announces that its
    next move is another multicast, so that the site can batch them; nodes do that for consecutive calls.
    """

    process: Address
    to: tuple[Address, ...]
    payload: str | SymbolTable
    kind: str = "cbcast"
    cached: tuple[tuple[Address, int], ...] = ()
    more: bool = False


@frozen(kw_only=True)
class CallFlush:
    """A process calls ``flush``, which returns when its multicasts are stable."""

    process: Address
    ticket: int


@frozen(kw_only=True)
class Reply:
    """A process sends text to another one, over the link alone."""

    process: Address
    other: Address
    value: str


@frozen(kw_only=True)
class Monitor:
    """A process or a site sets a monitor, which reports changes of membership. ``ticket`` identifies the monitor.

    ``of`` says what is monitored: a group, or a group and one process in it. To monitor the sites, ``of`` is empty. To
    monitor only one node, ``of`` is a site of that node.
    """

    owner: Address
    ticket: int
    of: tuple[Address, ...] = ()


@frozen(kw_only=True)
class CancelMonitor:
    """A monitor of a site is cancelled."""

    site: Address
    ticket: int


@frozen(kw_only=True)
class HandOverState:
    """In a world with ``late_states``, a process hands over the oldest state of a group that it was asked for."""

    process: Address
    group: Address


@frozen(kw_only=True)
class WithholdState:
    """A process that has left a group says that it will not hand over the states that it was asked for."""

    process: Address
    group: Address


@frozen(kw_only=True)
class CallWrongly:
    """A process calls its site with a wrong argument; ``call`` is a name in `vsync.sim.environment.wrong_calls`."""

    process: Address
    group: Address
    call: str


@frozen(kw_only=True)
class CrashProcess:
    """A process crashes; its site notices."""

    process: Address


@frozen(kw_only=True)
class CrashSite:
    """A site crashes, with all its processes.

    ``lost`` has pairs of a destination and a number: so many of the last packets to this destination are lost, because
    the site crashed before it sent them.
    """

    site: Address
    lost: tuple[tuple[Address, int], ...] = ()


@frozen(kw_only=True)
class CrashDuring:
    """A site will crash in the middle of its next step, after this number of effects."""

    site: Address
    effects: int


@frozen(kw_only=True)
class Suspect:
    """The failure detector of a site suspects another, rightly or wrongly."""

    site: Address
    suspected: Address


@frozen(kw_only=True)
class Trust:
    """The failure detector of a site withdraws a suspicion."""

    site: Address
    suspected: Address


@frozen(kw_only=True)
class Restrict:
    """A site is told whom it may vote out, whom it must spare, and how many voters a new list of nodes needs."""

    site: Address
    excludable: tuple[Address, ...]
    spared: tuple[Address, ...] = ()
    voters_min: int = 0


@frozen(kw_only=True)
class ChangeNodes:
    """A site requests a new list of the cluster's nodes, with the number ``version``.

    The list has the nodes of ``sites``. The nodes of ``voters`` have a vote.
    """

    site: Address
    version: int
    sites: tuple[Address, ...]
    voters: tuple[Address, ...]


@frozen(kw_only=True)
class CountOn:
    """A site counts crashed sites towards its majority: ``witnesses`` answer it from their stored votes."""

    site: Address
    witnesses: tuple[Address, ...] = ()
    evicted: tuple[Address, ...] = ()


Move = (
    Bootstrap | StartInitialSite | Arrive | Delay | ArriveBlock | BreakBulk | ArriveDatagram | LoseDatagram
    | DuplicateDatagram | DamageDatagram | Cut | Heal | Clog | Pause | Resume | Overload | Fire
    | StartProcess | StartSite | CreateGroup | JoinGroup | AddMember | LeaveGroup | KillGroup | ConfigureGroup
    | Multicast | CallFlush | CallWrongly | CrashProcess | CrashSite | CrashDuring | Suspect | Trust
    | Reply | Monitor | CancelMonitor | HandOverState | WithholdState | Restrict | ChangeNodes | CountOn
)  # fmt: skip

MOVES: dict[str, type[Any]] = {
    "found": Bootstrap, "start_founder": StartInitialSite, "arrive": Arrive, "delay": Delay,
    "arrive_block": ArriveBlock, "break_bulk": BreakBulk,
    "arrive_datagram": ArriveDatagram, "lose_datagram": LoseDatagram, "duplicate_datagram": DuplicateDatagram,
    "damage_datagram": DamageDatagram, "cut": Cut, "heal": Heal, "clog": Clog, "pause": Pause, "resume": Resume,
    "overload": Overload, "fire": Fire, "start_process": StartProcess,
    "start_site": StartSite, "create_group": CreateGroup, "join_group": JoinGroup, "leave_group": LeaveGroup,
    "add_member": AddMember, "kill_group": KillGroup,
    "configure_group": ConfigureGroup, "multicast": Multicast, "call_flush": CallFlush,
    "call_wrongly": CallWrongly,
    "crash_process": CrashProcess, "crash_site": CrashSite, "crash_during": CrashDuring,
    "suspect": Suspect, "trust": Trust,
    "reply": Reply, "monitor": Monitor, "cancel_monitor": CancelMonitor,
    "hand_over_state": HandOverState, "withhold_state": WithholdState,
    "restrict": Restrict, "change_nodes": ChangeNodes, "count_on": CountOn,
}  # fmt: skip
_DIGEST = "digest "
_NAMES = {kind: name for name, kind in MOVES.items()}


def acting_site(move: Move) -> Address | None:
    """Return the site that acts in a move, itself or through a process; None if no existing site does."""
    if type(move) is ArriveDatagram or type(move) is Arrive:
        return move.destination
    if type(move) is Fire:
        return move.owner
    if type(move) is Monitor:
        return move.owner.at
    if isinstance(move, Suspect | Trust | CancelMonitor | Restrict | ChangeNodes | CountOn):
        return move.site
    process: Address | None = getattr(move, "process", None)
    return process.at if process else None


def move_name(move: Move) -> str:
    """Return the name that a trace uses for this kind of move."""
    return _NAMES[type(move)]


def move_as_json(move: Move) -> dict[str, Any]:
    """Return the move as it appears in a trace: ``{"move": name, field: value, ...}``."""
    fields = {name: _plain(value) for name, value in attrs.asdict(move, recurse=False).items()}
    if isinstance(move, CreateGroup | JoinGroup):
        fields["credentials"] = credentials_digest(move)
    elif isinstance(move, Multicast) and not move.more:
        del fields["more"]
    elif isinstance(move, KillGroup) and not move.digest:
        del fields["digest"]
    return {"move": move_name(move)} | fields


def credentials_digest(move: CreateGroup | JoinGroup) -> str:
    """Return the digest that replaces the credentials, both in the trace and in the call, so that a replay matches.

    A trace must not reveal credentials. The digest covers the name of the group, too; a digest is returned unchanged.
    """
    if not move.credentials or move.credentials.startswith(_DIGEST):
        return move.credentials
    return _DIGEST + hashlib.blake2b(f"{move.name}\n{move.credentials}".encode(), digest_size=8).hexdigest()


def move_from_json(line: dict[str, Any]) -> Move:
    """Read a move from a line of a trace.

    Raises:
        InputError: If the move is unknown, or a field is missing or invalid.
    """
    kind = MOVES.get(str(line.get("move")))
    if kind is None:
        raise InputError(f"unknown move {line.get('move')!r}; the moves are {', '.join(MOVES)}")
    given = {"more": False, "digest": ""} | line
    try:
        fields = {field.name: _READ[field.name](given[field.name]) for field in attrs.fields(kind)}
    except (KeyError, TypeError, ValueError, VsyncError) as error:
        names = ", ".join(field.name for field in attrs.fields(kind))
        raise InputError(f"the move {line['move']} has a missing or invalid field; its fields are {names}") from error
    move: Move = kind(**fields)
    return move


def _plain(value: Any) -> Any:
    if isinstance(value, tuple):
        return [_plain(item) for item in value]
    if isinstance(value, SymbolTable):
        return value.as_json()
    return str(value) if isinstance(value, Address) else value


def _addresses(value: Any) -> tuple[Address, ...]:
    return tuple(Address.parse(item) for item in value)


def _pairs(value: Any) -> tuple[tuple[Address, int], ...]:
    return tuple((Address.parse(address), int(number)) for address, number in value)


def _payload(value: Any) -> str | SymbolTable:
    return value if isinstance(value, str) else SymbolTable.from_json(value)


_READ: dict[str, Any] = (
    dict.fromkeys(
        ("sites", "contacts", "to", "of", "excludable", "spared", "voters", "witnesses", "evicted"), _addresses
    )
    | dict.fromkeys(("source", "destination", "owner", "process", "site", "suspected", "group", "other"), Address.parse)
    | dict.fromkeys(("delay_ms", "lasts_ms", "step_ms", "ticket", "effects", "datagram", "left", "bit"), int)
    | dict.fromkeys(("version", "voters_min"), int)
    | dict.fromkeys(("create", "with_state", "kept", "more"), bool)
    | dict.fromkeys(("timer", "name", "credentials", "key", "value", "kind", "call", "digest"), str)
    | {"payload": _payload}
    | dict.fromkeys(("lost", "cached"), _pairs)
)
