"""The operator's side of ``vsync force-quorum``: find the surviving nodes, and tell each to evict the rest.

Spec: SiteViews (WrittenOff).
"""

from __future__ import annotations

import asyncio

from attrs import frozen

from vsync.errors import InputError
from vsync.node.host.tasks import start_task
from vsync.node.net.network import Network
from vsync.node.net.requests import answer_of, status_of
from vsync.node.site.quorum_recovery import FORCE_SECONDS, RETRY_SECONDS
from vsync.node.values.frames import ForceQuorum, Status
from vsync.node.values.watermark_names import VIEW, has_logs, logged_services
from vsync.types import Address


@frozen
class QuorumLoss:
    """Describes a cluster that has lost its majority: which nodes survive, and which would be evicted.

    Attributes:
        left: The addresses of the surviving nodes.
        lost: The address of each lost site's node, by site.
        absent: The voters outside the view, which lose their votes too. Empty unless the cluster has a logged service.
    """

    left: list[str]
    lost: dict[str, str]
    absent: tuple[str, ...] = ()

    async def force_quorum(self, network: Network) -> bool:
        """Order each surviving node to evict the lost sites, and return whether all regain a majority in time.

        Raises ``InputError`` if a node refuses.
        """
        # The operator may have taken a while to confirm. A node with a majority would take the order for one that is
        # already carried out, and the operator would believe that the others have lost their votes.
        if (await status_of(self.left[0], network))["has_majority"]:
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
            if all(status["has_majority"] for status in statuses):
                return True
            await asyncio.sleep(RETRY_SECONDS)
        return False


async def find_quorum_loss(address: str, network: Network) -> QuorumLoss:
    """Ask the node at ``address`` which sites it has lost, and check that forcing a quorum is appropriate.

    Raises ``InputError`` if the node has a majority. It also does if a supposedly lost node answers, and either runs a
    site or knows of updates that the survivors lack.
    """
    status = await status_of(address, network)
    lost = {site: at for site, at in status["sites"].items() if at in status["suspected"]}
    voters = {node["address"] for node in status["nodes"] if node["role"] == "voter"}
    counts_listed = status["sites"] and has_logs(status["watermarks"])
    absent = tuple(sorted(voters.difference(status["sites"].values()))) if counts_listed else ()
    if not (lost or 2 * len(absent) > len(voters)) or status["has_majority"]:
        if status["ready"]:
            raise InputError(f"{address} is ready, so there is no quorum to force")
        raise InputError(f"{address} is not a node that has lost its majority. It waits for {status['waits_for']}")
    left = [at for site, at in status["sites"].items() if site not in lost]
    if voters and voters.isdisjoint(left):
        raise InputError(
            "no voter is left, and nodes without a vote cannot continue alone: start a voter, or see `vsync restore`"
        )
    # Not by `status_of`: a node that is too old to work with this release may still run a site.
    asked = [answer_of(at, network, Status()) for at in status["cluster"] if at not in left]
    answers = await asyncio.gather(*map(start_task, asked), return_exceptions=True)
    others = [answer.fields for answer in answers if isinstance(answer, Status) and answer.fields]
    if running := [each["address"] for each in others if each["view"]]:
        raise InputError(
            f"forcing quorum could cause split brain, because a site is still running at {', '.join(running)}: "
            "repair the network between the nodes, or stop that node first"
        )
    for other in others:
        known, its = status["watermarks"], other.get("watermarks", {})
        if ahead := [name for name in logged_services(its) if its[VIEW + name] > known.get(VIEW + name, 0)]:
            raise InputError(
                f"forcing quorum would lose updates, because {other['address']} knows that {ahead[0]!r} has continued "
                f"without {address}: repair the network between them. To give those updates up, stop that node first"
            )
    return QuorumLoss(left, lost, absent)
