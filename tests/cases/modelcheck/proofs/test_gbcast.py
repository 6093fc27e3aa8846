"""The proof rejects the planted bugs of `Gbcast`, and its run delivers a GBCAST across a view change."""

import attrs
import pytest

from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.proofs.induction import ProofVerdict, check_proof
from vsync.modelcheck.proofs.multicasts.system import SYSTEM
from vsync.modelcheck.proofs.proofs import PROOFS

NOT_EXPRESSED = {
    "NeverSettles": "progress: it only takes steps away",
    "OnlyDestinationsClose": "progress: it only takes steps away",
    "NobodyGathers": "progress: in the proof, any packet may fail to arrive",
    "ForgetsEarlyCloses": "progress: a member that forgets a Close only waits",
    "ClosesAtOnce": "fairness: in the proof, a member may close its epoch at any time",
    "ForgetsItsProposals": "it makes a proposal late, and in the proof any packet may be",
    "AllGather": "it breaks a rule on who sends a packet; in the proof, whoever knows that all have settled may say so",
}
"""The planted bugs with which the guarantees of the service still hold, and why the proof does not notice them."""


def test_each_planted_bug_of_gbcast_is_planted_in_the_proof_or_listed() -> None:
    """`test_chain.py` has z3 refute those that are planted in the proof."""
    models = [each for each in load_models(spec_directory()) if each.checks == "Gbcast" and each.kind == "planted bug"]
    bugs = {each.name.split("_")[1] for each in models}
    planted = {bug for proof in PROOFS.values() if proof.system is SYSTEM for bug in proof.planted}
    assert bugs - planted == NOT_EXPRESSED.keys()


@pytest.mark.long
def test_the_run_must_deliver_a_gbcast_across_a_view_change() -> None:
    """A run in which only its sender gets the GBCAST is possible, but does not count."""
    run = ("MulticastAlone", "Forward", "Confirm", "End", "Advance")
    alone = attrs.evolve(SYSTEM, run=run, actions=[each for each in SYSTEM.actions if each.operator in run])
    assert check_proof(attrs.evolve(alone, run_reaches=None)).verdict is ProofVerdict.HOLDS
    assert check_proof(alone).verdict is ProofVerdict.REFUTED
