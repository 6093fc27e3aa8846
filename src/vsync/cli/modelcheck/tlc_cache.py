"""`vsync models --tlc-cache`: turns on the cache of a TLC other than the bundled one, for the user's own models.

`vsync.modelcheck.tlc.jvm` says why that cache is off by default. The bundled TLC always has a safe one.
"""

from collections.abc import Iterator, Sequence
from typing import Final

import attrs
from rich.text import Text

from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.running import ModelResult, own_among

_MANUAL: Final = """see "Another TLC" in docs/reference/models.md"""


def turned_on(models: Sequence[Model]) -> tuple[Model, ...]:
    """Return the models, with the cache on in the user's own."""
    own = {id(model) for model in own_among(models)}
    return tuple(attrs.evolve(model, tlc_cache=True) if id(model) in own else model for model in models)


def reliance(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yield a line that names the models whose verdict rests on the cache, if there are any."""
    names = [result.model.name for result in results if result.has_verdict and result.tlc and result.tlc.cache]
    if names:
        risk = f"with which a TLC before 1.8.0 can lose states: {_MANUAL}"
        yield Text(f"The verdict on {', '.join(names)} rests on TLC's cache, {risk}.", style="yellow")
