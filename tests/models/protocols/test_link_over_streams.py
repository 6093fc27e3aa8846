"""A link over connections that lose nothing until they break.

Spec: Link. A stream only restricts when ``Retransmit`` is taken, so safety is that of any link; this checks progress.
"""

from __future__ import annotations

import pytest

from support import machines
from vsync_dev.machines.link.streams import StreamSearch


@pytest.mark.main
def test_links_over_streams() -> None:
    """Messages arrive once and in order, and no fragment is sent twice on a connection that lasts."""
    reached = machines.search(StreamSearch)
    assert reached.keys() >= {
        "a reconnection with fragments in flight",
        "an idle reconnection",
        "a timeout on a lasting connection",
        "a second gap after a loss",
    }
