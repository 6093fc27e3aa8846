"""Describes each move of the simulator in one sentence."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, assert_never

from vsync.sim.environment import moves
from vsync.sim.environment.moves import Move
from vsync.sim.replaying.replay import Step


def describe_step(step: Step) -> str:
    """Describe the move of a step, even if only another version can make it."""
    if step.move is not None:
        return describe_move(step.move)
    match step.fields:
        case {"move": "multicast", "process": process, "payload": payload}:
            return f"Process {process} multicasts {payload!r}"
        case {"move": "leave_group", "process": process}:
            return f"Process {process} leaves the group"
    fields = {name: value for name, value in step.fields.items() if name not in ("move", "at_ms")}
    return f"Unknown move {step.fields['move']} {shown(fields)}"


def describe_move(move: Move) -> str:
    """Describe a move in one sentence."""
    match move:
        case moves.Bootstrap():
            return f"The system starts with the sites {_names(move.sites)}"
        case moves.StartInitialSite():
            return f"Site {move.site} starts, one of the initial sites {_names(move.sites)}"
        case moves.Arrive():
            return f"A packet from {move.source} arrives at {move.destination}"
        case moves.Delay():
            return f"Packets from {move.source} to {move.destination} are delayed by {move.delay_ms} ms"
        case moves.ArriveDatagram():
            return f"Datagram {move.datagram} from {move.source} arrives at {move.destination}"
        case moves.LoseDatagram():
            return f"Datagram {move.datagram} from {move.source} to {move.destination} is lost"
        case moves.DuplicateDatagram():
            return f"Datagram {move.datagram} from {move.source} to {move.destination} is duplicated"
        case moves.DamageDatagram():
            return f"Datagram {move.datagram} from {move.source} to {move.destination} is corrupted"
        case moves.Cut():
            return f"The channel from {move.source} to {move.destination} is cut"
        case moves.Heal():
            return f"The channel from {move.source} to {move.destination} is healed"
        case moves.Clog():
            extra = f"{move.delay_ms} ms of extra latency"
            return f"The channel from {move.source} to {move.destination} has {extra} for {move.lasts_ms} ms"
        case moves.Pause():
            return f"Site {move.site} is paused"
        case moves.Resume():
            return f"Site {move.site} resumes"
        case moves.Overload():
            return f"Site {move.site} is overloaded for {move.lasts_ms} ms: it takes one step every {move.step_ms} ms"
        case moves.Fire():
            return f"The timer {move.timer} of {move.owner} fires"
        case moves.StartProcess():
            return f"Process {move.process} starts"
        case moves.StartSite():
            return f"Site {move.site} starts and asks {_names(move.contacts)} to admit it"
        case moves.CreateGroup():
            return f"Process {move.process} creates the group {move.name!r}"
        case moves.JoinGroup():
            return f"Process {move.process} asks to join the group {move.name!r}"
        case moves.AddMember():
            return f"Process {move.process} adds process {move.other} to the group {move.group}"
        case moves.KillGroup():
            return f"Process {move.process} kills the group {move.group}"
        case moves.ConfigureGroup():
            return f"Process {move.process} configures the group {move.group}: {move.key} = {move.value!r}"
        case moves.Multicast():
            how = f"{move.kind.upper()}{', more follow' if move.more else ''}"
            return f"Process {move.process} multicasts {move.payload!r} to {_names(move.to)} ({how})"
        case moves.CallFlush():
            return f"Process {move.process} calls flush (ticket {move.ticket})"
        case moves.CallWrongly():
            return f"Process {move.process} makes an invalid call: {move.call}"
        case moves.ArriveBlock():
            return f"A block of the state of {move.group} arrives at process {move.process}, over a bulk channel"
        case moves.BreakBulk():
            lost = "the remaining blocks are" if move.kept else "all blocks are"
            return f"The bulk channel with the state of {move.group} to process {move.process} breaks: {lost} lost"
        case moves.LeaveGroup():
            return f"Process {move.process} leaves the group {move.group}"
        case moves.CrashProcess():
            return f"Process {move.process} crashes"
        case moves.CrashSite():
            lost = "; ".join(_lost(packets, to) for to, packets in move.lost)
            return f"Site {move.site} crashes{f': {lost}' if lost else ''}"
        case moves.CrashDuring():
            return (
                f"Site {move.site} will crash in its next step, after {move.effects} effect{'s' * (move.effects != 1)}"
            )
        case moves.Suspect():
            return f"Site {move.site} suspects site {move.suspected}"
        case moves.Trust():
            return f"Site {move.site} trusts site {move.suspected} again"
        case moves.Reply():
            return f"Process {move.process} replies {move.value!r} to process {move.other}"
        case moves.Monitor():
            return f"{move.owner} monitors {_names(move.of) if move.of else 'all sites'} (ticket {move.ticket})"
        case moves.CancelMonitor():
            return f"The monitor {move.ticket} of site {move.site} is cancelled"
        case moves.HandOverState():
            return f"Process {move.process} hands over its state of {move.group}"
        case moves.WithholdState():
            return f"Process {move.process} withholds its state of {move.group}"
        case moves.Restrict():
            return f"Site {move.site} may vote out {_names(move.excludable)}, and spares {_names(move.spared)}"
        case moves.ChangeNodes():
            return f"Site {move.site} asks for a list of nodes with the voters {_names(move.voters)}"
        case moves.CountOn():
            return f"Site {move.site} summons {_names(move.witnesses)} as witnesses, and evicts {_names(move.evicted)}"
        case _:
            assert_never(move)


def shown(value: Any) -> str:
    """Format a value of a trace more briefly than JSON does; a view is shown as its number and members."""
    match value:
        case None:
            return "none"
        case {"id": number, "sites": list(sites), "group": group, "members": list(members)}:
            return f"site view {number} [{_names(sites)}] with group view {group} [{_names(members)}]"
        case {"id": number, "members": list(members)}:
            return f"view {number} [{_names(members)}]"
        case {"ballot": ballot, "view": view}:
            return f"ballot {ballot} for {shown(view)}"
        case dict():
            return "{" + ", ".join(f"{name}: {shown(item)}" for name, item in value.items()) + "}"
        case list() | tuple():
            return "[" + ", ".join(shown(item) for item in value) + "]"
        case _:
            return str(value)


def _lost(packets: int, to: object) -> str:
    return f"the last packet to {to} is lost" if packets == 1 else f"the last {packets} packets to {to} are lost"


def _names(values: Iterable[object]) -> str:
    return ", ".join(str(value) for value in values) or "nobody"
