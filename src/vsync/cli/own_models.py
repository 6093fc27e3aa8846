"""`vsync models my/FiveProcesses.cfg`: TLC on a model of one's own, in whatever folder it is.

The module is that of the same name beside the configuration; or, for `FiveProcesses_Crash.cfg`, what stands before the
underscore. It may extend the modules of the specification, with their bounded models, and modules beside it. No list
says what TLC has to find, so the model holds, or is violated, or is not judged, as its own properties say. A state
without successors is no error.

JSON: `models`, as for `vsync models`.

Spec: any.
"""

import argparse
import os
import re
from collections.abc import Iterator, Sequence
from pathlib import Path

from rich.text import Text

from vsync.cli import counterexamples
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.engines.models import Model, ModelResult, results_json
from vsync.engines.tlc import TlcResult, Verdict, run_tlc
from vsync.engines.tlc_output import reason_of_failure
from vsync.errors import InputError
from vsync.locate import module_folders

HEAP_MB = 4096
"""How much memory TLC may use for such a model."""

_MISSING = re.compile(r"Cannot find source file for module (\w+)(?: imported in module (\w+))?")
_SYNTAX = re.compile(r"Encountered (.+?) at line (\d+), column (\d+)")
_IN_FILE = re.compile(r"Fatal errors while parsing TLA\+ spec in file (\w+)")


def is_file(name: str) -> bool:
    """Whether a name is that of a file, not that of a model or a module of the specification."""
    return name.endswith((".cfg", ".tla")) or "/" in name or os.sep in name


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command for models that are files."""
    wanted = ("full", "all", "list", "pin", "distributed", "spec_directory", "time_limit")
    of_the_lists = [f"--{name.replace('_', '-')}" for name in wanted if getattr(arguments, name)]
    if of_the_lists:
        raise InputError(f"expected {of_the_lists[0]} with models of the specification only; leave it out")
    others = [name for name in arguments.name if not is_file(name)]
    if others:
        raise InputError(f"expected files only, or names only, came {others[0]} beside a file; ask for them in turn")
    models = [_model(Path(name)) for name in arguments.name]
    results = [_checked(model, arguments.cores, terminal) for model in models]
    terminal.show(*map(_told, results))
    fields = {"models": results_json(results), **counterexamples.told(results, arguments.counterexamples, terminal)}
    return Outcome(exit=Exit.worst(map(_exit, results)), fields=fields)


def _model(given: Path) -> Model:
    """Returns the model of a configuration, or of a module with one of the same name beside it."""
    config = given.with_suffix(".cfg")
    if not config.is_file():
        raise InputError(f"expected a TLC configuration at {config}, but there is no such file: {_there(config)}")
    names = [config.stem, *_before_underscores(config.stem)]
    module = next((path for name in names if (path := config.with_name(f"{name}.tla")).is_file()), None)
    if module is None:
        raise InputError(
            f"expected the module {config.stem}.tla beside {config}, but there is no such file: write it, with EXTENDS "
            "and the module of the specification that it is about"
        )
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
        deadlock=False,
        verify=False,
        note=str(config),
        seconds=None,
        heap_mb=HEAP_MB,
    )


def _before_underscores(name: str) -> Iterator[str]:
    while "_" in name:
        name = name.rpartition("_")[0]
        yield name


def _there(config: Path) -> str:
    """Returns what to do about a configuration that is not there."""
    others = sorted(path.name for path in config.parent.glob("*.cfg"))
    return f"there are {', '.join(others[:5])}" if others else "write it, or correct the name"


def _checked(model: Model, cores: int | None, terminal: Terminal) -> ModelResult:
    """Returns what TLC says of a model. Raises InputError if the model cannot be checked, with what is wrong in it."""
    with terminal.progress(model.name, None) as meter:
        tlc = run_tlc(
            model.module,
            model.config,
            workers=cores or os.cpu_count() or 1,
            heap_mb=model.heap_mb,
            library=module_folders(),
            on_progress=lambda progress: meter.note(f"{progress.distinct} states"),
        )
    if tlc.verdict is not Verdict.HOLDS and not tlc.verdict.violated:
        raise InputError(_wrong(model, tlc))
    return ModelResult(model=model, tlc=tlc, reasons=())


def _wrong(model: Model, tlc: TlcResult) -> str:
    """Returns why TLC could not check a model, and where to look."""
    if tlc.verdict is Verdict.CONFIG_ERROR:
        return f"{model.config}: {tlc.verdict.value}: {' '.join(tlc.message.split())}"
    if tlc.verdict is not Verdict.PARSE_ERROR:
        return f"{model.module}: {tlc.verdict.value}: {reason_of_failure(tlc.message)}"
    if missing := _MISSING.search(tlc.output):
        return (
            f"{model.module}: expected the module {missing[1]}, which {missing[2] or model.checks} extends, beside "
            "it or in the specification, but it is in neither: correct its name, or put it there"
        )
    return f"{model.module}: {tlc.verdict.value}: {_objection(tlc.message)}"


def _objection(message: str) -> str:
    """Returns what is wrong in a module, and where, from the many lines that TLC's parser writes."""
    if syntax := _SYNTAX.search(message):
        module = _IN_FILE.search(message)
        where = f"line {syntax[2]}, column {syntax[3]}" + (f" of module {module[1]}" if module else "")
        return f"{where}: {syntax[1]} cannot stand there; look at what is before it"
    return " ".join(message.rpartition("*** Errors:")[2].split("\n", maxsplit=1)[-1].split())


def _told(result: ModelResult) -> Text:
    assert result.tlc is not None, "what is not judged ends the command"
    tlc = result.tlc
    if tlc.verdict is Verdict.HOLDS:
        return Text(f"{result.model.name} holds in all {tlc.distinct} states.", style="green")
    violated: Sequence[str] = (tlc.violated,) if tlc.violated else tlc.candidates
    return Text(f"{result.model.name} violates {' or '.join(violated)}.", style="bold red")


def _exit(result: ModelResult) -> Exit:
    return Exit.HOLDS if result.tlc is not None and result.tlc.verdict is Verdict.HOLDS else Exit.VIOLATED
