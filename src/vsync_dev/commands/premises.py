"""`vsync dev premises`: finds a witness for each premise that a model claims, and records that in `results.toml`.

JSON: `models`, a list of `model` and `missing`, the names of the premises without a witness.
"""

import argparse
import importlib.util

from rich.text import Text

from vsync.cli.layout import counted
from vsync.cli.modelcheck.models import add_spec_directory
from vsync.cli.modelcheck.stored_models import select_models
from vsync.cli.options import positive
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import EngineError
from vsync.files.locate import how_to_install, module_folders
from vsync.modelcheck.catalog.digests import premise_digests
from vsync.modelcheck.catalog.results import PREMISES, find_results, update_results
from vsync.modelcheck.tlc.tlc import find_jar, find_java

DESCRIPTION = (
    "Search each model for states in which the premises of its guarantees are true, and record the result. This is "
    "much faster than checking the model. Without names, only the models without a current record. Needs Java."
)
EXIT_CODES = {
    0: "each model reaches the premises that it claims",
    1: "no witness was found for a premise",
    2: "a model could not be searched: invalid input, no Java, or Ctrl-C",
}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("name", nargs="*", metavar="NAME", help="a model, or a module")
    command.add_argument(
        "--states", type=positive, default=10_000, metavar="N", help="give up after so many states (default: 10000)"
    )
    add_spec_directory(command)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    find_java(), find_jar()
    if importlib.util.find_spec("jpype") is None:
        raise EngineError(how_to_install("JPype1"))
    from vsync_dev.witnesses import without_witness

    directory, selected = select_models(arguments.spec_directory, arguments.name, full=True)
    library = module_folders()
    digests = premise_digests(selected, library)
    models = [each for each in selected if each.claimed and (arguments.name or digests[each.name] != each.witnessed)]
    missing: dict[str, list[str]] = {}
    with terminal.progress("models", len(models)) as meter:
        for model in models:
            meter.note(model.name)
            missing[model.name] = [each.name for each in without_witness(model, library, arguments.states)]
            is_unchanged = premise_digests([model], library)[model.name] == digests[model.name]
            if is_unchanged and not missing[model.name] and (results := find_results(directory)):
                update_results(results, PREMISES, {model.name: {"digest": digests[model.name]}})
            meter.advance()
    lacking = [Text(f"{name}: no witness for {', '.join(names)}") for name, names in missing.items() if names]
    advice = "Raise --states or the bounds, or list these under `unreached`." if lacking else "No premise is missing."
    terminal.show(*lacking, Text(f"Searched {counted(len(models), 'model')}. {advice}"))
    fields = {"models": [{"model": name, "missing": names} for name, names in missing.items()]}
    return Outcome(exit=Exit.VIOLATED if lacking else Exit.HOLDS, fields=fields)
