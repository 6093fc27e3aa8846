"""Everything that sites send each other, with one module for each protocol. Import the classes from here.

- ``content``: what is multicast: the multicasts of processes, and changes of the groups;
- ``multicast``: messages with their ordering information, and the packets of the multicast protocols;
- ``site_views``, ``state_transfer``, ``failure_detector``: the packets of those protocols;
- ``framing``: packets that carry encoded packets.

``vsync.wire.codec`` derives the encoding from the fields of each class, and says how to add a packet or a field.
"""

# ruff: noqa: F403, F405
from vsync.messages.content import *
from vsync.messages.failure_detector import *
from vsync.messages.framing import *
from vsync.messages.multicast import *
from vsync.messages.site_views import *
from vsync.messages.state_transfer import *

Payload = SiteMessage | Packet | TransferPacket | FlushPacket | Heartbeat | Unheard
"""What the protocols of one site send to another site."""
