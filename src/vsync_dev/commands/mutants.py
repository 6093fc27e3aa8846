"""`vsync dev mutants --by-rule`: breaks each guard and update of the protocols, and shows which check notices.

The search is in `vsync_dev.mutants.by_rule`. Only mutants without a current result are tried, so the command continues
after an interruption.

JSON: `code` and `spec`, lists of objects: `mutant`, `protocol`, `place`, `status`, `outcome`, `check`, `by`,
`explained`. With `--sample`, `sampled` counts the repeated kills, and `outdated` lists those that failed.

Spec: the protocol modules, and the models that hold.
"""

from __future__ import annotations

import argparse
import difflib
import importlib.util
import os
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from random import Random
from typing import TYPE_CHECKING, Any

from rich.table import Table
from rich.text import Text

from vsync.cli.modelcheck.models import add_spec_directory
from vsync.cli.options import positive, refuse_beside
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.terminal import Terminal
from vsync.errors import EngineError, InputError
from vsync.files.locate import how_to_install, spec_directory
from vsync_dev.mutants.by_rule import results
from vsync_dev.mutants.by_rule.mutant import RuleMutant, Side

if TYPE_CHECKING:
    from vsync_dev.mutants.by_rule.survey import Survey

DESCRIPTION = (
    "Break each guard and update of the protocols in turn, in the code and in the specification, and store which check "
    "finds each of these bugs. It needs a checkout. The mutants that are written by hand are left to pytest."
)
EXIT_CODES = {
    0: "every mutant is killed, or survives for a known reason",
    1: "a mutant survives without an explanation, or is no longer killed",
}

NEEDED = {
    "hypothesis": "hypothesis", "jpype": "JPype1", "pytest": "pytest",
    "tree_sitter": "tree-sitter", "tree_sitter_tlaplus": "tree-sitter-tlaplus",
}  # fmt: skip


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("name", nargs="*", metavar="NAME", help="a protocol")
    command.add_argument(
        "--by-rule", action="store_true", help="break each guard and update of the named protocols, or of all"
    )
    command.add_argument("--list", action="store_true", help="only show the stored results")
    command.add_argument("--code", action="store_true", help="mutants of the code only")
    command.add_argument("--spec", action="store_true", help="mutants of the specification only")
    command.add_argument("--effort", type=positive, metavar="N", help="search N times as long for unexplained mutants")
    command.add_argument("--only", metavar="TEXT", help="try all survivors with the checks that have TEXT in the name")
    command.add_argument("--again", action="store_true", help="also try mutants that have a result")
    command.add_argument(
        "--sample",
        type=positive,
        metavar="N",
        help="repeat N stored kills of each side, by --seed; with --only TEST,... and --results, "
        "measure how many of N stored kills of each protocol those tests catch alone",
    )
    command.add_argument("--seed", type=int, default=1, metavar="N", help="chooses the sample (default: 1)")
    command.add_argument("--results", type=Path, metavar="DIR", help="keep the results there")
    add_spec_directory(command)


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    if not arguments.by_rule:
        raise InputError(
            "this command searches only mutants made by rule: add --by-rule. "
            "For those written by hand, run `pytest tests/cases/dev/test_mutants.py`"
        )
    refuse_beside(arguments, "--sample", ["--effort", "--again"], why="it makes no new search")
    refuse_beside(arguments, "--list", ["--effort", "--only", "--again"], why="it makes no new search")
    if absent := [package for module, package in NEEDED.items() if importlib.util.find_spec(module) is None]:
        raise EngineError(how_to_install(*absent))
    from vsync_dev.mutants.by_rule.survey import NOT_RUN, Survey

    directory = (arguments.spec_directory or spec_directory()).resolve()
    survey = Survey(directory, results.Store(arguments.results))
    chosen = _selected(survey, arguments)
    if "code" in chosen and not arguments.list and not hasattr(os, "fork"):
        raise EngineError("mutants of the code need fork, which this system lacks: add --spec, or use Linux or macOS")
    if arguments.sample and arguments.only:
        return _measure(survey, chosen.get("code", ()), arguments, terminal)
    if arguments.sample:
        return _sample(survey, chosen, arguments, terminal)
    for side, mutants in chosen.items():
        if not arguments.list:
            _search(survey, side, mutants, arguments, terminal)
    open_ = [m for each in chosen.values() for m in each if survey.is_unexplained(m) or survey.status(m) == NOT_RUN]
    _show(survey, chosen, [mutant for mutant in open_ if survey.is_unexplained(mutant)], terminal)
    fields = {side: [_json(survey, mutant) for mutant in chosen.get(side, ())] for side in ("code", "spec")}
    return Outcome(exit=Exit.VIOLATED if open_ and not arguments.list else Exit.HOLDS, fields=fields)


def _selected(survey: Survey, arguments: argparse.Namespace) -> dict[Side, list[RuleMutant]]:
    """The mutants that the arguments name. The code comes first, since a process with a JVM must not fork."""
    sides: list[Side] = ["code", "spec"] if arguments.code == arguments.spec else ["code" if arguments.code else "spec"]
    known = sorted({mutant.protocol for side in sides for mutant in survey.mutants(side)})
    for name in arguments.name:
        if name not in known:
            near = difflib.get_close_matches(name, known, n=1)
            hint = f"Did you mean {near[0]}?" if near else f"There are {', '.join(known)}."
            raise InputError(f"unknown protocol {name!r}. {hint}")
    if arguments.only and len(sides) > 1:
        raise InputError("--only names either models or tests: add --spec or --code")
    return {side: mutants for side in sides if (mutants := survey.mutants(side, arguments.name))}


def _search(
    survey: Survey, side: Side, mutants: Sequence[RuleMutant], arguments: argparse.Namespace, terminal: Terminal
) -> None:
    from vsync_dev.mutants.by_rule.run import run_code, run_spec

    effort = arguments.effort or 1
    if arguments.again:
        due = list(mutants)
        for mutant in due:
            if side == "spec" and survey.kind(mutant) and not arguments.only:
                survey.store.forget(side, mutant.protocol, mutant.key)
    elif arguments.only:
        due = [mutant for mutant in mutants if survey.sought(mutant)]
    else:
        due = [mutant for mutant in mutants if survey.is_due(mutant, effort)]
    survey.forget_removed(side)
    survey.store.save()
    if due:
        terminal.say(f"{side}: trying {len(due)} of {len(mutants)} mutants")
        (run_spec if side == "spec" else run_code)(survey, due, effort, arguments.only or "", terminal.say)


def _sample(
    survey: Survey, chosen: dict[Side, list[RuleMutant]], arguments: argparse.Namespace, terminal: Terminal
) -> Outcome:
    """Repeats some kills. Those by numbered runs are left out: any change of the simulator gives other runs."""
    from vsync_dev.mutants.by_rule.run import repeat_kills
    from vsync_dev.mutants.by_rule.survey import KILLERS

    def place(mutant: RuleMutant) -> list[float]:
        """A random one; but the kills of a model stay together, because it takes long to load."""
        result = survey.result(mutant)
        names = [result.finding.check, mutant.key] if result and mutant.side == "spec" else [mutant.key]
        return [Random(f"{arguments.seed} {name}").random() for name in names]

    sample: list[RuleMutant] = []
    for side, mutants in chosen.items():
        repeatable = set(KILLERS[side]) - {"seeded run", "state machine"}
        killed = [mutant for mutant in mutants if survey.status(mutant) in repeatable]
        sample += sorted(killed, key=place)[: arguments.sample]
    if not sample:
        raise InputError("there are no stored kills to repeat: run without --sample first")
    survivors = repeat_kills(survey, sample)
    terminal.show(Text(f"{len(sample) - len(survivors)} of {len(sample)} mutants are killed again."))
    if survivors:
        terminal.show(_list(survey, "No longer killed", survivors))
    fields = {"sampled": len(sample), "outdated": [_json(survey, mutant) for mutant in survivors]}
    return Outcome(exit=Exit.VIOLATED if survivors else Exit.HOLDS, fields=fields)


def _measure(
    survey: Survey, mutants: Sequence[RuleMutant], arguments: argparse.Namespace, terminal: Terminal
) -> Outcome:
    """Shows how many mutants of a sample the tests of `--only` catch alone."""
    from vsync_dev.mutants.by_rule import measuring

    if not arguments.results:
        raise InputError("a measurement would overwrite the project's records: add --results DIR")
    sample = measuring.sample_of_kills(mutants, arguments.sample, arguments.seed)
    if not sample:
        raise InputError("there are no stored kills to measure with: add --code, and name modules of vsync.protocols")
    findings = measuring.measure(sample, arguments.only.split(","), survey.store, terminal.say)
    missed = [mutant for mutant in sample if not measuring.is_caught(findings[mutant])]
    if missed:
        terminal.show(_list(survey, "Not caught", missed))
    for protocol, tried in Counter(mutant.protocol for mutant in sample).items():
        caught = tried - sum(mutant.protocol == protocol for mutant in missed)
        terminal.show(Text(f"{protocol}: {caught} of {tried} mutants are caught."))
    fields = {"sampled": len(sample), "missed": [_json(survey, mutant) for mutant in missed]}
    return Outcome(exit=Exit.VIOLATED if missed else Exit.HOLDS, fields=fields)


def _show(
    survey: Survey, chosen: dict[Side, list[RuleMutant]], unexplained: Sequence[RuleMutant], terminal: Terminal
) -> None:
    if unexplained:
        terminal.show(_list(survey, "Unexplained: survives, or breaks only a rule", unexplained))
    for side, mutants in chosen.items():
        heading, *rows = survey.table(side, mutants)
        table = Table(side, *heading[1:])
        for row in rows:
            table.add_row(*row)
        terminal.show(table)
        for protocol, key in survey.outdated_explanations(side):
            terminal.show(Text(f"explained/{protocol}.json explains a {side} mutant that is killed or gone: {key}"))


def _list(survey: Survey, heading: str, mutants: Sequence[RuleMutant]) -> Table:
    table = Table(heading, "Where", "Outcome", "Check")
    for each in map(lambda mutant: _json(survey, mutant), mutants):
        table.add_row(*map(Text, (each["mutant"], each["place"], each["outcome"], each["check"])))
    return table


def _json(survey: Survey, mutant: RuleMutant) -> dict[str, Any]:
    result = survey.result(mutant)
    return {
        "mutant": mutant.key,
        "protocol": mutant.protocol,
        "place": f"{mutant.path.name}:{mutant.line}",
        "status": survey.status(mutant),
        "kind": survey.kind(mutant),
        "weakens_guard": mutant.weakens,
        "outcome": result.finding.outcome.value if result else None,
        "check": result.finding.check if result else None,
        "by": result.finding.by if result else None,
        "explained": survey.store.explanation(mutant) or None,
    }
