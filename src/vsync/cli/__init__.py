"""The command `vsync`.

Exit codes: 0, all holds; 1, something is violated; 2, something is not judged. A command that is interrupted (by
Ctrl-C, a full disk, or a closed pipe) ends with 2 and a one-line message, and leaves no processes and no incomplete
files. `vsync.cli.outcome` describes the output of `--json`.

This module imports a command's module only when the command runs, so that `vsync --help` and shell completion are fast.
"""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from vsync import __version__
from vsync.cli.commands import BEFORE_DEV, DEV, EVERYDAY

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

__all__ = ["main"]

NOT_JUDGED = 2  # Exit.NOT_JUDGED, whose module takes longer to import than the help to write
EXIT_CODES = "Exit codes: 0 all holds, 1 something is violated, 2 something is not judged."


def main(argv: Sequence[str] | None = None) -> int:
    """Runs the command line `argv`, that of the process if None, and returns the exit code."""
    words = list(sys.argv[1:] if argv is None else argv)
    if hasattr(sys.stdout, "reconfigure"):  # a name that the terminal or the file cannot encode is no reason to fail
        sys.stdout.reconfigure(errors="backslashreplace")
    if words[:1] == ["help"]:
        words = [*words[1:], "--help"]
    if not words:
        print(_overview(), file=sys.stderr)
        return NOT_JUDGED
    first = words.pop(0)
    if first in ("-h", "--help"):
        return _say(_overview())
    if first == "--version":
        return _say(f"vsync {__version__}")
    known: Mapping[str, str] = {**EVERYDAY, **dict.fromkeys(BEFORE_DEV, ""), "completion": ""}
    if first == "dev":
        if not words or words[0] in ("-h", "--help"):
            return _say(_overview_of_dev())
        first, known = words.pop(0), DEV
    if first not in known:
        return _unknown(first, words, known)

    from vsync.jobs.interrupts import held_back

    try:
        with held_back():  # modules may be built by `exec`, and Python loses the exit code if Ctrl-C ends that
            from vsync.cli.running import run_command
    except KeyboardInterrupt:
        print("vsync: stopped by Ctrl-C", file=sys.stderr)
        return NOT_JUDGED
    return run_command(first, words)


def _overview() -> str:
    """Returns the text of `vsync --help`."""
    lines = [
        "usage: vsync COMMAND [...]",
        "",
        "Run the protocols of virtual synchrony, judge traces, check the specification.",
        "",
        *_listed(EVERYDAY),
        "",
        "vsync dev lists the tools for work on the protocols themselves.",
        "vsync completion prints a script that makes your shell complete commands.",
        "",
        "vsync COMMAND --help describes a command. With --json, a command writes JSON.",
        EXIT_CODES,
    ]
    return "\n".join(lines)


def _overview_of_dev() -> str:
    """Returns the text of `vsync dev`."""
    lines = [
        "usage: vsync dev COMMAND [...]",
        "",
        "Tools for work on the protocols themselves.",
        "",
        *_listed(DEV),
        "",
        EXIT_CODES,
    ]
    return "\n".join(lines)


def _listed(commands: Mapping[str, str]) -> Iterator[str]:
    width = max(map(len, commands))
    return (f"    {name:{width}}  {what}" for name, what in commands.items())


def _say(text: str) -> int:
    try:
        print(text, flush=True)
    except BrokenPipeError:
        sys.stdout = None
        return NOT_JUDGED
    return 0


def _unknown(word: str, others: Sequence[str], known: Mapping[str, str]) -> int:
    """Reports an unknown command, with the most similar one."""
    import difflib
    from pathlib import Path

    near = difflib.get_close_matches(word, known, n=1)
    if near:
        hint = f"did you mean {near[0]}?"
    elif Path(word).exists():
        hint = f"did you mean vsync check {word}?"
    else:
        hint = f"choose from {', '.join(known if known is DEV else EVERYDAY)}"
    error = f"expected a command, came {word!r}: {hint}"
    print(f"vsync: {error}", file=sys.stderr)
    if "--json" in (word, *others):
        import json

        from vsync.cli.outcome import Exit, Outcome

        print(json.dumps(Outcome(exit=Exit.NOT_JUDGED, error=error).as_json(word), indent=2))
    return NOT_JUDGED
