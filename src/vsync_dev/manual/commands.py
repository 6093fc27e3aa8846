"""The command reference, from the parsers that also print `--help`."""

from __future__ import annotations

import argparse
import textwrap
from collections.abc import Iterator
from itertools import groupby

from vsync.cli.parser import Command, all_commands
from vsync_dev.manual.markdown import sentence, table


def commands() -> str:
    """An overview of all commands, and then a section for each."""
    groups = [(heading, list(group)) for heading, group in groupby(all_commands(), key=lambda each: each.group)]
    overview = table(
        ["Command", "Purpose"],
        (
            (f"[`vsync {each.name}`](#vsync-{each.name.replace(' ', '-')})", each.summary)
            for _, group in groups
            for each in group
        ),
    )
    sections = (f"## {heading}\n\n" + "\n\n".join(map(_command, group)) for heading, group in groups)
    return "\n\n".join([overview, *sections])


def _command(command: Command) -> str:
    description = "\n\n".join(
        textwrap.fill(sentence(each), 120, break_on_hyphens=False) for each in command.description.split("\n\n")
    )
    parts = [f"### vsync {command.name}", description]
    if arguments := list(_arguments(command.parser)):
        parts.append(table(["Argument", "Meaning"], arguments))
    parts.append(table(["Exit code", "Meaning"], ((code, sentence(text)) for code, text in command.exit_codes.items())))
    if command.examples:
        parts.append("\n".join(["```sh", *command.examples, "```"]))
    return "\n\n".join(parts)


def _arguments(parser: argparse.ArgumentParser) -> Iterator[tuple[str, str]]:
    for action in sorted(parser._actions, key=lambda action: bool(action.option_strings)):
        if action.dest in ("help", "json") or action.help == argparse.SUPPRESS:
            continue
        value = action.metavar or ("{" + ",".join(action.choices) + "}" if action.choices else action.dest.upper())
        value = {0: "", "?": f"[{value}]", "*": f"[{value} ...]", "+": f"{value} ..."}.get(action.nargs, value)
        spelling = f"{', '.join(action.option_strings)} {value}".strip()
        yield f"`{spelling}`", sentence((action.help or "") % vars(action))
