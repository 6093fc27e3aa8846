"""The packets of a state transfer.

Spec: StateTransfer!Packet.
"""

from __future__ import annotations

from vsync.types import Address, Natural, Ordinal, WireStruct


class StateAsked(WireStruct, frozen=True, kw_only=True, tag=0x35):
    """From a joiner to an older member: a request for the blocks of the state that the joiner lacks.

    ``view`` is the view that adds the joiner. ``next`` is how many blocks the joiner has, and ``transfer`` is how many
    other donors it has asked before.

    Spec: StateTransfer!AskPacket.
    """

    group: Address
    view: Ordinal
    joiner: Address
    donor: Address
    next: Natural
    transfer: Natural = 0


class StateBlock(WireStruct, frozen=True, kw_only=True, tag=0x34):
    """To a joiner: one block of the state, or a piece of one.

    ``number`` counts the blocks from 1, and ``total`` says how many there are. ``origin`` is the view in which the
    state was reset, or 0 if it never was. ``more`` says whether the application's block continues in the next packet.
    ``transfer`` repeats that field of the request, and the joiner ignores blocks with another value.

    Spec: StateTransfer!BlockPacket.
    """

    group: Address
    view: Ordinal
    joiner: Address
    number: Ordinal
    total: Natural
    origin: Natural
    data: bytes
    more: bool = False
    transfer: Natural = 0

    def as_json(self) -> list[int]:
        """The value as it appears in a trace."""
        return [self.view, self.number, self.total, self.origin]


class BlockReceived(WireStruct, frozen=True, kw_only=True, tag=0x32):
    """To the donor: how many blocks the joiner has.  Spec: StateTransfer!ReceivedPacket."""

    group: Address
    view: Ordinal
    joiner: Address
    donor: Address
    next: Natural


class TransferDone(WireStruct, frozen=True, kw_only=True, tag=0x33):
    """From a joiner to the older members: the joiner has its state.  Spec: StateTransfer!DonePacket."""

    group: Address
    view: Ordinal
    joiner: Address


class StateDeclined(WireStruct, frozen=True, kw_only=True, tag=0x36):
    """To a joiner: the donor has left the group, and has no state for it.

    ``left`` is the first view without the donor.  Spec: StateTransfer!DeclinedPacket.
    """

    group: Address
    view: Ordinal
    joiner: Address
    donor: Address
    left: Ordinal


TransferPacket = StateAsked | StateBlock | BlockReceived | TransferDone | StateDeclined
"""A packet of a state transfer."""
