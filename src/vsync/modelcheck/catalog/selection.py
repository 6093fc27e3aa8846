"""Chooses which models to check when there is no time for all, and finds the models that an edit affects.

A selection takes the best models of the `ranking` that fit into a time budget. The budget is spent in recorded seconds
and not by the clock, so the same text gets the same models on a slow host as on a fast one. In a directory without a
record of killed mutants, we take the models whose tables have `verify = true` or the tier "quick".

The ranking knows only past mistakes. Suppose that a module claims to handle two joiners at once, but no mutant has
needed that case. The ranking would never choose a model with two joiners. So a model that covers such a claim has the
key `spans`, and these models get their part of the budget first.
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
    """Chooses which of a directory's models to check. `known` has all the models of the directory."""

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
        """The models, including twins, that have been edited since their result was recorded in `results.toml`.

        The list is empty if there is no such file. A model whose check has been deferred in its present form is in
        `deferred` instead.
        """
        return self.among(self._all)

    @cached_property
    def deferred(self) -> list[Model]:
        """The models that have no result for their present text, because their check is left to the next release."""
        listed = [model for model in self._all if model.name in self._digests[results.DEFERRED]]
        affected = {model.name for model in self.among(listed)}
        return [model for model in self._differing(results.MODELS, listed) if model.name not in affected]

    def among(self, models: Sequence[Model]) -> list[Model]:
        """Returns the given models that have been edited since their result was recorded, and are not deferred."""
        if self._results is None:
            return []
        outdated = self._differing(results.MODELS, models)
        return self._differing(results.DEFERRED, outdated) if self._digests[results.DEFERRED] else outdated

    def _differing(self, section: str, models: Sequence[Model]) -> list[Model]:
        return edited_since(self._digests[section], models, module_folders())

    @cached_property
    def _digests(self) -> dict[str, dict[str, object]]:
        """The digests in `results.toml` by section and model name, as they were before this check recorded anything."""
        sections = results.read_results(self._results) if self._results else {}
        return {
            section: {name: entry.get("digest") for name, entry in sections.get(section, {}).items()}
            for section in (results.MODELS, results.DEFERRED)
        }

    @cached_property
    def edits(self) -> ranking.Edits:
        """The definitions that the user has edited in a copy of the specification, by the name of their module."""
        edits = {}
        for path in files_below(self._copy, "*.tla") if self._copy else ():
            original = bundled_modules().get(path.stem)
            if original and path.is_file() and path.read_bytes() != original.read_bytes() and not is_released(path):
                edits[path.stem] = differing_parts(read_module(path), read_module(original))
        return {module: names for module, names in edits.items() if names}

    def in_order(self, models: Iterable[Model]) -> list[Model]:
        """Sorts models into the order in which to check them.

        The models that an edit affects come first. Within each of the two groups, the ranking decides.
        """
        affected = {model.name for model in self.affected}
        return sorted(self.ranking.in_order(models, self.edits), key=lambda model: model.name not in affected)

    def to_verify(self, modules: Collection[str]) -> list[Model]:
        """Returns the models that `vsync verify` should check within its time budget, the best first.

        After an edit, these are the best-ranked models that the edit affects. Otherwise they are the best-ranked models
        that check `modules`, together with planted bugs of those modules.

        Without a record of killed mutants, nothing can be ranked, and the result is all of `models_to_verify`.
        """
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
        """Returns the models for a quick check of the named modules and models, or of everything if `names` is empty.

        A named model is always included. A named module contributes a selection of models that fits a time budget,
        whatever else is named. Raises InputError for an unknown name.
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
        """Returns the models that must pass right after an edit, the best first.

        These are the affected models of the quick tier, and the models that are most likely to find a mistake in the
        edit. The other affected models may then wait for the next release.

        If the slow affected models take at most twice the budget of a quick check, all affected models are returned. So
        a second call defers none of the models that the first call has chosen.
        """
        slow = [model for model in self.affected if model.tier != "quick"]
        if sum(map(self.ranking.seconds, slow)) <= 2 * QUICK_SECONDS:
            return self.in_order(self.affected)
        likely = {model.name for model in self._for_edit(self.edits)}
        return self.in_order(model for model in self.affected if model.tier == "quick" or model.name in likely)

    def _of_module(self, module: str) -> list[Model]:
        """Returns the models for a quick check of one module.

        If an edit affects the module's models, these are the best affected models of any module. Otherwise they are
        chosen from the module's quick models, and from all models that have killed mutants of the module.
        """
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
        """Returns the models for a quick check of an edit, the best first.

        The models in `named` are always included, and so are the edited modules' affected models with the key `spans`.
        The rest of the time budget goes to the best-ranked models that the edit affects.
        """
        ranked = self.ranking.in_order(self.affected, edits)
        spanning = [model for model in ranked if model.spans]
        own = [model for model in spanning if any(module.startswith(model.checks) for module in edits)]
        # `own` is empty if the edit is in a module that these modules use. It is also empty if the bundled
        # specification itself is edited, because there is then no original to compare with.
        first = own or self._within(QUICK_SECONDS / 2, spanning)
        return self.ranking.in_order(self._within(QUICK_SECONDS, ranked, [*named, *first]), edits)

    def _within(self, seconds: float, ranked: Sequence[Model], required: Sequence[Model] = ()) -> list[Model]:
        """Chooses models that fit into a budget of `seconds`.

        All `required` models are chosen, even beyond the budget. The `ranked` models are then added in their order, as
        far as they fit. If no model is required, the first ranked model is always chosen.
        """
        chosen = {model.name: model for model in required or ranked[:1]}
        left = seconds - sum(map(self.ranking.seconds, chosen.values()))
        for model in ranked:
            # One model uses one core, so it may take only a part of the budget.
            if model.name not in chosen and self.ranking.seconds(model) <= min(left, seconds / 3):
                chosen[model.name] = model
                left -= self.ranking.seconds(model)
        return list(chosen.values())
