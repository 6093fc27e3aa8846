"""Decides whether the results refute an edit of the specification, for the last line of `models` and `verify`.

An edit is *refuted* if it makes a model fail that should hold. Other unexpected results do not show a mistake: a
correct edit may also change the number of states, and the code may not have been adapted to it yet.
"""

from collections.abc import Collection, Sequence

from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.catalog.verdicts import verdict_of


def refutation(results: Sequence[ModelResult]) -> str:
    """Return a clause that names the first model that should hold but is violated, or "" if there is none."""
    violated = [result for result in results if result.refutes]
    if not violated:
        return ""
    first = min(violated, key=lambda result: result.model.ties_a_proof)
    meaning = "a proof no longer matches the edit" if first.model.ties_a_proof else "the edit is refuted"
    return f"{first.model.name} {verdict_of(first)}, so {meaning}"


def sentence(results: Sequence[ModelResult], *, rejected: int = 0, not_compared: Collection[str] = ()) -> str:
    """Return a sentence that says whether the results refute an edit of the specification.

    The result is empty if that is still open: no model has refuted the edit, but some model has no verdict. `rejected`
    is the number of runs of the code that TLC has rejected. `not_compared` names the modules with which no run was
    compared, so the code may differ from them unnoticed.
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
