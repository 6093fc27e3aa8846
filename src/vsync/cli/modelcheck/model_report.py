"""The report on checked models: a line for each model, or for each module if there are many."""

import os
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence, Sized
from pathlib import Path

from rich.text import Text

from vsync.cli.layout import Hanging, command, counted, visible
from vsync.cli.modelcheck import tlc_cache
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.deadlocks import runs_end_by_design
from vsync.modelcheck.catalog.models import DEADLOCK, Model
from vsync.modelcheck.catalog.running import ModelResult, own_among
from vsync.modelcheck.catalog.verdicts import bounds_of, formulas_of, held_in, remark_on, verdict_of
from vsync.modelcheck.tla.library import original_of
from vsync.modelcheck.tla.older_copies import edited
from vsync.modelcheck.tlc.newer_features import name_of_tlc
from vsync.modelcheck.tlc.tlc import TlcVerdict

MODEL_LINES_MAX = 18
"""With more models than this, the report has a line for each module, so that it fits a screen."""

FILE_NAMES_MAX = 20
"""More files than this are only counted, except those that the author has edited or added."""

PRINTED_MAX = 10
"""More values than this that a model has printed are only counted."""

_FOUND = {
    "planted bug": ("{} planted bug is found", "{} planted bugs are found"),
    "reached": ("{} case is reached", "{} cases are reached"),
}
_HOLDS = ("{} model holds", "{} models hold")
_VIOLATED = ("{} model is violated, as expected", "{} models are violated, as expected")
_NO_FORMULA = ("{} model lists nothing to check", "{} models list nothing to check")


def in_columns(rows: Iterable[tuple[str, Text | str]]) -> Iterator[Hanging]:
    """Yield lines of two aligned columns."""
    rows = list(rows)
    width = max((len(first) for first, _ in rows), default=0)
    return (Hanging(f"{first:{width}}  ", Text.assemble(second)) for first, second in rows)


def of_models(results: Sequence[ModelResult]) -> Iterator[Hanging]:
    """Yield a line for each model, beginning with those whose result is not the expected one."""
    in_order = sorted(results, key=lambda result: not result.is_wrong)
    return in_columns((result.model.name, _of_model(result)) for result in in_order)


def of_modules(results: Sequence[ModelResult]) -> Iterator[Hanging]:
    """Yield a line for each module: how many of its models hold, how many bugs are found, and what is unexpected."""
    by_module: dict[str, list[ModelResult]] = defaultdict(list)
    for result in results:
        by_module[result.model.checks].append(result)
    return in_columns((module, _of_module(own)) for module, own in by_module.items())


def of_single(result: ModelResult) -> Iterator[Text | Hanging]:
    """Yield the report on the only model: its verdict, what that is about, and how it differs from the expected one."""
    yield Hanging(f"{result.model.name}  ", _verdict(result))
    yield from scope(result)
    if result.is_wrong:
        remark = remark_on(result)
        full_stop = "" if remark.endswith((".", "?")) else "."
        yield Text(f"Not as expected: {remark}{full_stop}", style="yellow")
    else:
        yield from unclaimed(result.model)


def new_counts(results: Sequence[ModelResult]) -> str:
    """Return a paragraph that names the models whose recorded counts have changed, or "" if there are none.

    No other part of the report mentions those changes.
    """
    changed = [result for result in results if result.has_new_counts]
    if not changed:
        return ""
    if len(changed) == 1:
        which = f"{changed[0].model.name} ({remark_on(changed[0])})"
    elif len(changed) <= MODEL_LINES_MAX:
        which = ", ".join(result.model.name for result in changed)
    else:
        which = f"{len(changed)} models (see --json)"
    return (
        f"The counts have changed for {which}. That is usual after an edit that adds or removes runs. "
        "The exit code is 1 until `vsync models --pin` has recorded them."
    )


def scope(result: ModelResult) -> Iterator[Hanging]:
    """Yield the bounds of a model that TLC has checked, and the formulas that hold."""
    if result.tlc and not result.tlc.verdict.is_error:
        rows = {
            "  Checked:" if result.has_verdict else "  Held:": held_in(result),
            "  Bounds:": bounds_of(result.model),
        }
        yield from in_columns((heading, "; ".join(parts)) for heading, parts in rows.items() if parts)


def held_beside_undecided(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yield what has held in each of several models that has no verdict on its liveness."""
    for result in results:
        if not result.has_verdict and (held := held_in(result)):
            yield Text(f"Held in {result.model.name}: {'; '.join(held)}")


def style_of(result: ModelResult) -> str:
    """Return the text style for a model's verdict.

    A model that holds is yellow instead of green if it never reaches some case, has a warning, or is not as expected.
    """
    if not _holds(result):
        return "" if result.as_expected and result.model.verdict == "violated" else "bold red"
    return "yellow" if result.never_reached or result.warnings or result.is_wrong else "green"


def in_a_line(result: ModelResult) -> str:
    """Return the verdict, followed by what is wrong with the result."""
    return _verdict(result).plain + (f". NOT AS EXPECTED: {remark_on(result)}" if result.is_wrong else "")


def unclaimed(model: Model) -> Iterator[Text]:
    """Yield a line about the premises that the model is not known to reach, if there are any.

    The model is no evidence for the guarantees that have these premises, so the line names those too.
    """
    if parts := [f"{name} (for {', '.join(guarantees)})" for name, guarantees in model.unclaimed.items()]:
        yield Text(f"Premises that it is not known to reach: {'; '.join(parts)}", style="dim")


def messages(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yield what the models have printed, each warning with its models, and which TLC has checked the user's own."""
    warned: dict[str, list[str]] = defaultdict(list)
    for result in results:
        name, printed = result.model.name, result.printed
        for value in printed[:PRINTED_MAX]:
            yield Text(f"{name} prints {visible(' '.join(map(str.strip, value.splitlines())))}")
        if len(printed) > PRINTED_MAX:
            yield Text(f"{name} prints {counted(len(printed) - PRINTED_MAX, 'more value')} (see --json)", style="dim")
        for warning in result.warnings:
            warned[warning].append(name)
    for warning, names in warned.items():
        which = ", ".join(names) if len(names) <= MODEL_LINES_MAX else counted(len(names), "model")
        yield Text(f"Warning for {which}: {visible(warning)}", style="yellow")
    yield from tlc_cache.reliance(results)
    yield from _checked_by(results)


def _checked_by(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yield a line that names the TLC, if it has checked one of the user's own models."""
    checked = [result for result in results if result.was_checked]
    if own_among([result.model for result in checked]):
        checker = next(name_of_tlc(result.tlc.version) for result in checked if result.tlc)
        yield Text(f"Checked by {checker}.", style="dim")


def on_deadlocks(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yield advice on TLC's deadlock check for the user's own models.

    If a model has deadlocked, the advice says how to allow that. If the check was off without the user asking for that,
    the advice says how to turn it on.
    """
    stuck = [result.model for result in results if result.refutes and result.tlc and result.tlc.violated == DEADLOCK]
    if stuck := own_among(stuck):
        in_table = ", or `deadlock = false` in its table" if any(model.listed_in for model in stuck) else ""
        advice = f"set CHECK_DEADLOCK FALSE in its configuration{in_table}"
        yield Text(f"If the runs of {_names(stuck)} are meant to end, {advice}.")
    holding = [result.model for result in results if _holds(result) and not result.model.deadlock]
    unchecked = [
        model
        for model in own_among([model for model in holding if model.configuration.checks_deadlock is None])
        if runs_end_by_design(model.module, model.sources.search_path(module_folders()))
    ]
    if unchecked:
        reason = "since the runs of a bundled model end by design"
        advice = "To check them, set CHECK_DEADLOCK TRUE in the configuration."
        yield Text(f"Deadlocks were not checked in {_names(unchecked)}, {reason}. {advice}", style="dim")


def _names(models: Sequence[Model]) -> str:
    return (
        ", ".join(model.name for model in models) if len(models) <= MODEL_LINES_MAX else counted(len(models), "model")
    )


def files_read(of_runs: Iterable[Iterable[Path]]) -> Iterator[Text]:
    """Yield which files the model checker has read: the author's, the bundled specification's and a library's."""
    files = list(dict.fromkeys(path for each in of_runs for path in each))
    bundled = [path for path in files if path.is_relative_to(spec_directory())]
    of_libraries = [path for path in files if original_of(path) != path]
    if own := [path for path in files if path not in bundled and path not in of_libraries]:
        top = Path(os.path.commonpath([path.parent for path in own]))
        named = own if len(own) <= FILE_NAMES_MAX else edited(own)
        yield _files_line(str(top), [path.relative_to(top).as_posix() for path in named], len(own))
    if bundled:
        names = [path.name for path in bundled] if len(bundled) <= FILE_NAMES_MAX else []
        yield _files_line(f"the bundled specification, {spec_directory()}", names, len(bundled))
    originals = [original_of(path) for path in of_libraries]
    for place in dict.fromkeys(path.parent for path in originals):
        names = [path.name for path in originals if path.parent == place]
        yield _files_line(str(place), names if len(names) <= FILE_NAMES_MAX else [], len(names))


def _files_line(place: str, names: Sequence[str], number: int) -> Text:
    others = counted(number - len(names), "unedited file" if names else "file")
    rest = [f"{others} (see --json)"] if number > len(names) else []
    return Text(f"Read from {place}: {', '.join([*names, *rest])}", style="dim")


def summary(results: Sequence[ModelResult]) -> Iterator[Text]:
    """Yield the answer on several models: whether the guarantees hold, and whether all results are as expected."""
    wrong = [result.model.name for result in results if result.is_wrong]
    has_new_counts = any(result.has_new_counts for result in results)
    expectation = models_as_expected(wrong, len(results))
    meant_to_hold = [result for result in results if result.model.verdict == "holds"]
    violated = [result for result in results if result.refutes]
    without_bug = [result for result in results if result.model.kind not in _FOUND]
    has_bugs = any(result.model.kind == "planted bug" for result in results)
    if violated:
        violations = "; ".join(f"{result.model.name} {verdict_of(result)}" for result in violated)
        yield Text(f"The guarantees do not hold: {violations}.", style="bold red")
    elif (wrong or has_bugs or has_new_counts) and meant_to_hold and all(map(_holds, without_bug)):
        yield Text("The guarantees hold in every checked model without a planted bug.", style="green")
    if wrong or not has_new_counts:
        yield Text(expectation, style="bold red" if wrong else "green")


def stopped(results: Sized, models: Sized) -> str:
    """Return a sentence on a check that has ended before all its models had a result."""
    return f"The check has stopped after {len(results)} of {len(models)} models."


def models_as_expected(wrong: Sequence[str], number: int) -> str:
    """Return a sentence that names the models with an unexpected result, or says that there is none."""
    if wrong:
        return f"Not as expected: {', '.join(wrong)} ({len(wrong)} of {counted(number, 'model')})."
    return "The model is as expected." if number == 1 else f"All {number} models are as expected."


def listed(models: Sequence[Model]) -> Iterator[Text | Hanging]:
    """Yield the names and descriptions of the models, grouped by module."""
    by_module: dict[str, list[Model]] = defaultdict(list)
    for model in models:
        by_module[model.checks].append(model)
    for module, own in by_module.items():
        yield Text(module, style="bold")
        yield from in_columns((f"  {model.name}", _with_pin(model)) for model in own)


def _with_pin(model: Model) -> str:
    return f"{model.note} (pinned with TLC's cache)" if model.pinned_with_cache else model.note


def skipped(models: Sequence[Model], selected: Sequence[Model], names: Sequence[str], directory: Path | None) -> str:
    """Return a sentence that counts the slow models of the same modules, or "" if none was skipped."""
    modules = [name for name in names if any(name == model.checks for model in models)]
    chosen = {model.name for model in selected}
    slow = [model for model in models if model.name not in chosen and (not names or model.checks in modules)]
    if not slow:
        return ""
    again = command("vsync", "models", *modules, "--full", *(("--spec-directory", directory) if directory else ()))
    kind = "slow model" if all(model.tier == "full" for model in slow) else "model"
    return f"Skipped {counted(len(slow), kind)}. To include all: {again}"


def _holds(result: ModelResult) -> bool:
    return result.tlc is not None and result.tlc.verdict is TlcVerdict.HOLDS


def _verdict(result: ModelResult) -> Text:
    text = Text(verdict_of(result), style=style_of(result))
    if result.as_expected and not _holds(result):
        return text.append(", as expected")
    return text.append(", not pinned") if result.as_expected and not result.pinned else text


def _of_model(result: ModelResult) -> Text:
    if result.is_wrong:
        return Text(in_a_line(result), style="bold red")
    return Text.assemble(_verdict(result), (f" ({visible(result.model.note)})", "dim"))


def _phrases(model: Model) -> tuple[str, str]:
    """Return the singular and the plural phrase for models that have given the result which `model` expects."""
    if model.verdict == "violated":
        return _FOUND.get(model.kind, _VIOLATED)
    return _HOLDS if formulas_of(model) or model.reaches else _NO_FORMULA


def _of_module(results: Sequence[ModelResult]) -> Text:
    counts = Counter({_HOLDS: 0})
    counts.update(_phrases(result.model) for result in results if not result.is_wrong)
    expected = ", ".join(phrases[count > 1].format(count) for phrases, count in counts.items() if count)
    wrong = [f"{result.model.name} {verdict_of(result)}" for result in results if result.is_wrong]
    if not wrong:
        return Text(expected)
    return Text.assemble((f"NOT AS EXPECTED: {'; '.join(wrong)}", "bold red"), f"; {expected}" if expected else "")
