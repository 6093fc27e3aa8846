"""All mutants made by rule with their stored results: which are due, and the tables of `--list`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from functools import cached_property
from pathlib import Path
from typing import Final

from vsync.check.guarantees import GUARANTEES
from vsync.modelcheck.catalog.models import DEADLOCK, Model
from vsync_dev.mutants.by_rule import code_checks
from vsync_dev.mutants.by_rule.code_rules import code_mutants
from vsync_dev.mutants.by_rule.mutant import RuleMutant, Side
from vsync_dev.mutants.by_rule.properties import Kind, Properties
from vsync_dev.mutants.by_rule.results import LIVENESS, STEP_PROPERTY, Outcome, Result, Store
from vsync_dev.mutants.by_rule.spec_rules import protocol_models, spec_mutants

EXPLAINED, UNEXPLAINED, NOT_RUN, ERRORS = "explained", "unexplained", "not yet run", "error or timeout"
KILLERS: Final[dict[Side, tuple[str, ...]]] = {
    "spec": ("invariant", "action property", "liveness"),
    "code": ("scenario", "seeded run", "state machine", "other test"),
}
"""The kinds of check that kill mutants. Together with the four names above, these are the statuses of a mutant."""
REASONED: Final = "rule, with a reason"
OPEN: Final = "open"
"""The column for a sentence that begins with "Open:": a guarantee may depend on the text, in a run not yet found."""
NEED_REASONS: Final = ("multicast", "node", "views")
"""The folders of the specification in which a weakened guard needs a reason if only a rule kills it."""


def size_of(model: Model) -> int:
    """The number of a model's states; if it makes random runs, of the steps in one; 0 if that is not known."""
    return model.states or (model.random.steps if model.random else 0)


def _reads_the_level(model: Model) -> bool:
    """Whether a model's steps depend on the length of the run so far, which the search does not give to TLC."""
    return 'TLCGet("level")' in model.module.read_text(encoding="utf-8")


def _checks(model: Model, name: str) -> bool:
    """Whether a model still checks the property under whose name a kill is stored."""
    listed = model.configuration.listed
    if name == DEADLOCK:
        return model.deadlock
    if name in (LIVENESS, STEP_PROPERTY):
        return bool(listed.properties)
    return name in (*listed.invariants, *listed.properties)


class Survey:
    """The mutants of the specification in ``directory`` and of the code, and what ``store`` says of them."""

    def __init__(self, directory: Path, store: Store) -> None:
        self.directory, self.store = directory, store
        self.properties = Properties(directory)
        self._mutants: dict[Side, list[RuleMutant]] = {}

    @cached_property
    def models(self) -> dict[str, Model]:
        """The models that can kill mutants, smallest first. A tie to a proof only compares two texts of a protocol."""
        holding = [model for model in protocol_models(self.directory) if model.verdict == "holds"]
        holding = [model for model in holding if not _reads_the_level(model)]
        return {each.name: each for each in sorted(holding, key=lambda model: (size_of(model), model.name))}

    def mutants(self, side: Side, protocols: Collection[str] = ()) -> list[RuleMutant]:
        """The mutants of these protocols, or of all."""
        if side not in self._mutants:
            self._mutants[side] = spec_mutants(self.directory) if side == "spec" else code_mutants()
        return [mutant for mutant in self._mutants[side] if not protocols or mutant.protocol in protocols]

    def result(self, mutant: RuleMutant) -> Result | None:
        """The stored result, unless it is stale: its definition has changed, or what killed it is checked no more."""
        result = self.store.result(mutant)
        if result is None or result.finding.outcome is not Outcome.KILLED:
            return result
        if mutant.side == "code":
            return result if code_checks.exists(result.finding.check) else None
        model = self.models.get(result.finding.check)
        return result if model and _checks(model, result.finding.by) else None

    def status(self, mutant: RuleMutant) -> str:
        """The form of the check that killed a mutant, or why there is none."""
        result = self.result(mutant)
        if result is None or result.after:
            return NOT_RUN
        finding = result.finding
        if finding.outcome is not Outcome.KILLED:
            explained = bool(self.store.explanation(mutant))
            if finding.outcome in (Outcome.ERROR, Outcome.TIMEOUT) and (explained or mutant.side == "code"):
                return ERRORS
            return EXPLAINED if explained else UNEXPLAINED
        if mutant.side == "spec":
            model = self.models[finding.check]
            if finding.by in model.configuration.listed.invariants:
                return "invariant"
            return "liveness" if model.kind == "liveness" or finding.by in (DEADLOCK, LIVENESS) else "action property"
        if "::" in finding.check:
            return "state machine" if " batch " in finding.check else "other test"
        return "scenario" if finding.check.startswith("scenario ") else "seeded run"

    def kind(self, mutant: RuleMutant) -> Kind | None:
        """The kind of the property that killed a mutant, if any. For the code, only guarantees are told apart."""
        result = self.result(mutant)
        if result is None or result.finding.outcome is not Outcome.KILLED:
            return None
        if mutant.side == "code":
            by = result.finding.by
            return Kind.GUARANTEE if by in GUARANTEES or self.properties.kinds.get(by) is Kind.GUARANTEE else None
        return self.properties.kind(self.models[result.finding.check], result.finding.by)

    def sought(self, mutant: RuleMutant) -> tuple[Kind, ...]:
        """The kinds of kill that a search still looks for: any for a survivor, stronger ones for a weakened guard."""
        if self.status(mutant) not in KILLERS[mutant.side]:
            return tuple(Kind)
        return kind.stronger if (kind := self.kind(mutant)) and mutant.weakens else ()

    def is_unexplained(self, mutant: RuleMutant) -> bool:
        """Whether a mutant lacks the sentence that it needs as a survivor, or because only a rule kills it."""
        needs_reason = mutant.weakens and mutant.path.parent.name in NEED_REASONS
        return self.status(mutant) == UNEXPLAINED or (needs_reason and self.column(mutant) == Kind.RULE)

    def is_harmless(self, mutant: RuleMutant) -> bool:
        """Whether a sentence says why no guarantee depends on the mutated text, and does not leave that open."""
        sentence = self.store.explanation(mutant)
        return bool(sentence) and not sentence.startswith("Open:")

    def column(self, mutant: RuleMutant) -> str:
        """The column of the table in which a mutant counts."""
        kind, status, sentence = self.kind(mutant), self.status(mutant), self.store.explanation(mutant)
        if status == EXPLAINED or (kind is Kind.RULE and mutant.weakens and sentence):
            if not self.is_harmless(mutant):
                return OPEN
            return REASONED if kind else EXPLAINED
        return kind.value if kind else status

    def is_due(self, mutant: RuleMutant, effort: int) -> bool:
        """Whether a mutant has no complete result, or is unexplained or open after a search with less effort."""
        result = self.result(mutant)
        is_open = self.is_unexplained(mutant) or self.column(mutant) == OPEN
        return result is None or bool(result.after) or (is_open and result.effort < effort)

    def forget_removed(self, side: Side) -> None:
        """Remove the results of mutants that the source no longer has."""
        for protocol, key in list(self._without_mutant(side, "results")):
            self.store.forget(side, protocol, key)

    def outdated_explanations(self, side: Side) -> list[tuple[str, str]]:
        """The protocols and keys of the explanations whose mutants are gone, or killed so that they need none."""
        killed = [m for m in self.mutants(side) if self.store.explanation(m) and self.status(m) in KILLERS[side]]
        needless = [(each.protocol, each.key) for each in killed if self.column(each) not in (REASONED, OPEN)]
        return [*needless, *self._without_mutant(side, "explained")]

    def _without_mutant(self, side: Side, kind: str) -> Iterator[tuple[str, str]]:
        made = {(mutant.protocol, mutant.key) for mutant in self.mutants(side)}
        stored = self.store.results if kind == "results" else self.store.explanations
        for protocol in sorted({protocol for protocol, _ in made}):
            yield from ((protocol, key) for key in stored(side, protocol) if (protocol, key) not in made)

    def table(self, side: Side, mutants: Iterable[RuleMutant]) -> list[list[str]]:
        """A heading, a row for each protocol and one for all: how many mutants there are, and with which status."""
        counts: dict[str, Counter[str]] = {}
        for mutant in mutants:
            counts.setdefault(mutant.protocol, Counter()).update(("made", self.column(mutant)))
        counts["total"] = sum(counts.values(), Counter())
        kills = (*(kind.value for kind in Kind), REASONED) if side == "spec" else (Kind.GUARANTEE.value, *KILLERS[side])
        columns = ("made", *kills, ERRORS, EXPLAINED, OPEN, UNEXPLAINED, NOT_RUN)
        rows = [[name, *(str(count[column] or "") for column in columns)] for name, count in counts.items()]
        return [["protocol", *columns], *rows]
