"""State transfer: a process that joins a group gets the state that one member had at the view that adds it.

The state is sent in blocks of any size, while the other members continue. When a view has joiners, each older member
takes a snapshot of its state. Deliveries to a joiner are buffered until it has its state, so it applies each update
once: those before the view are in the snapshot, and those after it are in the buffer.

1. The joiner asks its elders (the members that were in the group before it) one at a time, oldest first.
2. This donor sends the blocks, at most a window ahead of the acknowledgements. If the state is large, it hands the
   blocks to a bulk channel instead.
3. When the joiner has all blocks, it gets its state, and then the buffered events in order. It tells its elders, which
   forget a snapshot when no joiner needs it any more.

A joiner takes all blocks from one donor. Suppose that it has two blocks from A when A's site fails, and asks B for the
third and later ones. Members split their states as they like, and may have delivered concurrent messages in different
orders, so the result could have one entry twice and lack another. The joiner therefore discards its blocks, and starts
over with the next elder.

When a member leaves or crashes, its site keeps its snapshots for as long as a joiner needs them. If the process crashes
before it has handed over its state, the site declines the requests for it.

The joiners of a group are served one at a time, oldest first. If a joiner has no elder left to ask, the state is lost
(``StateLost``). The joiner then starts with a new state, like the creator of a group, and serves the younger members.

- ``member``: one member of one group, and how it reacts to views. Begin here, beside the specification.
- ``joiner``, ``donor``: the actions of that member when it gets the state, and when it gives it.
- ``local_members``: all members of a site, and which of them gets each view and packet.
- ``machine``: the inputs of a site, and their validation.
- ``inbox``: the events that are buffered for a process, from all its groups.
- ``blocks``: snapshots, how they are split into packets, and the limits on their size.

Real nodes normally send only the name of the donor through this protocol. The state itself follows on a connection of
its own (``vsync.node.site.transfers``), and the application saves and loads it in ``vsync.node.client.state``.

This package is internal.

Spec: StateTransfer.
Paper: Birman and Joseph 1987, section 3.8 (join_and_xfer).
"""

from vsync.protocols.state_transfer.blocks import BULK_BYTES_MIN, WINDOW, Blocks, Limits, Snapshot
from vsync.protocols.state_transfer.donor import Request
from vsync.protocols.state_transfer.machine import StateTransferMachine
from vsync.protocols.state_transfer.member import MemberMachine

__all__ = [
    "BULK_BYTES_MIN", "WINDOW", "Blocks", "Limits", "MemberMachine", "Request", "Snapshot", "StateTransferMachine",
]  # fmt: skip
