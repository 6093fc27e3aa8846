"""The step rules of StateTransfer: what a packet may say, who takes a snapshot, and who may wait.

A packet may be repeated, and sent as late as the guarantees of progress allow. Packets within a site show in no effect,
so only the guarantees check a transfer between two of its processes.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from attrs import define, field

from models.protocols.state_transfer.guarantees import Guarantees
from models.protocols.state_transfer.service import Join
from models.search.step_rules import require, require_equal
from vsync.effects import ForProcess, GiveState, InstallView, OpenBulk, SendToSite, StateLost, TakeState, TransferEffect
from vsync.messages import BlockReceived, StateAsked, StateBlock, StateDeclined, TransferDone, TransferPacket
from vsync.protocols.state_transfer import Limits, StateTransferMachine
from vsync.types import Address


@define
class Served:
    """A request that has reached its donor, the most blocks that the joiner has said it has, and the last sent one."""

    request: StateAsked
    acknowledged: int = 0
    sent: int = 0


@define
class Transfer:
    """What the packets have shown of one join."""

    request: StateAsked | None = None  # the last that the joiner has sent
    has: int = 0  # how many blocks of that donor have arrived
    total: int = 0
    declined: set[Address] = field(factory=set)
    served: dict[Address, Served] = field(factory=dict)  # by donor
    knows_done: set[Address] = field(factory=set)  # sites


class StepRules:
    """Follows each join through its packets."""

    def __init__(self, guarantees: Guarantees, limits: Limits) -> None:
        self.guarantees, self.service, self.limits = guarantees, guarantees.service, limits
        self.transfers: dict[Join, Transfer] = defaultdict(Transfer)
        self.given: set[Join] = set()

    # -- Inputs ---------------------------------------------------------------------------------

    def arrives(self, site: Address, packet: TransferPacket) -> None:
        transfer = self.transfers[packet.joiner, packet.group, packet.view]
        match packet:
            case StateAsked(donor=donor) | BlockReceived(donor=donor):
                if isinstance(packet, StateAsked):
                    transfer.served.setdefault(donor, Served(packet))
                transfer.served[donor].acknowledged = max(transfer.served[donor].acknowledged, packet.next)
            case StateBlock(number=number, total=total):
                if transfer.request and (packet.transfer, number) == (transfer.request.transfer, transfer.has + 1):
                    transfer.has, transfer.total = number, total
            case StateDeclined(donor=donor):
                transfer.declined.add(donor)
            case TransferDone():
                transfer.knows_done.add(site)

    def loses_blocks(self, process: Address, group: Address) -> None:
        """A bulk channel breaks, and the driver keeps no block. That does not matter once all are there."""
        for (p, g, _), transfer in self.transfers.items():
            if (p, g) == (process, group) and transfer.has < transfer.total:
                transfer.has = 0

    # -- Effects --------------------------------------------------------------------------------

    def check(self, machine: StateTransferMachine, effects: Sequence[TransferEffect]) -> None:
        """Check the effects of an input, after the processes have seen theirs."""
        site = machine.who
        for effect in effects:
            if isinstance(effect, TakeState | GiveState | StateLost | ForProcess):
                runs, sentence = effect.process in self.service.running, "{} has crashed, but is given {}"
                require("StateTransferMachine.process_crashed", runs, sentence, effect.process, effect)
            match effect:
                case SendToSite(to=to, payload=packet) if isinstance(packet, TransferPacket):
                    self.check_packet(site, to, packet)
                case OpenBulk(to=to, process=process, blocks=blocks, from_block=first):
                    has = {"to": to, "process": process, "from_block": first, "last block": blocks[-1].number}
                    due = blocks[0].joiner.at, blocks[0].joiner, blocks[0].number, blocks[0].total
                    sentence = "{} opens a bulk channel that does not take all remaining blocks to their joiner"
                    require_equal("Donor.send_block", has, dict(zip(has, due, strict=True)), sentence, site)
                    for block in blocks if to != site else ():
                        self.check_block(site, block, is_bulk=True)
                case GiveState(process=process, group=group, view=view):
                    self.given.add((process, group, view))
                case TakeState():
                    self.check_snapshot(machine, effect)
                case ForProcess(process=process, effect=InstallView(view=seen, group=Address() as group)):
                    self.check_view(process, group, seen.id)
                case _:
                    pass

    def younger_joiners(self, process: Address, group: Address, view: int) -> list[Address]:
        since = self.service.view(group, view).since
        return [p for p in [*since][[*since].index(process) + 1 :] if since[p] == view > 1]

    def check_snapshot(self, machine: StateTransferMachine, asked: TakeState) -> None:
        process, group, view = asked.process, asked.group, asked.view
        joiners = self.younger_joiners(process, group, view)
        times = sum((t.process, t.group, t.view) == (process, group, view) for t in self.guarantees.taken)
        sentence = "{} is asked for its state at view {} of {}, although {}"
        require("StateTransfer!HearView", joiners, sentence, process, view, group, "no younger member joins there")
        require("StateTransfer!HearView", times == 1, sentence, process, view, group, "it was asked for that before")
        first, is_oldest = (
            {*machine.first_asked_by(process, group, view)},
            not self.service.elders(process, group, view),
        )
        waiting = {p for p in joiners if self.guarantees.waits(process.at, p, group, view)}
        sentence = "{} says that {} will ask it first, but the joiners {} of view {} of {} first ask the oldest member"
        is_right = waiting <= first <= {*joiners} if is_oldest else not first
        require("StateTransferMachine.first_asked_by", is_right, sentence, process, first, joiners, view, group)

    def check_view(self, process: Address, group: Address, view: int) -> None:
        state = self.guarantees.states.get((process, group))
        if state and state.since <= view and (process, group, view) not in self.given:
            joiners = self.younger_joiners(process, group, view)
            if waiting := [p for p in joiners if self.guarantees.waits(process.at, p, group, view)]:
                has_taken = any((t.process, t.group, t.view) == (process, group, view) for t in self.guarantees.taken)
                sentence = "{} sees view {} of {} without being asked for its state, which the joiners {} may need"
                require("StateTransfer!HearView", has_taken, sentence, process, view, group, waiting)

    # -- Packets --------------------------------------------------------------------------------

    def check_packet(self, site: Address, to: Address, packet: TransferPacket) -> None:
        joiner, group, view = join = packet.joiner, packet.group, packet.view
        transfer, elders = self.transfers[join], {elder.at for elder in self.service.elders(*join)}
        ends = (to, site) if isinstance(packet, StateBlock | StateDeclined) else (site, to)
        sentence = "{} sends {} to {}, but it must go between the joiner's site and another with an elder"
        require("StateTransfer!Genuine", joiner.at == ends[0] != ends[1] in elders, sentence, site, packet, to)
        match packet:
            case StateAsked():
                self.check_request(site, transfer, packet)
            case BlockReceived(donor=donor, next=blocks):
                is_true = transfer.request and transfer.request.donor == donor and blocks <= transfer.has
                sentence = "{} acknowledges {} blocks to {}, but has not got so many of that donor"
                require("StateTransfer!ReceiveBlock", is_true, sentence, joiner, blocks, donor)
            case StateBlock():
                self.check_block(site, packet, is_bulk=False)
            case StateDeclined(donor=donor, left=left):
                source, sentence = "StateTransfer!Decline", "{} declines to serve {} in {}, although {}"
                require(source, donor in transfer.served, sentence, donor, joiner, group, "it was not asked")
                is_member = self.service.stays(site, donor, group, view)
                require(source, not is_member, sentence, donor, joiner, group, "it is still a member")
                has_state = donor in self.guarantees.keepers(group, view)
                require(source, not has_state, sentence, donor, joiner, group, "it has handed over that state")
                first = next(e.view.id for e in self.service.histories[group][view:] if donor not in e.since)
                require(source, left == first, "{} says that it has left in view {}, instead of {}", donor, left, first)
            case TransferDone():
                sentence = "{} tells {} that it is done, but has no state of {} yet"
                is_done = join in self.guarantees.begun
                require("StateTransfer!Complete", is_done, sentence, joiner, to, group)

    def check_request(self, site: Address, transfer: Transfer, packet: StateAsked) -> None:
        source, donor, before = "StateTransfer!Ask", packet.donor, transfer.request
        joiner, group, view = join = packet.joiner, packet.group, packet.view
        waits = joiner in self.service.running and self.guarantees.waits(site, *join)
        sentence = "{} asks {} for the state of {}, although it has that, or has left or crashed"
        require(source, waits and not 0 < transfer.total == transfer.has, sentence, joiner, donor, group)
        elders, others = self.service.elders(*join), self.service.heard[site].sites - {site}
        for older in elders[: elders.index(donor)]:
            has_nothing = older in transfer.declined or older.at not in others
            sentence = "{} asks {} for the state of {}, but the older {} is in its view, or its site may keep the state"
            is_out = has_nothing and not self.service.stays(site, older, group, view)
            require(source, is_out, sentence, joiner, donor, group, older)
        if before and before.donor != donor:
            sentence = "{} gives its request to {} the same `transfer` as that to {}, so their blocks look alike"
            require(source, packet.transfer != before.transfer, sentence, joiner, donor, before.donor)
            transfer.has = transfer.total = 0
        sentence = "{} asks {} for the blocks after number {}, but has {} blocks of that donor"
        require(source, packet.next == transfer.has, sentence, joiner, donor, packet.next, transfer.has)
        transfer.request = packet

    def check_block(self, site: Address, block: StateBlock, *, is_bulk: bool) -> None:
        joiner, group, view = join = block.joiner, block.group, block.view

        def check(holds: object, fault: str, *values: object) -> None:
            sentence = "{} sends block {} of the state of {} to {}, " + fault
            require("StateTransfer!SendBlock", holds, sentence, site, block.number, group, joiner, *values)

        transfer, limits = self.transfers[join], self.limits
        asked = [s for donor, s in transfer.served.items() if (donor.at, s.request.transfer) == (site, block.transfer)]
        check(asked, "but has no request with transfer={}", block.transfer)
        check(site not in transfer.knows_done and self.service.stays(site, *join), "which it knows to be done or gone")
        served = asked[0]
        check(block.number <= max(served.sent, served.acknowledged) + 1, "but has not sent the one before")
        is_in_window = is_bulk or block.number <= served.acknowledged + limits.window
        check(
            is_in_window, "although only {} are acknowledged and the window is {}", served.acknowledged, limits.window
        )
        size = limits.bulk_piece_bytes_max if is_bulk else limits.piece_bytes_max
        check(len(block.data) <= size, "with {} bytes instead of at most {}", len(block.data), size)
        if not served.sent:
            elders, since = self.service.elders(*join), self.service.view(group, view).since
            for older in elders[elders.index(served.request.donor) + 1 :]:
                waits = self.guarantees.waits(site, older, group, since[older])
                check(not waits, "before the older joiner {} has its state", older)
            for taken in self.guarantees.taken:
                if (taken.process, taken.group, taken.view) == (served.request.donor, group, view):
                    is_large = sum(map(len, taken.blocks)) >= limits.bulk_bytes_min
                    check(is_bulk == is_large, "but a state takes a bulk channel just if it has bulk_bytes_min bytes")
        served.sent = max(served.sent, block.number)

    # -- Between the inputs ---------------------------------------------------------------------

    def check_waiting(self, machine: StateTransferMachine) -> None:
        """A process waits only before a view that adds it, for its welcome or its state, and its site says so."""
        site, guarantees = machine.who, self.guarantees
        waiting = {process: due[0] for process, due in guarantees.due.items() if due and process.at == site}
        is_right = machine.waiting() == waiting.keys() and machine.anyone_waits() == bool(waiting)
        sentence = "{} says that {} wait, but those with buffered events are {}"
        require("StateTransferMachine.waiting", is_right, sentence, site, machine.waiting(), {*waiting})
        for process, due in waiting.items():
            event, group = due.effect.effect, min(due.groups)
            lacks_state = isinstance(event, InstallView) and guarantees.waits(site, process, group, event.view.id)
            sentence = "{} does not see {}, although it waits for no welcome and no state there"
            require("Inbox", lacks_state or due.effect in guarantees.unwelcomed.values(), sentence, process, due)

    def at_rest(self, machine: StateTransferMachine) -> None:
        for name, member in machine.snapshot().items():
            left = {what: member[what] for what in ("buffered", "blocks", "total", "donor", "sources") if member[what]}
            require("StateTransfer!Complete", not left, "the member {} has its state, but keeps {}", name, left)
