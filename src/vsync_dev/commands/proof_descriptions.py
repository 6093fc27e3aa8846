"""Describes the chain of proofs for `vsync dev prove --list`: what each link proves, assumes and leaves out.

Spec: `spec/checks/proofs/Theorems.tla`.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from rich.text import Text

from vsync.modelcheck.proofs.language import Proof
from vsync.modelcheck.proofs.proofs import NOT_PROVED, TRUSTED


def described(proofs: Sequence[Proof]) -> Iterator[Text]:
    """Yields the description of each proof, and then the limits of the whole chain."""
    for proof in proofs:
        lines = [f"{proof.name}: {proof.title}", f"  proves: {proof.proves}"]
        by: dict[str, list[str]] = {}
        for assumption in proof.assumes:
            by.setdefault(assumption.by.name, []).append(assumption.name)
        lines += [f"  assumes, as {earlier} proves: {', '.join(names)}" for earlier, names in by.items()]
        lines += [f"  takes for granted: {'; '.join(proof.conditions)}"] if proof.conditions else []
        lines += [f"  axioms: {'; '.join(proof.axioms)}"] if proof.axioms else []
        yield Text("\n".join([*lines, f"  leaves out: {proof.abstracts}"]))
    for heading, sentences in (("Taken on trust:", TRUSTED), ("Not proved:", NOT_PROVED)):
        yield Text("\n".join(["", heading, *(f"  - {sentence}" for sentence in sentences)]))


def rests_on(proof: Proof) -> set[str]:
    """Returns the names of all proofs from which this one assumes something, directly or through others."""
    direct = {assumption.by for assumption in proof.assumes}
    return {earlier.name for earlier in direct}.union(*map(rests_on, direct))


def about(proof: Proof) -> dict[str, Any]:
    """Returns the description of a proof as JSON."""
    return {
        "proof": proof.name,
        "title": proof.title,
        "proves": proof.proves,
        "abstracts": proof.abstracts,
        "conditions": list(proof.conditions),
        "actions": [action.name for action in proof.actions],
        "invariants": [invariant.name for invariant in proof.invariants],
        "guarantees": [guarantee.name for guarantee in proof.guarantees],
        "assumes": [{"formula": each.name, "by": each.by.name} for each in proof.assumes],
    }
