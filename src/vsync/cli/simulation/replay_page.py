"""The page of `vsync replay --page`. It has the steps that `--step` prints."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path

from rich.text import Text

from vsync.check.narration.steps import ToldStep
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.traces.writer import write_whole


def check_name_of_page(page: str | None) -> None:
    """Raise ``InputError`` if a page is asked for under a name that a browser would not open."""
    if page and not page.endswith((".html", ".htm")):
        raise InputError(f"{page}: the name of the page must end in .html")


def draw_trace(file: str, arguments: argparse.Namespace, terminal: Terminal) -> None:
    """Write the page of a trace: with the packets if the run can be repeated exactly, and else without."""
    from vsync.cli.traces import show

    show.add_arguments(parser := argparse.ArgumentParser())
    words = [f"--output={arguments.page}", *["--addresses"] * arguments.addresses, "--", file]
    try:
        show.run(parser.parse_args(["--packets", *words]), terminal)
    except show.NoPackets as problem:
        terminal.show(Text(f"{problem.reason}: the page has only the events."))
        show.run(parser.parse_args(words), terminal)


def draw_steps(
    steps: Sequence[ToldStep], verdict: str, arguments: argparse.Namespace, terminal: Terminal, *, fails: bool = False
) -> None:
    """Write the page of an application's run."""
    from vsync.check.show.applications import model_of_steps
    from vsync.check.show.page import Sheet, as_page

    model = model_of_steps(steps, with_addresses=arguments.addresses)
    sheet = Sheet(name=arguments.file, model=model, opens_at_end=fails)
    write_whole(Path(arguments.page), as_page([sheet], Path(arguments.file).name, verdict))
    terminal.show(Text(f"{arguments.page}: the page is written. {verdict}"))
