"""`vsync models`: checks models of the specification with TLC, and compares the results with the expected ones.

By default the quick models are checked, with `--full` all. The name of a model selects that model, even if it is slow.
The name of a module selects the models that check it; `vsync.modelcheck.catalog.selection` chooses the quick ones, also
after an edit. A model counts as violated if its result is not the expected one,
and as not checked if TLC gives no verdict. `--distributed` uses TLC's distributed mode, with a server and several
workers on this host. That mode cannot check temporal properties, so models that have any are checked the ordinary way.
`--engine apalache` uses another model checker and other models: see `vsync.cli.modelcheck.apalache_models`.
A name that is a file selects a model of your own: see `vsync.cli.modelcheck.own_models`.
`--constant`, `--runs`, `--steps` and `--seed` check one model with changes: see `vsync.cli.modelcheck.changed_models`.
`--export` writes the models into a folder instead of checking them: see `vsync.cli.modelcheck.exported_models`.

JSON: `models`, an object for each model, and `unread`, a sentence for each file that should have been read.
`affected_not_run` names the models that an edit affects, and that this command has not checked.
- With `--list`, a model has only `model`, `checks`, `kind`, `tier`, `note`, `expected`, `by`, `states`, `depth`
  and `pinned_with_tlc_cache`.
- A run adds `verdict`, `violated`, `as_expected`, `reasons` (if not), `pinned`, `generated`, `counterexample_length`,
  `runs` (if random), `seconds`, `workers`, `distributed`, `tlc` (its version), `formulas`, `bounds`, `files`, and the
  cases that were reached or not: `premises`, `unreached` and `never_reached`. `resumed` marks an earlier result.
  `warnings` has a text for each likely mistake in the model, and `printed` the values that the model has printed.
  `undecided` names the properties of liveness that have no verdict; `verdict` is then `liveness undecided`.
  `tlc_cache` says that the result rests on the cache of a TLC other than the bundled one.
- If a counterexample is told, `found` lists its states, with `state`, `action`,
  `changes`, `told`, `variables` and `forbidden`. `conclusion` then has `finding`, `rule`, `argument`, `source`,
  `legend` and `formulas`. With `--counterexamples`, `counterexamples` has the paths of the files instead.
- With `--pin`, `pinned` names the models whose counts were rewritten.
- For a changed model, as with `--constant`, `notes` has the remarks on its pinned counts, premises and cases.

Spec: each `models.toml` below `spec/`.
"""

import argparse
from pathlib import Path

from vsync.cli.modelcheck import changed_models, model_changes, own_models, unread_files
from vsync.cli.options import positive, refuse_beside
from vsync.cli.outcome import Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import InputError

DESCRIPTION = (
    "Model-check the TLA+ specification with TLC: all quick models, the quick models of a module, or one model by "
    "name. Each model must give its expected verdict, and its recorded number of states if it has one. A model with a "
    "planted bug must be violated. To check a model of your own, name its .cfg file. Needs Java.\n\n"
    "If you have edited the specification, the command chooses the quick models that are most likely to find a mistake "
    "in your edit. It stops at the first model that finds one.\n\n"
    "If you check a single model and it is violated, the command prints the counterexample step by step, and explains "
    "which rule it breaks."
)
EXAMPLES = (
    "vsync models --list",
    "vsync models Flush",
    "vsync models MCFlush_ForwardsNothing",
    "vsync models MCFlushAnySize --constant N=7",
)
EXIT_CODES = {
    0: "every model gave its expected result, or your own model holds",
    1: "a model gave another result, or your own model is violated",
    2: "something was not checked: invalid input, undecided liveness, an edited file that was not read, no "
    "Java, or Ctrl-C",
}


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments of the command."""
    parser.add_argument("name", nargs="*", metavar="NAME", help="a model, a module, or a .cfg file of your own")
    model_changes.add_arguments(parser)
    parser.add_argument(
        "--full",
        action="store_true",
        help="include slow models, and check that each model with a planted bug holds without it",
    )
    parser.add_argument(
        "--changed",
        action="store_true",
        help="like --full, but only the models that have changed since their last --pin",
    )
    parser.add_argument("--all", action="store_true", help="after the check, show each model's bounds and counts")
    parser.add_argument("--list", action="store_true", help="list the models without checking them")
    parser.add_argument(
        "--pin",
        action="store_true",
        help="record the results in results.toml, or in models.toml if there is no results.toml",
    )
    parser.add_argument("--cores", type=positive, metavar="N", help="cores for TLC (default: all)")
    parser.add_argument(
        "--distributed", action="store_true", help="use TLC's distributed mode where possible, on this host only"
    )
    parser.add_argument(
        "--tlc-cache",
        action="store_true",
        help="with another TLC (VSYNC_TLA2TOOLS or --export): turn on its cache for your own models",
    )
    add_long_check_options(parser)
    parser.add_argument("--engine", choices=("tlc", "apalache"), default="tlc", help="the model checker (default: tlc)")
    parser.add_argument(
        "--time-limit",
        type=positive,
        metavar="SECONDS",
        help="with --engine apalache: the time limit of each query (default: none)",
    )
    parser.add_argument(
        "--variables",
        action="store_true",
        help="in a counterexample, show each step's TLA+ action and variables, and the formulas",
    )
    parser.add_argument(
        "--counterexamples",
        type=Path,
        metavar="DIR",
        help="write and draw counterexamples in this directory",
    )
    parser.add_argument(
        "--export",
        type=Path,
        metavar="DIR",
        help="only write the models and their modules into this directory, for plain TLC, the Toolbox or Apalache",
    )
    add_spec_directory(parser)


def add_long_check_options(parser: argparse.ArgumentParser) -> None:
    """Add the options for long checks."""
    add = parser.add_argument
    add("--resume", action="store_true", help="reuse your earlier results for models whose text is still the same")
    add("--dask", default="", metavar="ADDRESS", help="have the workers of this Dask scheduler check the models")


def add_spec_directory(parser: argparse.ArgumentParser) -> None:
    """Add the option `--spec-directory`."""
    parser.add_argument(
        "--spec-directory",
        type=Path,
        metavar="DIR",
        help="the directory of the models and modules (default: the bundled specification)",
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Run the command. It imports only what this use needs, since whoever edits a module waits for every start."""
    if ignored := unread_files.ignored_checkout(arguments.spec_directory):
        terminal.say(ignored, "yellow")
    for skipped in unread_files.skipped_environments(arguments.spec_directory):
        terminal.say(skipped, "yellow")
    of_checks = ["--pin", "--distributed", "--counterexamples", "--variables", "--resume", "--dask"]
    refuse_beside(arguments, "--list", of_checks, why="it checks nothing")
    refuse_beside(arguments, "--export", ["--resume", "--dask"], why="it checks nothing")
    refuse_beside(arguments, "--dask", ["--cores", "--distributed"], why="each model runs on one worker of the cluster")
    model_changes.refuse_misplaced_constants(arguments)
    change = model_changes.first_option(arguments)
    if arguments.engine == "apalache":
        if change:
            raise InputError(f"{change} requires --engine tlc")
        for option in ("changed", "distributed", "variables", "resume", "dask", "tlc_cache"):
            if getattr(arguments, option):
                raise InputError(f"--{option.replace('_', '-')} requires --engine tlc")
        from vsync.cli.modelcheck import apalache_models

        return apalache_models.run(arguments, terminal)
    if any(map(own_models.is_file, arguments.name)):
        return own_models.run(arguments, terminal)
    if change:
        return changed_models.run(arguments, terminal)
    from vsync.cli.modelcheck import stored_models

    return stored_models.run(arguments, terminal)
