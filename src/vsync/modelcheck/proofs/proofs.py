"""Lists all proofs in order, with what they trust and leave out. Each assumes only what earlier ones prove.

Spec: `spec/checks/proofs/Theorems.tla`, `spec/checks/proofs/PR*.tla`.
"""

from vsync.modelcheck.proofs import durability, lease, site_views, state_transfer
from vsync.modelcheck.proofs.chain import without_ghosts
from vsync.modelcheck.proofs.groups import directories, failure_order, group_synchrony, group_views, informed, welcomes
from vsync.modelcheck.proofs.groups import system as groups
from vsync.modelcheck.proofs.language import Proof
from vsync.modelcheck.proofs.multicasts import (
    causal_order,
    flush,
    numbering,
    same_numbers,
    service,
    total_order,
    virtual_synchrony,
)
from vsync.modelcheck.proofs.multicasts.system import SYSTEM

PROOFS: dict[str, Proof] = {
    module.PROOF.name: module.PROOF
    for module in (
        *(site_views, flush, causal_order, virtual_synchrony, numbering, same_numbers, total_order, service),
        *(informed, directories, group_views, group_synchrony, welcomes, failure_order),
        *(state_transfer, durability, lease),
    )
}

MULTICASTS = without_ghosts(SYSTEM)
"""The whole transition system of the proofs from `flush` to `service`, without its ghost relations.

TLC compares this system with the specification `Gbcast`.
"""
GROUPS = without_ghosts(groups.SYSTEM)
"""The whole transition system of the proofs from `informed` to `failure_order`, without its ghost relations.

TLC compares this system with the specification `Groups`.
"""


def stored_system(proof: Proof) -> Proof:
    """Return the transition system whose TLA+ module is stored in `spec/checks/proofs` for a proof.

    A proof with a system of its own is returned as it is. For a proof about a projection (a part of a larger system),
    the result is the whole system, because that is what TLC compares with the specification. The module of the
    projection is not stored, but generated when Apalache needs it.
    """
    if proof.system is groups.SYSTEM:
        return GROUPS
    return MULTICASTS if proof.system else proof


TRUSTED = (
    "that the specification refines the six transition systems: TLC checks that on small instances (MCProve*)",
    "that the flush runs between the sites, and is told of exactly the views that they install",
    "that the groups use the multicasts as Groups.tla assumes: TLC checks that on small instances (System)",
    "that any two majorities share a member, as do a majority and a half",
    "that a finite partial order has a minimal element",
    "that a site with a data directory stores its votes before it sends them, and never loses or reverts them",
    "that processes fail only by stopping, and that links neither forge, corrupt nor duplicate packets",
    "that a process hears that a flush has delivered an ABCAST only once it knows of a later view: TLC checks that",
    "that a coordinator handles its own Commit before anything else: that is no packet, and cannot be lost",
    "that the formulas of the links mean those of Theorems.tla and Service.tla: TLC checks guarantees in some runs",
    "that the lemmas about clocks use the formulas of Lease.tla: TLC checks their consequences for small numbers",
    "z3 (and cvc5, where it confirms), and the code that writes the questions",
)
"""The assumptions on which the proofs rest, and which none of them proves."""

NOT_PROVED = (
    "liveness: that a view is ever installed, a message delivered, or a service restarted",
    "views, multicasts and groups after a forced quorum (`vsync force-quorum`), which can violate agreement on views",
    "the same with changes of the list of nodes, sites without a vote (SiteViewsNodes), or a restart of the cluster",
    "the order of the members of a site view, and that it keeps a member of the one before it",
    "the order and the uniformity of deliveries to processes, which are proved only between sites",
    "credentials, names, configurations, kills and flush, and that a group keeps its healthy members",
    "the numbering of blocks in a state transfer, streamed states, and that a state is lost only with all its holders",
    "links, failure detection and discovery; that leases have ended when a cluster restarts (Lease!RestartInv)",
    "the watermarks; that calls are linearizable (Store); and the tools, except for the durability of their logs",
    "that counters and acknowledgements tell correctly what is delivered and stable, which is only model-checked",
    "the Python code, which trace validation ties to the specification",
)
"""What the theorems do not cover."""
