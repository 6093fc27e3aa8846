"""Runs the models that `vsync models` and `vsync verify` have selected, on this host or on a Dask cluster.

A long check saves each result, so that `--resume` can continue it later.
"""

import argparse
from collections.abc import Callable, Sequence

from vsync.cli.layout import command, counted
from vsync.cli.modelcheck import model_report
from vsync.cli.terminal import Meter, Terminal
from vsync.errors import EngineError
from vsync.files.locate import module_folders
from vsync.jobs.cores import usable_cores
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.ranking import Ranking
from vsync.modelcheck.catalog.remote import run_on_cluster
from vsync.modelcheck.catalog.resuming import OwnResults
from vsync.modelcheck.catalog.running import (
    ModelEvent,
    ModelFinished,
    ModelProgressed,
    ModelResult,
    ModelStarted,
    run_models,
)
from vsync.modelcheck.catalog.selection import Selection


def check_models(
    models: Sequence[Model],
    terminal: Terminal,
    *,
    cores: int | None,
    distributed: bool = False,
    watches: bool = False,
    for_stories: bool = False,
    verbose: bool = False,
    on_result: Callable[[ModelResult], None] = lambda _: None,
    scheduler: str = "",
    until_refuted: bool = False,
) -> list[ModelResult]:
    """Check the models while showing progress; with `verbose`, print a line as each one finishes."""
    with terminal.progress("models", len(models)) as meter:
        on_event = _ProgressReporter(meter, on_result, verbose=verbose).on_event
        if scheduler and models:
            return run_on_cluster(
                models,
                scheduler,
                on_event=on_event,
                library=module_folders(),
                watches=watches,
                until_refuted=until_refuted,
            )
        return run_models(
            models,
            cores=cores,
            on_event=on_event,
            library=module_folders() if models else (),
            distributed=distributed,
            watches=watches,
            for_stories=for_stories,
            until_refuted=until_refuted,
        )


class Resumable:
    """A check of some models that, if it `is_long`, estimates its time and saves each result for `--resume`.

    Attributes:
        earlier: The results that `--resume` has found.
        due: The other models, in the order in which they should run.
    """

    def __init__(
        self,
        models: Sequence[Model],
        selection: Selection,
        arguments: argparse.Namespace,
        terminal: Terminal,
        *,
        is_long: bool,
    ) -> None:
        self._models = models
        self._terminal = terminal
        self._own = OwnResults(models, module_folders()) if is_long or arguments.resume else None
        self._finished: list[ModelResult] = []
        self.earlier: list[ModelResult] = []
        if self._own and arguments.resume:
            self.earlier = list(filter(None, map(self._own.earlier, models)))
            of_all = f"{len(self.earlier)} of {counted(len(models), 'model')}"
            terminal.say(f"Resuming with your results for {of_all}, from {self._own.directory}.")
        for result in self.earlier:
            if result.is_wrong:
                terminal.say(f"{result.model.name}: {model_report.in_a_line(result)}")
        done = {result.model.name for result in self.earlier}
        self.due = [model for model in models if model.name not in done]
        if is_long and len(self.due) > 1:
            self.due = selection.in_order(self.due)
            terminal.say(_estimate(self.due, selection.ranking, arguments))

    def keep(self, result: ModelResult) -> None:
        """Add a result to `results`, and save it."""
        self._finished.append(result)
        self.save(result)

    def save(self, result: ModelResult) -> None:
        """Save a result. If that fails, the check continues without."""
        try:
            if self._own:
                self._own.save(result)
        except EngineError as error:
            self._own = None
            self._terminal.say(f"This check cannot be resumed: {error}", "yellow")

    @property
    def results(self) -> list[ModelResult]:
        """The results so far, with the earlier ones, in the order of the models."""
        by_name = {result.model.name: result for result in (*self.earlier, *self._finished)}
        return [by_name[model.name] for model in self._models if model.name in by_name]

    @property
    def has_found(self) -> bool:
        """Whether any model has given an unexpected result so far. That failure is reported even after Ctrl-C."""
        return any(result.has_verdict and result.is_wrong for result in self.results)


def not_run(affected: Sequence[Model], results: Sequence[ModelResult]) -> list[str]:
    """Return the names of the affected models that the results do not show as checked."""
    checked = {result.model.name for result in results if result.was_checked}
    return [model.name for model in affected if model.name not in checked]


def what_is_left(affected: Sequence[Model], results: Sequence[ModelResult], arguments: argparse.Namespace) -> str:
    """Return how many affected models have not run, and the command for them; nothing if all have."""
    left = len(not_run(affected, results))
    if not left:
        return ""
    of_all = f"{left} of {counted(len(affected), 'affected model')} {'has' if left == 1 else 'have'}"
    return f"{of_all} not run. To check all: {_for_changed(arguments)}"


def what_is_deferred(deferred: Sequence[Model], results: Sequence[ModelResult], arguments: argparse.Namespace) -> str:
    """Return how many models an earlier edit has left without a result, and the command for them; nothing if none."""
    left = len(not_run(deferred, results))
    if not left:
        return ""
    return f"Since an earlier edit, TLC has not checked {counted(left, 'model')}. To do so: {_for_changed(arguments)}"


def _for_changed(arguments: argparse.Namespace) -> str:
    where = ("--spec-directory", arguments.spec_directory) if arguments.spec_directory else ()
    return command("vsync", "models", "--changed", *where)


def _estimate(models: Sequence[Model], ranking: Ranking, arguments: argparse.Namespace) -> str:
    cores = 1 if arguments.dask else min(len(models), arguments.cores or usable_cores())
    minutes = sum(map(ranking.seconds, models)) / cores / 60
    time = f"{minutes / 60:.1f} hours" if minutes > 90 else counted(max(1, round(minutes)), "minute")
    where = "divided among the workers" if arguments.dask else f"on {counted(cores, 'core')}"
    unmeasured = len([model for model in models if model.name not in ranking.record.seconds])
    basis = f"no time is recorded for {unmeasured}, so their size is used" if unmeasured else "by their recorded times"
    return f"{len(models)} models will take about {time} {where} ({basis}). After an interruption, add --resume."


class _ProgressReporter:
    """Shows the progress of the models on a meter, and passes on each result."""

    def __init__(self, meter: Meter, on_result: Callable[[ModelResult], None], *, verbose: bool) -> None:
        self._on_result = on_result
        self._meter = meter
        self._verbose = verbose
        self._running: dict[str, str] = {}

    def on_event(self, event: ModelEvent) -> None:
        match event:
            case ModelStarted(model=model):
                self._running[model.name] = model.name
            case ModelProgressed(model=model, progress=progress):
                self._running[model.name] = f"{model.name} ({progress})"
                self._meter.report(", ".join(self._running.values()))
            case ModelFinished(result=result):
                self._running.pop(result.model.name, None)
                self._on_result(result)
                worth_a_line = self._verbose or result.is_wrong
                self._meter.advance(1, f"{result.model.name}: {_describe(result)}" if worth_a_line else "")
        self._meter.note(", ".join(self._running.values()))


def _describe(result: ModelResult) -> str:
    return model_report.in_a_line(result) + (f" ({result.tlc.seconds:.1f} s)" if result.tlc else "")
