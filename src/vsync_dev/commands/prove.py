"""`vsync dev prove`: inductive invariants, checked by z3 for any number of processes, messages and views.

The proofs form a chain: each assumes only formulas that earlier ones prove. Without names the command checks all of
them. If cvc5 is installed, it is asked again about all that z3 proves. A proof is violated if z3 finds a
counterexample, and undecided if z3 reaches its bound first. `--planted` refutes the mistakes that are planted in each
proof instead, each by the smallest counterexample to induction; the command fails if one is not refuted. Ctrl-C ends
the command with the answers so far and exit code 2.

JSON: `proofs`, a list of objects: `proof`, `title`, `proves`, `abstracts`, `conditions`, `actions`, `invariants`,
`guarantees`, `assumes` (`formula`, `by`); without `--list` and `--planted` also `verdict`, `seconds`, `pairs` and
`answers` (`kind`, `action`, `about`, `verdict`, `seconds`, `steps`, `cvc5`, `picture`); with `--planted` also
`planted`, a list of `bug`, `refuted`, `action`, `broken`, `seconds` and `picture`, lines of text. With `--list` there
are also `trusted` and `not_proved`, lists of sentences.

z3 is imported only when the command runs, by `vsync_dev.commands.proof_reports`.

Spec: `spec/checks/proofs/PR*.tla`.
"""

import argparse
from importlib import import_module

from vsync.cli.options import positive, refuse_beside
from vsync.cli.outcome import Outcome
from vsync.cli.terminal import Terminal
from vsync.jobs.interrupts import deferred_signals, deliver_deferred

DESCRIPTION = (
    "Prove agreement on views, virtual synchrony, the orders of CBCAST, ABCAST and GBCAST, state transfer, "
    "durability and leases with z3, for any size. --list says what each proof assumes. If installed, cvc5 confirms the "
    "answers."
)
EXAMPLES = ("vsync dev prove total_order", "vsync dev prove --planted total_order")
EXIT_CODES = {
    0: "all proofs hold; with --planted, all mistakes are refuted",
    1: "z3 found a counterexample",
    2: "z3 gave no answer, a planted mistake was not refuted, or invalid input",
}


def add_arguments(command: argparse.ArgumentParser) -> None:
    """Declares the arguments of the command."""
    command.add_argument("name", nargs="*", help="a proof (default: all)")
    command.add_argument(
        "--list", action="store_true", help="only describe the proofs, and what they assume or leave out"
    )
    command.add_argument("--planted", action="store_true", help="refute proofs with planted mistakes instead")
    command.add_argument("--all", action="store_true", help="also print counts, times and every counterexample")
    command.add_argument("--write", action="store_true", help="only write spec/checks/proofs/PR*.tla again")
    command.add_argument(
        "--effort", type=positive, metavar="N", help="multiply the bound on z3's work for each question"
    )
    command.add_argument(
        "--timeout",
        type=positive,
        metavar="SECONDS",
        help="also bound the time for each question; the verdict then depends on the load of the host",
    )


def run(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Runs the command."""
    for option in ("--list", "--write"):
        refuse_beside(arguments, option, ["--all", "--effort"], why="it does not run z3")
    with deferred_signals():  # code that uses z3 calls `deliver_deferred` where Ctrl-C is safe
        reports = import_module("vsync_dev.commands.proof_reports")
        deliver_deferred()
        outcome: Outcome = reports.run(arguments, terminal)
        return outcome
