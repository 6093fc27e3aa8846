"""`vsync models my/SenderCrashes.cfg`: runs TLC on a user's own model, in any directory.

The module is the one with the same name next to the configuration; for `SenderCrashes_Crash.cfg`, it may also be the
one named by the part before the underscore. For any other name, give the module too: `Ring.tla Small.cfg`. It can
extend the modules of the specification, their bounded models, and the modules next to it. There is no expected result:
the model holds or is violated according to its own properties.
If a `models.toml` beside the configuration has a table of its name, that says how it is checked, as with `runs` and
`deadlock`, but not what to expect.
`vsync.modelcheck.tla.sources` says which file of a module is read.

JSON: `models`, as for `vsync models`.
"""

import argparse
import os
import re
from collections.abc import Iterator, Sequence
from pathlib import Path

import attrs
from rich.text import Text

from vsync.cli.layout import command
from vsync.cli.modelcheck import (
    bundled_checks,
    counterexamples,
    exported_models,
    model_changes,
    model_report,
    tlc_cache,
)
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import EngineError, InputError
from vsync.files.locate import module_folders
from vsync.jobs.cores import usable_cores
from vsync.modelcheck.catalog.basic_events import basic_events, never_reached
from vsync.modelcheck.catalog.deadlocks import checks_deadlock
from vsync.modelcheck.catalog.models import Model, random_runs, table_beside
from vsync.modelcheck.catalog.reports import results_json
from vsync.modelcheck.catalog.running import (
    ModelResult,
    differences_from,
    modules_of,
    refuse_empty,
    refuse_ignored_constants,
    refuse_other_text,
    with_warnings_on,
)
from vsync.modelcheck.catalog.verdicts import verdict_of
from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tla.library import missing_module
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tlc.newer_features import advice_on
from vsync.modelcheck.tlc.tlc import TlcResult, TlcVerdict, run_tlc
from vsync.modelcheck.tlc.tlc_output import parsed_in, reason_of_failure

HEAP_MB = 4096
"""How much memory TLC may use for such a model."""

_UNSUPPORTED = ("full", "changed", "all", "list", "pin", "distributed", "time_limit", "resume", "dask")
_SYNTAX = re.compile(r"Encountered (.+?) at line (\d+), column (\d+)")


def is_file(name: str) -> bool:
    """Whether a name is that of a file, not that of a model or a module of the specification."""
    return name.endswith((".cfg", ".tla")) or "/" in name or os.sep in name


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command for models that are files."""
    if unsupported := unsupported_option(arguments):
        raise InputError(f"{unsupported} applies only to the models of the specification")
    others = [name for name in arguments.name if not is_file(name) and not os.path.isfile(name)]
    if others:
        raise InputError(f"{others[0]} is not a file, and names cannot be mixed with files. Check them separately.")
    models = [_model(*files, arguments.spec_directory) for files in _paired([*map(Path, arguments.name)])]
    if model_changes.first_option(arguments):
        model_changes.refuse_several([model.name for model in models], arguments)
        models = [model_changes.applied(models[0], arguments)]
    if arguments.tlc_cache:
        models = list(tlc_cache.turned_on(models))
    if arguments.export:
        return exported_models.for_tlc(models, arguments, terminal)
    results = []
    for model in models:
        try:
            results.append(_check(model, arguments, terminal))
            if _exit(results[-1]) is Exit.VIOLATED:
                terminal.note_failure(_describe(results[-1]).plain)
        except (EngineError, InputError) as error:
            if len(models) == 1:
                raise
            # One broken file must not cost the verdicts on the others.
            results.append(ModelResult(model=model, tlc=None, reasons=(str(error),)))
        except KeyboardInterrupt:
            if not any(result.refutes for result in results):
                raise
            return report(results, arguments, terminal, [model_report.stopped(results, models)], tells_first=True)
    return report(results, arguments, terminal)


def unsupported_option(arguments: argparse.Namespace) -> str:
    """Return a given option that does not apply to a model of the user's own; an empty string if there is none."""
    return next((f"--{name.replace('_', '-')}" for name in _UNSUPPORTED if getattr(arguments, name)), "")


def report(
    results: Sequence[ModelResult],
    arguments: argparse.Namespace,
    terminal: Terminal,
    notes: Sequence[str] = (),
    *,
    tells_first: bool = False,
) -> Outcome:
    """Show the verdicts on models of which no result is expected."""
    terminal.show(*map(_describe, results))
    if len(results) == 1:
        terminal.show(*model_report.scope(results[0]))
    else:
        terminal.show(*model_report.held_beside_undecided(results))
    terminal.show(*(Text(f"Note: {note}", style="yellow") for note in notes))
    terminal.show(*model_report.messages(results), *model_report.on_deadlocks(results))
    told = counterexamples.report(results, arguments, terminal, tells_first=tells_first)
    fields = {"models": results_json(results), **told}
    if model_changes.first_option(arguments):
        fields["notes"] = list(notes)
    terminal.show(*model_report.files_read(each.files for each in results))
    failure = next((reason for result in results if result.tlc is None for reason in result.reasons), None)
    return Outcome(exit=Exit.worst(map(_exit, results)), fields=fields, error=failure)


def _paired(paths: Sequence[Path]) -> list[tuple[Path, Path]]:
    """Return the module and the configuration of each model that these files name."""
    modules = [path for path in paths if path.suffix == ".tla"]
    configs = [path for path in paths if path.suffix == ".cfg" or (path not in modules and path.is_file())]
    is_one_module = len(modules) == 1 and configs and len(configs) == len(paths) - 1
    # If each of the files stands for a whole model, as in `Ring.tla Star.cfg`, they are several models.
    have_modules = all(config.suffix == ".cfg" and _module_of(config) for config in configs)
    if not is_one_module or (modules[0].with_suffix(".cfg").is_file() and have_modules):
        return list(dict.fromkeys(map(_files_of, paths)))
    for path in paths:
        if not path.is_file():
            raise InputError(f"{path} does not exist. Correct the name.")
    return [(modules[0], config) for config in configs]


def _module_of(config: Path) -> Path | None:
    names = [config.stem, *_before_underscores(config.stem)]
    return next((path for name in names if (path := config.with_name(f"{name}.tla")).is_file()), None)


def _files_of(given: Path) -> tuple[Path, Path]:
    """Return the module and the configuration of a model that is named by one of them."""
    config = given.with_suffix(".cfg")
    if not config.is_file():
        if given.suffix == ".tla" and not given.is_file():
            raise InputError(f"{given} does not exist. {bundled_checks.of_namesake(given) or 'Correct the name.'}")
        if advice := bundled_checks.of_module(given):
            raise InputError(f"{given} is a module without a TLC configuration of its own. {advice}")
        raise InputError(f"the TLC configuration {config} does not exist. {_alternatives(config)}")
    module = _module_of(config)
    if module is None and (exported := bundled_checks.exported_module(config)):
        check = command("vsync", "models", exported, config)
        raise InputError(f"the model {config.stem} runs the module {exported.name}. Name that too: {check}")
    if module is None:
        raise InputError(
            f"there is no module {config.stem}.tla next to {config}. Name its module too, as in "
            f"`vsync models MODULE.tla {config}`, or write one that EXTENDS the module that you want to check."
        )
    if given.suffix and given not in (config, module):
        raise InputError(f"{given} would not be read: the model consists of {config} and {module}. Name one of these.")
    return module, config


def _model(module: Path, config: Path, directory: Path | None) -> Model:
    if directory and not directory.is_dir():
        raise InputError(f"--spec-directory {directory} is not a directory. Correct the name.")
    configuration = Configuration.read_whole(config)
    sources = Sources.below(directory) if directory else Sources.beside(module)
    table = table_beside(config)
    library = sources.search_path(module_folders())
    return Model(
        name=config.stem,
        module=module,
        config=config,
        checks=module.stem,
        kind="safety",
        tier="quick",
        verdict="holds",
        by=None,
        states=None,
        depth=None,
        deadlock=checks_deadlock(config.stem, table.get("deadlock"), configuration, module, library),
        verify=False,
        note=str(config),
        length="medium",
        heap_mb=max(table.get("heap_mb", 0), HEAP_MB),
        tlc_cache=table.get("tlc_cache", False),
        random=random_runs(config.stem, table),
        new_constants=configuration.valued,
        sources=attrs.evolve(sources, is_named=True),
    ).with_snapshot()


def _before_underscores(name: str) -> Iterator[str]:
    while "_" in name:
        name = name.rpartition("_")[0]
        yield name


def _alternatives(config: Path) -> str:
    """Return advice about a configuration that does not exist."""
    others = sorted(path.name for path in config.parent.glob("*.cfg"))
    return f"The directory has {', '.join(others[:5])}." if others else "Create it, or correct the name."


def _check(model: Model, arguments: argparse.Namespace, terminal: Terminal) -> ModelResult:
    """Run TLC on a model. Raises InputError or EngineError, with the cause, if it gets no verdict."""
    library = model.sources.search_path(module_folders())
    modules = modules_of(model, library)
    refuse_ignored_constants(model, library)
    events = basic_events(model, library)
    with terminal.progress(model.name, None) as meter:
        tlc = run_tlc(
            model.module,
            model.checked_config,
            workers=arguments.cores or usable_cores(),
            heap_mb=model.heap_mb,
            deadlock=model.deadlock,
            library=library,
            premises=events,
            random=model.random,
            on_progress=lambda progress: meter.report(str(progress)),
            cache=model.tlc_cache,
        )
    refuse_failure(model, tlc, arguments, terminal)
    refuse_other_text(tlc, modules)
    refuse_empty(model, tlc)
    tlc = with_warnings_on(modules, model, tlc)
    return ModelResult(
        model=model, tlc=tlc, reasons=differences_from(model, tlc), never_reached=never_reached(events, tlc)
    )


def refuse_failure(model: Model, tlc: TlcResult, arguments: argparse.Namespace, terminal: Terminal) -> None:
    """If TLC could not check a model, show the run that leads to the error, and raise InputError with the cause."""
    if not tlc.verdict.is_error:
        return
    modules = modules_of(model, model.sources.search_path(module_folders()))
    failed = [ModelResult(model=model, tlc=with_warnings_on(modules, model, tlc), reasons=())]
    terminal.show(*model_report.messages(failed))
    if tlc.counterexample:
        counterexamples.report(failed, arguments, terminal)
    raise InputError(_failure_message(model, tlc) + _on_words(model, tlc) + advice_on(tlc.output, modules))


def _failure_message(model: Model, tlc: TlcResult) -> str:
    """Return why TLC could not check a model, and where to look."""
    if tlc.verdict is TlcVerdict.CONFIG_ERROR:
        where = f"{model.name} with --constant" if model.changed_constants else model.config
        return f"{where}: {tlc.verdict.value}: {' '.join(tlc.message.split())}"
    if tlc.verdict is not TlcVerdict.PARSE_ERROR:
        return f"{model.module}: {tlc.verdict.value}: {reason_of_failure(tlc.message)}"
    if missing_module(tlc.output, model.checks):
        return f"{model.module}: {tlc.message}"
    return f"{model.module}: {tlc.verdict.value}: {_parse_error(tlc)}{_hidden_module(model.module)}"


def _on_words(model: Model, tlc: TlcResult) -> str:
    """Return a hint if `--constant` has given a bare word, as in `N=seven`. TLC's error is about its effect."""
    if tlc.verdict is TlcVerdict.PARSE_ERROR:
        return ""
    words = [entry.partition("=")[2].strip() for entry in model.changed_constants]
    word = next((each for each in words if each.isidentifier() and each not in ("TRUE", "FALSE")), None)
    return f" TLC takes {word} for a model value: write a number in digits, and a string in quotes." if word else ""


def _hidden_module(module: Path) -> str:
    """Return a hint if a module beside this one has the name of a bundled one, which others may depend on."""
    library = [folder for folder in module_folders() if folder != module.parent.resolve()]
    for path in sorted(module.parent.glob("*.tla")):
        if any((folder / path.name).is_file() for folder in library):
            return f" {path.name} hides the module of that name in the specification: rename it, unless you meant that."
    return ""


def _parse_error(tlc: TlcResult) -> str:
    """Return what is wrong in a module, and where, from the many lines that TLC's parser writes."""
    if syntax := _SYNTAX.search(tlc.message):
        # The parser's message names the root module, which may be a generated one. It stops in the file read last.
        files = parsed_in(tlc.output)
        where = f"line {syntax[2]}, column {syntax[3]}" + (f" of module {files[-1].stem}" if files else "")
        return f"{where}: unexpected {syntax[1]}. The mistake may be just before it."
    return " ".join(tlc.message.rpartition("*** Errors:")[2].split("\n", maxsplit=1)[-1].split())


def _describe(result: ModelResult) -> Text:
    sentences = [f"{result.model.name} {verdict_of(result)}.", *(() if result.has_verdict else result.reasons)]
    return Text(" ".join(sentences), style=model_report.style_of(result))


def _exit(result: ModelResult) -> Exit:
    if result.tlc is None or not result.has_verdict:
        return Exit.NOT_CHECKED
    return Exit.HOLDS if result.tlc.verdict is TlcVerdict.HOLDS else Exit.VIOLATED
