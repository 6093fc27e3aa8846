"""Presents the counterexample in a model's result, as a description in English (a *story*) and as files.

The sentences themselves are built by `vsync.modelcheck.stories`.
"""

import re
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path

import attrs

from vsync.files.locate import spec_directory
from vsync.modelcheck.catalog.digests import differing_parts
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.results import texts_before_edits
from vsync.modelcheck.catalog.running import ModelResult
from vsync.modelcheck.catalog.twins import without_bug
from vsync.modelcheck.catalog.verdicts import bounds_of, verdict_of
from vsync.modelcheck.stories.picture import page_of
from vsync.modelcheck.stories.story import Counterexample, Step, Story
from vsync.modelcheck.tla.older_copies import is_released
from vsync.modelcheck.tla.sources import bundled_modules
from vsync.modelcheck.tla.tla_source import modules_used, outline, read_module
from vsync.modelcheck.tlc.counterexample import Evaluation, evaluated
from vsync.modelcheck.tlc.tlc import TlcVerdict
from vsync.outputs import beginning_with, is_page, trace_of, write_unnamed

__all__ = [
    "Step",
    "can_be_drawn",
    "described_steps",
    "found",
    "introduction",
    "story_of",
    "write_counterexample",
    "write_trace",
]

_NOTES = {"planted bug": "The planted bug", "reached": "The case to reach"}


def found(result: ModelResult) -> bool:
    """Whether TLC found a counterexample in the model."""
    return result.tlc is not None and bool(result.tlc.counterexample)


def can_be_drawn(result: ModelResult) -> bool:
    """Returns whether `write_counterexample` can write an HTML page that plays a model's counterexample.

    The page needs events to draw, such as multicasts, deliveries and views, and not every model records those.
    """
    return any(_counterexample(result).events)


def introduction(result: ModelResult) -> str:
    """Returns a sentence that introduces an intended counterexample, such as "The planted bug: <the model's note>."

    Returns an empty string if the model is not meant to be violated.
    """
    model = result.model
    is_meant = model.kind in _NOTES or model.verdict == "violated"
    return f"{_NOTES.get(model.kind, 'The model')}: {model.note}." if is_meant else ""


def story_of(result: ModelResult, *, library: Sequence[Path] = ()) -> Story:
    """Returns a model's counterexample as a `Story`, which describes each step and the violation in English.

    `library` names directories of modules, as for `run_models`. Raises InputError for a state that cannot be read.
    """
    is_wanted = result.model.kind == "reached" and result.as_expected
    unedited = _before_the_edit(result.model, library) if result.refutes else {}
    story = _counterexample(result).story(_evaluation(result, library, unedited), is_wanted=is_wanted)
    if result.has_verdict:
        return story
    finding = "At the end of this run, TLC cannot evaluate the model."
    return attrs.evolve(story, conclusion=attrs.evolve(story.conclusion, finding=finding))


def described_steps(result: ModelResult, *, library: Sequence[Path] = ()) -> tuple[Step, ...]:
    """Returns the steps of a model's counterexample, each described in English.

    Unlike `story_of`, this does not explain the violation, or point out the steps that a user's edit has made possible.
    """
    return _counterexample(result).steps(_evaluation(result, library, {}))


def write_trace(result: ModelResult, path: Path) -> bool:
    """Writes the multicasts, deliveries and other events of a counterexample as a trace file for `vsync show`.

    Returns whether the counterexample has any such events.
    """
    run = _counterexample(result)
    return bool(run.write_trace(path, source=f"TLC, {result.model.name}, {run.tlc.violated}"))


def write_counterexample(result: ModelResult, directory: Path, *, library: Sequence[Path] = ()) -> tuple[Path, ...]:
    """Writes the counterexample of a model into a directory, and returns the paths of the files.

    The `.txt` file describes each step in English, with the variables. The `.jsonl` file is a trace for `vsync show`,
    and the `.html` file plays the run. The last two are left out if the model does not record the events of its
    processes.

    Raises InputError if a file cannot be written, or would overwrite anything other than an earlier counterexample.
    """
    name, story = result.model.name, story_of(result, library=library)
    files = {directory / f"{name}.txt": "".join(f"{line}\n" for line in _lines(result, story)).encode()}
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        trace = Path(scratch, f"{name}.jsonl")
        if write_trace(result, trace):
            page = page_of(_counterexample(result), story, trace, name, introduction(result), _bounds(result))
            files |= {directory / trace.name: trace.read_bytes(), directory / f"{name}.html": page.encode()}
    is_story = beginning_with(re.escape(name.encode()) + rb"(?s: .*\n\r?\n\d+  .*\n     )")  # the format of `_lines`
    tests = {".txt": is_story, ".jsonl": trace_of("TLC, "), ".html": is_page}
    write_unnamed(files, lambda path: tests[path.suffix](path), "name another directory for the counterexamples")
    return tuple(files)


def _counterexample(result: ModelResult) -> Counterexample:
    assert result.tlc is not None, "only a finished run has a counterexample"
    return Counterexample(result.tlc)


def _before_the_edit(model: Model, library: Sequence[Path]) -> dict[str, str]:
    """Returns the original text of each module of the specification that a model uses and the user has edited.

    The keys are module names. If the user works on a copy of the specification, the original is the bundled module. In
    a checkout of vsync the bundled module is itself edited, so the original comes from git.
    """
    copy = model.sources.copy
    if copy is None:
        return {}
    modules = modules_used(model.module, model.sources.search_path(library))
    if copy == spec_directory():
        before = {path.stem: text for path, text in texts_before_edits(copy).items()}
    else:
        bundled = bundled_modules()
        edited = [name for name, module in modules.items() if name in bundled and not is_released(module.path)]
        before = {name: read_module(bundled[name]).text for name in edited}
    return {
        name: before[name]
        for name, module in modules.items()
        if name in before and differing_parts(module, outline(module.path, before[name]))
    }


def _evaluation(result: ModelResult, library: Sequence[Path], unedited: Mapping[str, str]) -> Evaluation:
    assert result.tlc is not None, "only a finished run has a counterexample"
    model = result.model
    folders = model.sources.search_path(library)
    return evaluated(
        model.module,
        model.checked_config,
        result.tlc,
        library=folders,
        reaches=model.reaches,
        correct=without_bug(model),
        unedited=unedited,
    )


def _bounds(result: ModelResult) -> str:
    bounds = bounds_of(result.model)
    return f"Bounds: {'; '.join(bounds)}" if bounds else ""


def _lines(result: ModelResult, story: Story) -> Iterator[str]:
    assert result.tlc is not None, "only a finished run has a counterexample"
    verdict = "violates Deadlock" if result.tlc.verdict is TlcVerdict.DEADLOCK else verdict_of(result)
    yield f"{result.model.name} {verdict}. {introduction(result)}".rstrip()
    if bounds := _bounds(result):
        yield bounds
    for step in story.steps:
        yield f"\n{step.state}  {step.told}\n     {step.variables}"
    if story.in_flight:
        yield f"\n{story.in_flight}"
    yield f"\n{story.conclusion.finding} {story.conclusion.stated}"
    yield from (f"  - {sentence}" for sentence in story.conclusion.argument)
    yield from (f"  {meaning}" for meaning in story.conclusion.legend)
    if story.cause:
        yield f"\n{story.cause}"
    yield from (f"\n{formula}" for formula in story.conclusion.formulas)
