"""The names of the commands, a line about each, and their modules.

A module is imported only when its command runs, so that `vsync --help` is fast. It has `DESCRIPTION`,
`add_arguments(parser)` and `run(arguments, terminal)`, and may have `EXAMPLES`, which the help shows.
"""

from __future__ import annotations

from typing import Final

EVERYDAY: Final = {
    "demo": "run a cluster of three processes, kill one, and judge the run",
    "key": "make the key for a cluster",
    "node": "run a daemon: one site for all processes of a machine",
    "status": "ask a running node how it is",
    "go-on": "tell nodes to go on whose majority is lost for good",
    "evict": "exclude a process that hangs from its groups",
    "force-recovery": "restart a service from a log that may be behind",
    "check": "judge traces, of vsync or of any other system",
    "import": "make a trace of the logs of Corosync, JGroups or Spread",
    "explain": "say why a trace breaks a guarantee",
    "show": "draw a trace as a space-time diagram",
    "simulate": "run the protocols once from a seed, and write the trace",
    "replay": "run a recorded trace again, step by step if you like",
    "scenario": "play stories, such as a crash in the middle of a view change",
    "models": "model-check the specification, or a model of your own",
    "verify": "check everything here in about a minute",
    "learn": "open lessons in the browser, in which you break the protocols",
    "examples": "write sample traces and a small application, to try things with",
}
"""The commands that most people need."""

DEV: Final = {
    "campaign": "run the protocols from many seeds, and judge every run",
    "tools": "run the tools and their applications from many seeds",
    "faults": "kill and stop real nodes on this machine, and judge their traces",
    "prove": "prove guarantees for any number of processes, with z3",
    "paths": "run TLC's paths through small models on the implementation",
    "mutants": "plant bugs in code and specification, and see which checks find them",
    "negatives": "change accepted traces, and compare the verdicts of both judges",
    "coverage": "find parts of code and specification that no run exercises",
    "cost": "count the messages that each kind of multicast takes",
    "memory": "measure whether what a site keeps grows with the past",
    "bench": "measure the speed of the judges, TLC and the simulator",
    "fuzz": "give the decoder random and damaged input",
    "recorded": "make the recorded traces of this package anew",
}
"""The commands of `vsync dev`."""

BEFORE_DEV: Final = tuple(name for name in DEV if name not in ("faults", "fuzz", "memory", "recorded", "tools"))
"""The commands of `vsync dev` that can also be called without `dev`."""


def module_of(command: str) -> str:
    """Returns the name of a command's module."""
    command = "import_logs" if command == "import" else command
    return f"vsync.cli.{'dev.' if command in DEV else ''}{command.replace('-', '_')}"
