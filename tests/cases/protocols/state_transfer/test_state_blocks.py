"""Snapshots are split into pieces that fit into packets, and a joiner gets the same blocks, whatever their sizes.

Spec: StateTransfer!Cut, StateTransfer!Assembled.
"""

from __future__ import annotations

from collections import deque

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vsync.effects import GiveState, OpenBulk, SendToSite, TakeState, TransferEffect
from vsync.errors import LocalProtocolError
from vsync.messages import StateBlock
from vsync.protocols.link import check_size
from vsync.protocols.state_transfer import StateTransferMachine
from vsync.protocols.state_transfer.blocks import BULK_BYTES_MIN, PIECE_BYTES_MAX, Blocks, Limits, Snapshot, assembled
from vsync.types import Address, Kind, View
from vsync.wire.codec import decode, encode

HERE, THERE = Address(1, 1), Address(2, 1)
OLD, NEW, GROUP = HERE.process(1), THERE.process(1), Address(1, 1, 1, Kind.GROUP)
FIRST, SECOND = View(id=1, members=(OLD,)), View(id=2, members=(OLD, NEW))


@given(
    blocks=st.lists(st.binary(max_size=40), max_size=6),
    piece=st.integers(1, 9),
    bulk_piece=st.integers(1, 30),
    bulk=st.integers(0, 60),
)
def test_the_pieces_of_a_state_make_the_same_blocks(blocks: Blocks, piece: int, bulk_piece: int, bulk: int) -> None:
    """Split into pieces and reassembled, a state has the same blocks, and no piece is too large."""
    limits = Limits(piece_bytes_max=piece, bulk_piece_bytes_max=bulk_piece, bulk_bytes_min=bulk)
    state = Snapshot(blocks, limits)
    pieces = [state.piece(number) for number in range(1, state.total + 1)]
    assert assembled(pieces) == (tuple(blocks) or (b"",))
    assert all(len(each.data) <= (bulk_piece if sum(map(len, blocks)) >= bulk else piece) for each in pieces)
    assert all(each.data for each in pieces if each.more)


def transferred(blocks: Blocks, limits: Limits) -> tuple[Blocks, list[StateBlock]]:
    """Let a process join with this state; return the state that it gets, and the packets that carried it.

    Every packet is encoded, as a link would send it.
    """
    machines = {site: StateTransferMachine(site, limits, recording=False) for site in (HERE, THERE)}
    before, everyone = View(id=0, members=()), frozenset({OLD, NEW})
    work: deque[tuple[Address, TransferEffect]] = deque()
    carried: list[StateBlock] = []
    for view, sharing in ((FIRST, frozenset({OLD})), (SECOND, everyone)):
        for site, machine in machines.items():
            running = everyone & {site.process(1)}
            work += ((site, each) for each in machine.group_view_installed(GROUP, view, before, sharing, running))
        before = view
    while work:
        site, effect = work.popleft()
        match effect:
            case TakeState(process=process, group=group, view=number):
                work += ((site, each) for each in machines[site].state_taken(process, group, number, blocks))
            case SendToSite(to=to, payload=payload):
                data = encode(payload)
                check_size(data)
                packet = decode(data)
                carried += [packet] if isinstance(packet, StateBlock) else []
                work += ((to, each) for each in machines[to].packet_received(site, packet, {GROUP}))
            case OpenBulk(to=to, blocks=sent):
                carried += sent
                work += ((to, each) for block in sent for each in machines[to].bulk_received(decode(encode(block))))
            case GiveState(blocks=given_blocks):
                return given_blocks, carried
    raise AssertionError("the joiner waits for its state, and nothing is in flight")


@pytest.mark.parametrize(
    "size",
    [
        limit + beside
        for limit in (PIECE_BYTES_MAX, 2 * PIECE_BYTES_MAX, BULK_BYTES_MIN, 2 * BULK_BYTES_MIN)
        for beside in (-1, 0, 1)
    ],
)
def test_a_state_of_any_size_arrives(size: int) -> None:
    """A state in one block arrives, at each size where the way to send it changes, and beside it."""
    given_blocks, carried = transferred((bytes(size),), Limits())
    assert given_blocks == (bytes(size),)
    assert {len(block.data) for block in carried if block.more} <= {PIECE_BYTES_MAX, BULK_BYTES_MIN}


def test_small_and_large_blocks_arrive_alike() -> None:
    """A joiner gets the blocks as the application has split them."""
    blocks = (b"", b"small", bytes(3 * PIECE_BYTES_MAX + 7), b"", b"small again")
    assert transferred(blocks, Limits())[0] == blocks


def test_a_state_that_is_too_large_is_rejected() -> None:
    """The largest state is a limit; a larger one is refused, and changes nothing: a shorter one may follow."""
    limits = Limits(state_bytes_max=100)
    for size in (99, 100):
        assert transferred((bytes(size),), limits)[0] == (bytes(size),)
    machine = StateTransferMachine(HERE, limits, recording=False)
    machine.group_view_installed(GROUP, FIRST, View(id=0, members=()), frozenset({OLD}), {OLD})
    machine.group_view_installed(GROUP, SECOND, FIRST, frozenset({OLD, NEW}), {OLD})
    before = machine.snapshot()
    with pytest.raises(LocalProtocolError, match="101 bytes, but the limit is 100"):
        machine.state_taken(OLD, GROUP, 2, (bytes(50), bytes(51)))
    assert machine.snapshot() == before
    machine.state_taken(OLD, GROUP, 2, (bytes(50), bytes(50)))
    assert machine.snapshot() != before
