"""The operator's side of a rescue: find out who is left, and tell each of them to go on.

Spec: SiteViews (WrittenOff).
"""

from __future__ import annotations

import asyncio
from typing import Any

from attrs import frozen

from vsync.errors import InputError
from vsync.node.frames import WriteOff
from vsync.node.network import Network
from vsync.node.rescue import AGAIN_SECONDS, ORDER_SECONDS
from vsync.node.status import answer_of, status_of
from vsync.types import Address


@frozen
class Loss:
    """The addresses of the nodes that are ``left``, and those of the ``lost`` ones by their sites."""

    left: list[str]
    lost: dict[str, str]

    async def write_off(self, network: Network) -> bool:
        """Give the order; return whether all who are left go on.  Errors: ``InputError`` if one refuses."""
        for address in self.left:
            answer = await answer_of(address, network, WriteOff(tuple(map(Address.parse, self.lost))))
            if answer.refusal:
                raise InputError(f"expected {address} to take the order, but {answer.refusal}: see `vsync status`")
        for _ in range(round(ORDER_SECONDS / AGAIN_SECONDS)):
            statuses = [await status_of(address, network) for address in self.left]
            if all(status.get("has_majority", status["ready"]) for status in statuses):
                return True
            await asyncio.sleep(AGAIN_SECONDS)
        return False


async def loss_at(address: str, network: Network) -> Loss:
    """Whom this node misses.  Errors: ``InputError`` unless it lacks a majority, and no other node has a site."""
    status = await status_of(address, network)
    lost = {site: at for site, at in status["sites"].items() if at in status["suspected"]}
    if not lost or status["ready"]:
        how = "is ready" if status["ready"] else f"waits for {status['waits_for']}"
        raise InputError(f"expected a node that has lost its majority, but {address} {how}: name one that is left")
    left = [at for site, at in status["sites"].items() if site not in lost]
    asked = [status_of(at, network) for at in status["cluster"] if at not in left]
    answers: list[Any] = await asyncio.gather(*asked, return_exceptions=True)
    if running := [each["address"] for each in answers if isinstance(each, dict) and each["view"]]:
        raise InputError(
            f"expected the other nodes to be lost, but a site runs at {', '.join(running)}: "
            "mend the network between them, or stop it first"
        )
    return Loss(left, lost)
