"""Links are reliable FIFO channels, over datagrams and over connections."""

import pytest

from models.protocols.link.machine import LinkSearch, StreamSearch
from support import machines


@pytest.mark.main
def test_links_are_fifo_channels():
    """Each incarnation gets exactly the messages that were sent to it, once, in order, and at the end all of them."""
    machines.search(LinkSearch)


@pytest.mark.main
def test_links_over_streams():
    """The same holds over connections that break, although a link then has no timeouts to fall back on."""
    machines.search(StreamSearch)
