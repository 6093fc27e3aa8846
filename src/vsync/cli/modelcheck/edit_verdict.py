"""Answers whether an edit of the specification is refuted, for the last line of `vsync models` and `vsync verify`.

A correct edit gives unexpected results too: it changes the number of states, and the code has yet to follow it.
"""

from collections.abc import Collection, Sequence

from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.catalog.verdicts import verdict_of


def refutation(results: Sequence[ModelResult]) -> str:
    """Return a clause on the first model that should hold and is violated; nothing if there is none."""
    violated = [result for result in results if result.refutes]
    if not violated:
        return ""
    first = min(violated, key=lambda result: result.model.ties_a_proof)
    meaning = "a proof no longer matches the edit" if first.model.ties_a_proof else "the edit is refuted"
    return f"{first.model.name} {verdict_of(first)}, so {meaning}"


def sentence(results: Sequence[ModelResult], *, rejected: int = 0, not_compared: Collection[str] = ()) -> str:
    """Return the verdict on an edit; nothing if a model has no verdict, and none has refuted the edit.

    TLC has `rejected` so many runs of the code. No run has used the modules `not_compared`, so the code may differ
    from them unnoticed.
    """
    if refuted := refutation(results):
        return f"{refuted}."
    if not all(result.has_verdict for result in results):
        return ""
    if rejected:
        return "No model has refuted the edit, but the code no longer matches the specification."
    unknown = f" The code was not compared with {', '.join(sorted(not_compared))}." if not_compared else ""
    # Each of these is more than a count: the edit may have weakened a property, or disabled a step.
    wrong = [result.model for result in results if result.is_wrong]
    bugs = [model for model in wrong if model.kind == "planted bug"]
    if bugs:
        but = f", but {bugs[0].by} no longer finds the planted bug of {bugs[0].name}"
    else:
        but = f", but {wrong[0].name} is not as expected" if wrong else ""
    return f"No model has refuted the edit{but}.{unknown}"
