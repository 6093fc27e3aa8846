"""`vsync models --tlc-cache`: turns TLC's cache on for the user's own models, and tells of it when one runs long.

`vsync.modelcheck.tlc.tlc` says why the cache is off by default.
"""

import threading
from collections.abc import Iterator, Sequence
from typing import Final

import attrs
from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.terminal import Terminal
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.running import ModelResult, own_among

LONG_SECONDS = 30.0
"""When a model has run for so long, the user is told of the cache."""

_MANUAL: Final = """see "TLC's cache" in docs/reference/models.md"""


def turned_on(models: Sequence[Model]) -> tuple[Model, ...]:
    """Return the models, with the cache on in the user's own."""
    own = {id(model) for model in own_among(models)}
    return tuple(attrs.evolve(model, tlc_cache=True) if id(model) in own else model for model in models)


def say_where_ignored(models: Sequence[Model], terminal: Terminal) -> None:
    """Say for which of the selected models the option has no effect."""
    bundled = [model.name for model in models if not model.tlc_cache]
    if bundled:
        which = bundled[0] if len(bundled) == 1 else counted(len(bundled), "model")
        terminal.say(f"--tlc-cache is ignored for {which}: it applies only to models of your own.", "yellow")


def reliance(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yield a line that names the models whose verdict rests on the cache, if there are any."""
    names = [result.model.name for result in results if result.has_verdict and result.tlc and result.tlc.cache]
    if names:
        risk = f"with which a TLC before 1.8.0 can lose states: {_MANUAL}"
        yield Text(f"The verdict on {', '.join(names)} rests on TLC's cache, {risk}.", style="yellow")


class CacheAdvice:
    """Names the option, once, when a model of the user's own has run long without the cache.

    It goes by the clock, because TLC reports no progress while it evaluates one slow formula in an initial state.
    """

    def __init__(self, terminal: Terminal) -> None:
        self._terminal = terminal
        self._timers: dict[str, threading.Timer] = {}
        self._lock = threading.Lock()
        self._is_given = False

    def started(self, model: Model) -> None:
        """Start the clock of a model."""
        self._timers[model.name] = threading.Timer(LONG_SECONDS, self._give, [model])
        self._timers[model.name].start()

    def finished(self, result: ModelResult) -> None:
        """Stop the clock of a model. One that ran on a cluster has none, so its result tells the time."""
        if timer := self._timers.pop(result.model.name, None):
            _stop(timer)
        elif result.tlc and result.tlc.seconds >= LONG_SECONDS:
            self._give(result.model)

    def close(self) -> None:
        """Stop all clocks."""
        while self._timers:
            _stop(self._timers.popitem()[1])

    def _give(self, model: Model) -> None:
        with self._lock:
            if self._is_given or model.tlc_cache or not own_among([model]):
                return
            self._is_given = True
        self._terminal.say(
            f"{model.name} has run for {LONG_SECONDS:.0f} seconds without TLC's cache. If it has recursive operators, "
            f"`vsync models` can be far faster with --tlc-cache. For the risk, {_MANUAL}."
        )


def _stop(timer: threading.Timer) -> None:
    timer.cancel()
    timer.join()  # so that its line does not come in the middle of the report
