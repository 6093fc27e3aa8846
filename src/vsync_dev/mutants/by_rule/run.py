"""Searches for mutants made by rule, and stores each result as it comes, so that an interrupted run loses little."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Final

from vsync.errors import InputError
from vsync.files.locate import module_folders
from vsync_dev.checkout import checkout_tests
from vsync_dev.mutants.by_rule.code_checks import Check, is_for, with_checks
from vsync_dev.mutants.by_rule.code_targets import TARGETS
from vsync_dev.mutants.by_rule.mutant import RuleMutant
from vsync_dev.mutants.by_rule.properties import Kind
from vsync_dev.mutants.by_rule.results import Finding, Outcome, Result
from vsync_dev.mutants.by_rule.spec_rules import extended_by
from vsync_dev.mutants.by_rule.survey import Survey, size_of

Report = Callable[[str], None]
"""Is told what the run has just finished."""

SIZE_MAX: Final = 10_000
"""Models with more states than this, for each unit of effort, take no part: too little of them would be explored."""
RUN_MAX: Final = 500
"""Nor do models whose random runs have more steps than this."""
NO_EFFECT: Final = Finding(outcome=Outcome.NO_EFFECT)


def run_spec(survey: Survey, mutants: Sequence[RuleMutant], effort: int, only: str, report: Report) -> None:
    """Try the mutants in one model after the other; with ``only``, in those models whose names contain it.

    A stored kill is replaced only by one of a stronger kind. A survivor costs a whole search in each model, so with
    the least effort, one that is explained as harmless is tried only until it has changed the steps of one model.
    """
    from vsync_dev.mutants.by_rule.spec_search import search_model  # needs JPype

    names = _matching(list(survey.models), only, "model") if only else _models_for(survey, effort)
    findings, first = dict.fromkeys(mutants, NO_EFFECT), dict.fromkeys(mutants, 0)
    for mutant in mutants:
        if (result := survey.result(mutant)) and result.finding.outcome is Outcome.KILLED:
            findings[mutant] = result.finding
        elif not only and result and result.after in names and result.effort >= effort:
            findings[mutant], first[mutant] = result.finding, names.index(result.after) + 1
    killed: set[RuleMutant] = set()

    def add(mutant: RuleMutant, finding: Finding) -> None:
        if finding.outcome is Outcome.KILLED:
            findings[mutant] = finding
            killed.add(mutant)
            _store(survey, mutant, finding, effort, partial=bool(only))
        else:
            findings[mutant] = findings[mutant].or_stronger(finding)

    def store_survivors(tried: Iterable[RuleMutant], after: str) -> None:
        for mutant in tried:
            if findings[mutant].outcome is not Outcome.KILLED:
                _store(survey, mutant, findings[mutant], effort, after, partial=bool(only))
        survey.store.save()

    def is_finished(mutant: RuleMutant) -> bool:
        has_survived = findings[mutant].outcome is Outcome.SURVIVED
        return effort == 1 and not only and has_survived and survey.is_harmless(mutant)

    for index, name in enumerate(names):
        killed.clear()
        due = [mutant for mutant in mutants if first[mutant] <= index and not is_finished(mutant)]
        sought = {mutant: survey.sought(mutant) for mutant in due}
        if search_model(survey.models[name], sought, survey.directory, effort, add):
            store_survivors(sought, after=name)
            report(f"{name} killed {len(killed)}")
    store_survivors(mutants, after="")


def run_code(survey: Survey, mutants: Sequence[RuleMutant], effort: int, only: str, report: Report) -> None:
    """Try one mutant after the other; with ``only``, with those checks whose names contain it."""
    from vsync_dev.mutants.by_rule.code_search import CodeSearch  # needs Unix

    def group_of(mutant: RuleMutant) -> str:
        return mutant.protocol if mutant.protocol in TARGETS else ""

    def work(checks: Sequence[Check]) -> None:
        names = _matching([check.name for check in checks], only, "check")
        for group in dict.fromkeys(map(group_of, mutants)):  # so that a change of one is not measured with all checks
            of_group = [mutant for mutant in survey.mutants("code") if group_of(mutant) == group]
            search = CodeSearch(of_group, [check for check in checks if check.name in names and is_for(check, group)])
            search.measure(checkout_tests().parent / "build" / "mutants", lambda name: report(f"measured {name}"))
            for mutant in [each for each in mutants if group_of(each) == group]:
                finding = search.search(mutant, effort)
                _store(survey, mutant, finding, effort, partial=bool(only))
                survey.store.save()
                report(f"{mutant.protocol} {mutant.key}: {finding.outcome}")

    with_checks(effort, work, map(group_of, mutants))


def repeat_kills(survey: Survey, mutants: Sequence[RuleMutant]) -> list[RuleMutant]:
    """Try each of these killed mutants with the check that killed it, and return those that survive it now.

    A mutant of the specification must violate a property of the same kind again.
    """
    results = {mutant: result for mutant in mutants if (result := survey.result(mutant))}
    killed: set[RuleMutant] = set()

    def add(mutant: RuleMutant, finding: Finding) -> None:
        if finding.outcome is Outcome.KILLED:
            killed.add(mutant)

    def work(checks: Sequence[Check]) -> None:
        from vsync_dev.mutants.by_rule.code_search import CodeSearch

        search = CodeSearch(survey.mutants("code"), checks)
        for mutant in of_code:
            own = [check for check in checks if check.name == results[mutant].finding.check]
            add(mutant, search.run(mutant, own, seconds=1))

    if of_code := [mutant for mutant in results if mutant.side == "code"]:
        with_checks(max(results[mutant].effort for mutant in of_code), work, {each.protocol for each in of_code})
    for name in sorted({result.finding.check for mutant, result in results.items() if mutant.side == "spec"}):
        from vsync_dev.mutants.by_rule.spec_search import search_model

        for more in (1, 4, 16):  # after any change of a model, the random choices differ
            if alive := [m for m, result in results.items() if result.finding.check == name and m not in killed]:
                sought = {mutant: [survey.kind(mutant) or Kind.RULE] for mutant in alive}
                search_model(survey.models[name], sought, survey.directory, more * results[alive[0]].effort, add)
    return [mutant for mutant in mutants if mutant not in killed]


def _models_for(survey: Survey, effort: int) -> list[str]:
    """The small models. With the least effort, those with random runs stand for all that have no further module."""
    folders = module_folders(survey.directory)
    small = [
        each for each in survey.models.values() if size_of(each) <= effort * (RUN_MAX if each.random else SIZE_MAX)
    ]
    # These repeat each disjunct many times to weight it, so all successors of one state take seconds to compute.
    small = [each for each in small if each.reaching_runs <= 1]
    mutated = {mutant.path for mutant in survey.mutants("spec")}
    modules = {path: extended_by(path, folders) & mutated for path in {model.module for model in small}}
    covered = {path for model in small if model.random and effort == 1 for path in modules[model.module]}
    return [model.name for model in small if model.random or not modules[model.module] <= covered]


def _matching(names: list[str], part: str, what: str) -> list[str]:
    if found := [name for name in names if part in name]:
        return found
    raise InputError(f"no {what} has {part!r} in its name: correct --only")


def _store(
    survey: Survey, mutant: RuleMutant, finding: Finding, effort: int, after: str = "", *, partial: bool
) -> None:
    """Store a finding. A ``partial`` search, with only some checks, shows nothing but kills."""
    if finding.outcome is Outcome.KILLED or not partial:
        after = "" if finding.outcome is Outcome.KILLED else after
        survey.store.put(mutant, Result(finding=finding, digest=mutant.digest, effort=effort, after=after))
