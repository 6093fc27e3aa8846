"""Chooses which models to check when there is no time for all, and finds those that an edit affects.

A selection is the best of the `ranking` that fits a budget. The budget is spent in recorded seconds and not by the
clock, so the same text gets the same models on a slow host as on a fast one. A directory that has no record of kills
gets the models that its tables mark with `verify` or as quick.

The ranking knows only past mistakes. If no mutant has needed two joiners at once, it would never choose such a model,
although the module claims that case. So the models with the key `spans` get their part of the budget first.
"""

from collections.abc import Collection, Iterable, Sequence
from functools import cached_property
from pathlib import Path
from typing import Final

from vsync.files.folders import files_below
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog import ranking, results
from vsync.modelcheck.catalog.digests import differing_parts, edited_since
from vsync.modelcheck.catalog.models import Model, models_to_verify, select
from vsync.modelcheck.catalog.twins import including_twins
from vsync.modelcheck.tla.older_copies import is_released
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.tla.tla_source import read_module

QUICK_SECONDS: Final = 200
"""The budget of a quick check: about two minutes on two cores."""
SAMPLE_SECONDS: Final = 85
"""The budget of `vsync verify` for a specification that nobody has edited."""


class Selection:
    """The choices among `known`, the models of a directory."""

    def __init__(self, directory: Path, known: Sequence[Model]) -> None:
        self._known = known
        self._all = including_twins(known)
        self._copy = known[0].sources.copy if known else None
        places = [directory, spec_directory()] if self._copy else [directory]  # a copy may lack the generated files
        self._results = next(filter(None, map(results.find_results, places)), None)
        path = next(filter(None, map(ranking.find_record, places)), None)
        self.ranking = ranking.Ranking(ranking.read_record(path) if path else ranking.Record(), self._all)

    @cached_property
    def affected(self) -> list[Model]:
        """The models, with twins, whose text is not that of their recorded result. Empty without a record.

        A model whose check has been deferred for its present text is not among them, but among `deferred`.
        """
        return self.among(self._all)

    @cached_property
    def deferred(self) -> list[Model]:
        """The models that have no result for their present text, because their check is left to the next release."""
        listed = [model for model in self._all if model.name in self._digests[results.DEFERRED]]
        affected = {model.name for model in self.among(listed)}
        return [model for model in self._differing(results.MODELS, listed) if model.name not in affected]

    def among(self, models: Sequence[Model]) -> list[Model]:
        """Returns the affected ones among these models."""
        if self._results is None:
            return []
        outdated = self._differing(results.MODELS, models)
        return self._differing(results.DEFERRED, outdated) if self._digests[results.DEFERRED] else outdated

    def _differing(self, section: str, models: Sequence[Model]) -> list[Model]:
        return edited_since(self._digests[section], models, module_folders())

    @cached_property
    def _digests(self) -> dict[str, dict[str, object]]:
        """The digests by section and model, as they were before this check recorded anything."""
        sections = results.read_results(self._results) if self._results else {}
        return {
            section: {name: entry.get("digest") for name, entry in sections.get(section, {}).items()}
            for section in (results.MODELS, results.DEFERRED)
        }

    @cached_property
    def edits(self) -> ranking.Edits:
        """How the modules that the author of a copy has edited differ from the bundled ones."""
        edits = {}
        for path in files_below(self._copy, "*.tla") if self._copy else ():
            original = bundled_modules().get(path.stem)
            if original and path.is_file() and path.read_bytes() != original.read_bytes() and not is_released(path):
                edits[path.stem] = differing_parts(read_module(path), read_module(original))
        return {module: names for module, names in edits.items() if names}

    def in_order(self, models: Iterable[Model]) -> list[Model]:
        """Returns the models by their rank, but the affected ones first."""
        affected = {model.name for model in self.affected}
        return sorted(self.ranking.in_order(models, self.edits), key=lambda model: model.name not in affected)

    def to_verify(self, modules: Collection[str]) -> list[Model]:
        """Returns the best affected models. Without an edit: the best of these modules, and a planted bug of each."""
        marked = models_to_verify(self._known)
        if not self.ranking.record.kills:
            return self.in_order(marked)
        if self.affected:
            return self._for_edit(self.edits)
        own = [model for model in self._known if model.checks in modules]
        ranked = self.in_order(model for model in own if model.verdict == "holds")
        best = {model.checks: model for model in reversed(ranked)}
        bugs = [model for model in marked if model.checks in modules and model.verdict != "holds"]
        return self.in_order(self._within(SAMPLE_SECONDS, ranked, [*best.values(), *bugs]) or marked)

    def quick(self, names: Sequence[str]) -> list[Model]:
        """Returns the quick models of the named modules, and the named models. Raises InputError for other names.

        A module gets the same models whatever else is named.
        """
        tier = select(self._known, names, "quick")
        modules = {model.checks for model in self._known}.intersection(names)
        if not self.ranking.record.kills or (names and not modules):
            return list(tier)
        if not names:
            return self._for_edit(self.edits) if self.affected else self.in_order(tier)
        chosen = {model.name: model for model in tier if model.name in names or model.checks not in modules}
        for module in sorted(modules):
            chosen |= {model.name: model for model in self._of_module(module)}
        return self.ranking.in_order(chosen.values(), {**dict.fromkeys(modules, ()), **self.edits})

    def before_deferring(self) -> list[Model]:
        """Returns the affected models that have to pass before the others may wait for a release, the best first.

        These are the quick ones, and those most likely to refute the edit. If the slow ones take little longer than
        those, all are returned. So a second call defers none of the models that the first has chosen.
        """
        slow = [model for model in self.affected if model.tier != "quick"]
        if sum(map(self.ranking.seconds, slow)) <= 2 * QUICK_SECONDS:
            return self.in_order(self.affected)
        likely = {model.name for model in self._for_edit(self.edits)}
        return self.in_order(model for model in self.affected if model.tier == "quick" or model.name in likely)

    def _of_module(self, module: str) -> list[Model]:
        """Returns the quick models of a module, with those of others that have killed its mutants or are affected."""
        focus = {module: (), **self.edits}
        if own := [model for model in self.affected if model.checks == module]:
            brief = [model for model in own if self.ranking.seconds(model) <= QUICK_SECONDS / 3]
            return self._for_edit(focus, self.ranking.in_order(brief, focus)[:1])
        tier = select(self._known, [module], "quick")
        killers = [model for model in self._known if self.ranking.kills(model, module)]
        ranked = self.ranking.in_order([*tier, *killers], focus)
        bugs = [model for model in tier if model.verdict != "holds"]
        spanning = [model for model in self._known if model.spans and model.checks == module]
        return self._within(QUICK_SECONDS, [*spanning, *self._within(QUICK_SECONDS / 2, ranked), *bugs, *ranked])

    def _for_edit(self, edits: ranking.Edits, named: Sequence[Model] = ()) -> list[Model]:
        """Returns the named models, those that span the claims of the edited modules, and the best affected ones."""
        ranked = self.ranking.in_order(self.affected, edits)
        spanning = [model for model in ranked if model.spans]
        own = [model for model in spanning if any(module.startswith(model.checks) for module in edits)]
        # Without `own`, a module below them is edited, or the bundled one, which there is nothing to compare with.
        first = own or self._within(QUICK_SECONDS / 2, spanning)
        return self.ranking.in_order(self._within(QUICK_SECONDS, ranked, [*named, *first]), edits)

    def _within(self, seconds: float, ranked: Sequence[Model], required: Sequence[Model] = ()) -> list[Model]:
        """Returns the required models, and each of the ranked ones for which time is left; at least one."""
        chosen = {model.name: model for model in required or ranked[:1]}
        left = seconds - sum(map(self.ranking.seconds, chosen.values()))
        for model in ranked:
            # One model uses one core, so it may take only a part of the budget.
            if model.name not in chosen and self.ranking.seconds(model) <= min(left, seconds / 3):
                chosen[model.name] = model
                left -= self.ranking.seconds(model)
        return list(chosen.values())
