"""The `vsync` command: it parses arguments, calls the other packages, and prints their results.

`main`, below, finds the command's name in `commands`, which says what a command's module must define. `running` then
has `parser` import that module and build its parser, and calls its `run` with the arguments and a `terminal`. The
command prints through the terminal, and returns an `outcome`: its exit code, and the fields of the output of `--json`.
`options`, `guarantee_options` and `layout` have the arguments and the pieces of output that commands share. Begin with
`commands`, and then read a short command such as `cluster/key.py`.

Commands that share code are in one subpackage: `start`, `cluster`, `traces`, `conformance`, `simulation` and
`modelcheck`. The commands of `vsync dev` are in `vsync_dev.commands`. A command's module is imported only when the
command runs, so that `vsync --help` is fast, and a missing package such as z3 affects only the commands that need it.

Exit code 0 means success, 1 a negative result (such as a violated guarantee), and 2 that there is no result. The help
of each command gives its own meanings. Python exits with 1 after an uncaught exception, which a script would mistake
for a violation, so `running` catches them all. A command that is interrupted (by Ctrl-C, a full disk, or a closed pipe)
exits with 2 and a one-line message, and leaves no processes and no incomplete files behind. SIGTERM and SIGHUP act like
Ctrl-C. No signal loses a failure: a command passes each to `Terminal.note_failure` as soon as it has found it.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from vsync.cli.commands import COMMANDS, DEV, GROUPS
from vsync.version import __version__

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

__all__ = ["main"]

_NO_RESULT = 2  # Exit.NOT_CHECKED; importing its module takes longer than printing the help


def main(argv: Sequence[str] | None = None) -> int:
    """Run a `vsync` command.

    Args:
        argv: The arguments after the program name. Defaults to `sys.argv[1:]`.

    Returns:
        The exit code. Errors are printed to standard error, not raised.
    """
    words = list(sys.argv[1:] if argv is None else argv)
    if hasattr(sys.stdout, "reconfigure"):  # a name that the terminal or the file cannot encode is no reason to fail
        sys.stdout.reconfigure(errors="backslashreplace")
    if words[:1] == ["help"]:
        words = [*words[1:], "--help"]
    if not words:
        print(_help(), file=sys.stderr)
        return _NO_RESULT
    name = words.pop(0)
    if name in ("-h", "--help"):
        return _print(_help())
    if name in ("version", "--version"):
        return _print(f"vsync {__version__}")
    if name == "dev":
        if not words or words[0] in ("-h", "--help"):
            return _print(_dev_help())
        if (name := words.pop(0)) not in DEV:
            return _report_unknown(name, words, DEV, "vsync dev")
    elif name not in COMMANDS:
        return _report_unknown(name, words, COMMANDS | {f"dev {each}": DEV[each] for each in DEV}, "vsync")

    from vsync.jobs.interrupts import deferred_signals

    try:
        with deferred_signals():  # modules may be built by `exec`, and Python loses the exit code if Ctrl-C ends that
            from vsync.cli.running import run_command
    except KeyboardInterrupt:
        print("vsync: stopped by Ctrl-C", file=sys.stderr)
        return _NO_RESULT
    return run_command(name, words, owns_process=argv is None)


def _help() -> str:
    return "\n\n".join(
        [
            "Virtual synchrony in TLA+ and Python: to check, to learn, and to run a cluster.",
            "usage: vsync COMMAND [options]",
            *(f"{heading}:\n{_listing(commands)}" for heading, commands in GROUPS.items()),
            "Trace validation: 'vsync check --spec' has TLC check each step of a trace.\n"
            "Hypothesis: 'vsync verify' drives the protocols with it, 'vsync conform' your\n"
            "program, and vsync.testing.NodesMachine your own service.",
            "Run 'vsync COMMAND --help' for the options and exit codes of a command.\n"
            "Run 'vsync dev' for the tools that are used to develop vsync itself.",
        ]
    )


def _dev_help() -> str:
    return "\n\n".join(
        [
            "Tools for developing vsync itself.",
            "usage: vsync dev COMMAND [options]",
            _listing(DEV, width=10),
            "Run 'vsync dev COMMAND --help' for the options and exit codes of a command.",
        ]
    )


def _listing(commands: Mapping[str, str], width: int = 15) -> str:
    return "\n".join(f"  {name:{width}} {summary}" for name, summary in commands.items())


def _print(text: str) -> int:
    try:
        print(text, flush=True)
    except OSError as error:
        if not isinstance(error, BrokenPipeError):
            print(f"vsync: {error.strerror}", file=sys.stderr)
        sys.stdout = None
        return _NO_RESULT
    return 0


def _report_unknown(name: str, arguments: Sequence[str], known: Mapping[str, str], program: str) -> int:
    """Report an unknown command, and suggest the most similar one."""
    import difflib
    import os

    if f"dev {name}" in known:
        hint = f"Did you mean 'dev {name}'?"
    elif similar := difflib.get_close_matches(name, known, n=1):
        hint = f"Did you mean {similar[0]!r}?"
    elif os.path.exists(name):
        hint = f"Did you mean 'vsync check {name}'?"
    else:
        hint = f"Run '{program} --help' for a list of commands."
    error = f"unknown command {name!r}. {hint}"
    print(f"vsync: {error}", file=sys.stderr)
    if "--json" in (name, *arguments):
        import json

        from vsync.cli.outcome import Exit, Outcome

        print(json.dumps(Outcome(exit=Exit.NOT_CHECKED, error=error).as_json(name), indent=2))
    return _NO_RESULT
