"""Examines the traces, signatures, tables and figures that follow from the code."""

import contextlib
import io
import runpy
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from vsync.files.locate import docs_directory, model_module, traces_directory
from vsync.sim.replaying.golden import golden_difference, golden_path
from vsync.sim.scenario import bundled_scenarios, read_scenario
from vsync.sim.scenario_runner import run_scenario
from vsync_dev.checkout import checkout_tests
from vsync_dev.manual.__main__ import outdated_pages
from vsync_dev.manual.figure import figures
from vsync_dev.manual.filling import forget_parts
from vsync_dev.manual.public import public_names
from vsync_dev.renewal.schedule import Work, rewriting

SAMPLES_SECONDS: Final = 2


def golden_traces(scenarios: Mapping[str, Path] | None = None) -> Iterator[str]:
    """Find the scenarios that fail, or in which a process observes something else than in the golden trace."""
    differing = []
    for name, file in (scenarios or bundled_scenarios()).items():
        result, golden = run_scenario(read_scenario(file)), golden_path(file)
        difference = golden_difference(golden, result.lines) if golden.is_file() else "it has no golden trace"
        if result.failures:
            yield f"A scenario fails. Correct it or the code; `vsync scenario {name}` shows the run."
        elif difference:
            differing.append(name)
            yield f"{name}: {difference}"
    if differing:
        yield f"If that is intended, accept it: vsync scenario --write-golden {' '.join(differing)}"


def signatures() -> Iterator[str]:
    """Find the changes of the public API. Its test knows how to list it."""
    test = runpy.run_path(str(checkout_tests() / "cases" / "package" / "test_public_api.py"))
    if changes := test["changes_of"](test["entries_of"](public_names())):
        yield f"{changes}\nIf that is intended, accept it: {test['UPDATE']}"


def sample_traces() -> Iterator[Work]:
    """Find the sample traces that are not what their recipes make."""
    every = model_module("models.runs.recorded.catalogue").recipes().values()
    recipes = model_module("models.runs.recorded.recipes")
    outdated = [recipe for recipe in every if recipes.state_of(traces_directory(), recipe) != "same"]

    def run() -> None:
        for recipe in outdated:
            recipes.write(traces_directory(), recipe)

    if outdated:
        yield Work(parts=tuple(Path(recipe.file).stem for recipe in outdated), seconds=SAMPLES_SECONDS, run=run)


def manual_figures() -> Iterator[Work]:
    """Find the figures that are not those of the protocols' present runs."""
    with contextlib.redirect_stderr(io.StringIO()):  # the simulated nodes log their crashes
        drawn = figures()
    return rewriting({docs_directory().parent / path: text for path, text in drawn.items()})


def manual_tables() -> Iterator[Work]:
    """Find the pages whose generated parts are not what the source says."""
    forget_parts()
    return rewriting(outdated_pages(docs_directory()))
