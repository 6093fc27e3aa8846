"""Measures some tests alone: how many of the mutants that any check has killed do these tests catch?

The tests run as in plain `pytest`, however long they take. A mutant is caught if one of them would not pass, so an
exception or a hang counts too. The sample depends only on the seed and on the project's records, and not on the tests.
So two measurements, before and after a change of a state machine, try the same mutants.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from random import Random

from vsync.errors import InputError
from vsync_dev.checkout import checkout_tests
from vsync_dev.mutants.by_rule.code_checks import Check, with_checks
from vsync_dev.mutants.by_rule.code_rules import PROTOCOLS
from vsync_dev.mutants.by_rule.mutant import RuleMutant
from vsync_dev.mutants.by_rule.results import Finding, Outcome, Result, Store


def sample_of_kills(mutants: Sequence[RuleMutant], count: int, seed: int) -> list[RuleMutant]:
    """Return so many mutants of each protocol in `vsync.protocols`, of those that the project's records call killed."""
    records = Store()
    killed: dict[str, list[RuleMutant]] = {}
    for mutant in sorted(mutants, key=lambda mutant: Random(f"{seed} {mutant.key}").random()):
        result = records.result(mutant)
        if mutant.path.is_relative_to(PROTOCOLS) and result and result.finding.outcome is Outcome.KILLED:
            killed.setdefault(mutant.protocol, []).append(mutant)
    return [mutant for protocol in sorted(killed) for mutant in killed[protocol][:count]]


def is_caught(finding: Finding) -> bool:
    """Whether a test has not passed."""
    return finding.outcome not in (Outcome.NO_EFFECT, Outcome.SURVIVED)


def measure(
    mutants: Sequence[RuleMutant], only: Collection[str], store: Store, report: Callable[[str], None]
) -> dict[RuleMutant, Finding]:
    """Try each mutant with the checks whose names contain one of the texts ``only``, and store what they find."""
    from vsync_dev.mutants.by_rule.code_search import CodeSearch  # needs Unix

    findings = {}

    def work(checks: Sequence[Check]) -> None:
        for part in only:
            if not any(part in check.name for check in checks):
                raise InputError(f"no check has {part!r} in its name: correct --only")
        chosen = [check for check in checks if any(part in check.name for part in only)]
        search = CodeSearch(mutants, chosen, as_in_pytest=True)
        search.measure(checkout_tests().parent / "build" / "mutants", lambda name: None)
        for mutant in mutants:
            findings[mutant] = search.try_all(mutant)
            store.put(mutant, Result(finding=findings[mutant], digest=mutant.digest))
            store.save()
            report(f"{mutant.protocol} {mutant.key}: {findings[mutant].outcome}")

    with_checks(1, work, as_in_pytest=True)
    return findings
