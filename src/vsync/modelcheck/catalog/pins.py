"""Pins the state count and the depth of a model: stores them as the values that later runs must reproduce.

Pinned counts change only on request. They go into the directory's `results.toml`. They go into the model's table
instead if there is no such file, or if the table already has `states` or `depth`.
"""

from collections.abc import Sequence

import attrs

from vsync.modelcheck.catalog.models import TWIN
from vsync.modelcheck.catalog.results import MODELS, WITH_CACHE, is_results, update_results
from vsync.modelcheck.catalog.running import ModelResult, differences_from
from vsync.modelcheck.catalog.toml_files import update_tables
from vsync.modelcheck.tlc.tlc import TlcVerdict


def update_pins(results: Sequence[ModelResult]) -> tuple[str, ...]:
    """Stores each result's state count and depth as the expected values, and returns the names of the changed models.

    Counts are stored only if both the expected and the actual verdict are "holds". The entry also says whether TLC's
    cache was on.

    The depth is reproducible only with one worker, so only such a run stores it. If a run with more workers changes the
    state count, the stored depth is outdated, and is removed.

    Raises InputError if a file cannot be written.
    """
    changed: list[str] = []
    for result in results:
        if (path := result.model.pinned_in) and result.model.kind != TWIN:
            pins = {result.model.name: _pins(result)}
            changed += update_results(path, MODELS, pins) if is_results(path) else update_tables(path, pins)
    return tuple(changed)


def as_pinned(result: ModelResult) -> ModelResult:
    """Returns a copy of a result whose model expects the measured counts, as it will after `update_pins`."""
    if result.tlc is None or not result.model.pinned_in or result.model.kind == TWIN:
        return result
    pins = _pins(result)
    model = result.model
    counted = attrs.evolve(model, states=pins.get("states", model.states), depth=pins.get("depth", model.depth))
    resolved = set(differences_from(model, result.tlc)) - set(differences_from(counted, result.tlc))
    return attrs.evolve(result, model=counted, reasons=tuple(each for each in result.reasons if each not in resolved))


def _pins(result: ModelResult) -> dict[str, int | None]:
    """Returns the keys to store for a result, such as `states` and `depth`. A value of None removes the stored key."""
    tlc, model = result.tlc, result.model
    if tlc is None:
        return {}
    if model.verdict != "holds" or model.random:
        return {"states": None, "depth": None, WITH_CACHE: tlc.cache or None}
    pins: dict[str, int | None] = {}
    if tlc.verdict is TlcVerdict.HOLDS:
        if tlc.distinct is not None:
            pins["states"] = tlc.distinct
        if tlc.depth is not None and tlc.workers == 1:
            pins["depth"] = tlc.depth
        elif tlc.distinct not in (None, model.states):
            pins["depth"] = None
        pins[WITH_CACHE] = tlc.cache or None
    return pins
