"""Everything that sites send each other, with one module for each protocol. Import the classes from here.

These classes are immutable values. ``vsync.protocols`` decides when to send them, and ``vsync.wire`` encodes them. They
nest, so that each layer reads only its own part. A multicast of a process looks like this::

    Data                     a packet: what one site sends to one other, in a given view
      Message                one multicast among sites, with its destinations and its Stamp for ordering
        ProcessMessage       its content: the sending process, and the groups and processes that it addresses
          SymbolTable        the payload of the application

A message outlives the packet that first carried it: sites hold it until it is stable, and forward it in other packets,
for example in the flush before a new view. Begin with ``multicast``.

- ``multicast``: messages with their ordering information; the packets of CBCAST, ABCAST, GBCAST and the flush;
  those that confirm a process's call of ``flush``; and direct replies.
- ``content``: what is multicast: the multicasts of processes, batches of them, and changes of the groups, such as joins
  and leaves.
- ``site_views``: the proposals, votes and commits by which sites agree on a view.
- ``state_transfer``: a joiner's request for a state, the blocks of that state, and their acknowledgements.
- ``failure_detector``: heartbeats, and reports of which sites are heard.
- ``framing``: packets that carry encoded packets: a part of a large one, or a bundle of small ones.

``Payload``, defined here, is the union of the packets that a site accepts. ``vsync.wire.codec`` derives the encoding
from the fields of each class, and says how to add a packet or a field.

What nodes exchange besides these packets, such as lease requests, is in ``vsync.node.values.frames``. The ``Message``
that an application reads is another class, in ``vsync.node.values.events``.
"""

# ruff: noqa: F403, F405
from vsync.messages.content import *
from vsync.messages.failure_detector import *
from vsync.messages.framing import *
from vsync.messages.multicast import *
from vsync.messages.site_views import *
from vsync.messages.state_transfer import *

Payload = SiteMessage | Packet | TransferPacket | FlushPacket | DirectReply | Heartbeat | Unheard
"""What the protocols of one site send to another site."""
