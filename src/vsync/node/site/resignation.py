"""A clean stop: the node stays, as the witness of its own site, until the others have a view without that site.

So its vote passes to those that remain, however few they are, and they need not wait for it later.

Spec: SiteViewsWitnesses.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import Final

from vsync.node.net.peers import Peers
from vsync.node.values.frames import Hello, Status
from vsync.protocols.site_views import majority
from vsync.types import Address, SiteView

SECONDS_MAX: Final = 2
"""How long a stopping node waits for the others to install a view without it. The length of a lease is added."""
FIRST_POLL_SECONDS, POLL_SECONDS_MAX = 0.002, 0.05


async def until_released(who: Address, system: str, view: SiteView, peers: Peers, lease_seconds: float) -> None:
    """Wait until the other voters have installed a view without ``who``, the site of this stopping node.

    This returns early if they would have no majority even with this site's vote. It gives up after ``SECONDS_MAX`` plus
    ``lease_seconds``.
    """
    pause = FIRST_POLL_SECONDS
    peers.statuses.clear()
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(SECONDS_MAX + lease_seconds):
            while numbers := _nodes_still_needing(who, system, view, peers):
                for number in numbers:
                    peers.send(number, Status())
                await asyncio.sleep(pause)
                pause = min(2 * pause, POLL_SECONDS_MAX)


def _nodes_still_needing(who: Address, system: str, view: SiteView, peers: Peers) -> list[int]:
    hellos = {site: hello for site in view.voters if (hello := peers.heard.get(site.site))}
    ended = [site for site, hello in hellos.items() if is_witness(site, system, hello)]
    running = [
        site for site, hello in hellos.items() if (hello.system, hello.incarnation) == (system, site.incarnation)
    ]
    if not majority([who, *ended, *running], view.voters):
        return []
    numbers = [site.site for site in running if site not in ended]
    return [n for n in numbers if n not in peers.statuses or str(who) in peers.statuses[n]["sites"]]


def is_witness(site: Address, system: str, hello: Hello) -> bool:
    """Return whether ``hello`` announces that ``site`` has ended, and that its node can still vote on its behalf."""
    return hello.remembered is not None and hello.remembered.system == system and site in hello.remembered.sites
