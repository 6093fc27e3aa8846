"""The operator's side of ``vsync force-quorum``: find the surviving nodes, and tell each to evict the rest.

Spec: SiteViews (WrittenOff).
"""

from __future__ import annotations

import asyncio
from typing import Any

from attrs import frozen

from vsync.errors import InputError
from vsync.node.host.tasks import start_task
from vsync.node.net.network import Network
from vsync.node.net.requests import answer_of, status_of
from vsync.node.site.quorum_recovery import FORCE_SECONDS, RETRY_SECONDS
from vsync.node.values.frames import ForceQuorum
from vsync.node.values.watermark_names import VIEW, has_logs, logged_services
from vsync.types import Address


@frozen
class QuorumLoss:
    """``left`` has the addresses of the surviving nodes; ``lost`` maps each lost site to its node's address.

    ``absent`` has the other voters that lose their votes: in a cluster with a logged service, those outside the view.
    """

    left: list[str]
    lost: dict[str, str]
    absent: tuple[str, ...] = ()

    async def force_quorum(self, network: Network) -> bool:
        """Evict the lost sites, and return whether all survivors continue. Raise ``InputError`` if one refuses."""
        # The operator may have taken a while to confirm. A node with a majority would take the order for one that is
        # already carried out, and the operator would believe that the others have lost their votes.
        if _has_majority(await status_of(self.left[0], network)):
            raise InputError(
                f"nothing was forced, because the situation has changed: {self.left[0]} has a majority again"
            )
        for address in self.left:
            answer = await answer_of(address, network, ForceQuorum(tuple(map(Address.parse, self.lost))))
            if answer.refusal:
                raise InputError(
                    f"{address} refused to force quorum, because {answer.refusal}: check `vsync status` and try again"
                )
        for _ in range(round(FORCE_SECONDS / RETRY_SECONDS)):
            statuses = [await status_of(address, network) for address in self.left]
            if all(map(_has_majority, statuses)):
                return True
            await asyncio.sleep(RETRY_SECONDS)
        return False


def _has_majority(status: dict[str, Any]) -> bool:
    """The status of an older release only says whether the node is ready."""
    return bool(status.get("has_majority", status["ready"]))


async def find_quorum_loss(address: str, network: Network) -> QuorumLoss:
    """Ask a node which sites it has lost.

    Raises ``InputError`` if it has a majority, or if one of the other nodes is reachable, and runs a site or knows of
    updates that the remaining nodes lack.
    """
    status = await status_of(address, network)
    lost = {site: at for site, at in status["sites"].items() if at in status["suspected"]}
    voters = {node["address"] for node in status.get("nodes", ()) if node["role"] == "voter"}
    counts_listed = status["sites"] and "era" in status and has_logs(status["watermarks"])
    absent = tuple(sorted(voters.difference(status["sites"].values()))) if counts_listed else ()
    if not (lost or 2 * len(absent) > len(voters)) or _has_majority(status):
        if status["ready"]:
            raise InputError(f"{address} is ready, so there is no quorum to force")
        raise InputError(f"{address} is not a node that has lost its majority. It waits for {status['waits_for']}")
    left = [at for site, at in status["sites"].items() if site not in lost]
    if voters and voters.isdisjoint(left):
        raise InputError(
            "no voter is left, and nodes without a vote cannot continue alone: start a voter, or see `vsync restore`"
        )
    asked = [status_of(at, network) for at in status["cluster"] if at not in left]
    answers: list[Any] = await asyncio.gather(*map(start_task, asked), return_exceptions=True)
    if running := [each["address"] for each in answers if isinstance(each, dict) and each["view"]]:
        raise InputError(
            f"forcing quorum could cause split brain, because a site is still running at {', '.join(running)}: "
            "repair the network between the nodes, or stop that node first"
        )
    for other in (each for each in answers if isinstance(each, dict)):
        known, its = status.get("watermarks", {}), other.get("watermarks", {})
        if ahead := [name for name in logged_services(its) if its[VIEW + name] > known.get(VIEW + name, 0)]:
            raise InputError(
                f"forcing quorum would lose updates, because {other['address']} knows that {ahead[0]!r} has continued "
                f"without {address}: repair the network between them. To give those updates up, stop that node first"
            )
    return QuorumLoss(left, lost, absent)
