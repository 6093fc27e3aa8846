"""The page of `vsync replay --page`. It has the steps that `--step` prints."""

from __future__ import annotations

import argparse
from collections.abc import Sequence
from pathlib import Path

from rich.text import Text

from vsync.check.narration.steps import ToldStep
from vsync.check.show.applications import model_of_steps
from vsync.check.show.model import Model
from vsync.check.show.parts.groups import ByGroup
from vsync.check.show.parts.outline import Outline
from vsync.check.show.selection import as_it_ends, stops_in
from vsync.cli.simulation.replay_navigation import narrowed
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.whole_files import is_private, write_whole
from vsync.outputs import check_report
from vsync.sim.replaying.replay import NoMoves
from vsync.sim.replaying.trace_steps import TraceSteps
from vsync.traces.format import STANDARD_STREAM, Failure, Moved, Stepped, open_trace
from vsync.traces.record import Record


def check_name_of_page(page: str | None) -> None:
    """Raise ``InputError`` if a page is asked for under a name that a browser would not open, or that a log has."""
    if page and not page.endswith((".html", ".htm")):
        raise InputError(f"{page}: the name of the page must end in .html")
    if page:
        check_report(Path(page))


def draw_trace(file: str, arguments: argparse.Namespace, terminal: Terminal, *, is_temporary: bool = False) -> None:
    """Write the page of a trace: with the packets if the run can be repeated exactly, and else without.

    If the file `is_temporary`, no further command is suggested for it.
    """
    from vsync.cli.traces import show

    if arguments.only:
        _draw_selected(file, arguments, terminal)
        return
    show.add_arguments(parser := argparse.ArgumentParser())
    words = [f"--output={arguments.page}", *["--addresses"] * arguments.addresses, "--", file]
    sources = _sources(arguments)
    try:
        show.run(parser.parse_args(["--packets", *words]), terminal, suggests=not is_temporary, sources=sources)
    except show.NoPackets as problem:
        terminal.show(Text(f"{problem.reason}: the page has only the events."))
        show.run(parser.parse_args(words), terminal, suggests=not is_temporary, sources=sources)


def draw_steps(
    steps: Sequence[ToldStep],
    verdict: str,
    arguments: argparse.Namespace,
    terminal: Terminal,
    *,
    fails: bool = False,
    failure: Failure | None = None,
) -> None:
    """Write the page of an application's run. It opens at the divergence of a `failure`, if that has one."""
    divergence = failure.divergence if failure else None
    model = model_of_steps(steps, with_addresses=arguments.addresses, divergence=divergence)
    _write(model, verdict, arguments, terminal, fails=fails, failure=failure if divergence else None)


def _sources(arguments: argparse.Namespace) -> list[Path]:
    """Return the files and folders that are replayed. Only the first is `file`."""
    return [Path(word) for word in (arguments.file, *arguments.program)]


def _draw_selected(file: str, arguments: argparse.Namespace, terminal: Terminal) -> None:
    """Write a page with those events of a trace that have the words of `--only`."""
    if file == STANDARD_STREAM:
        raise InputError("--page cannot read standard input. Save the trace to a file first.")
    with open_trace(file) as reader:
        lines = [*reader.objects()]
        read = (reader.event(*line) for line in lines)
        record = Record(each for each in read if each and not isinstance(each, Stepped | Moved))
    with open_trace(file) as reader:
        teller = TraceSteps(reader, with_setup=arguments.internal, with_addresses=arguments.addresses)
        try:
            steps, stops = [*teller], {*stops_in(lines)}
        except NoMoves:
            steps, stops = [*teller.without_moves(lines, by_line=True)], set()
    steps = [step for step in narrowed(steps, arguments.only) if not step.is_hidden]
    selected = {told.line for step in steps for told in step.shown}
    record = as_it_ends(record, reader.header, (), stops)
    events = [event for event in record.events if event.line in selected]
    groups = ByGroup(Outline.of_record(record)).names
    model = Model(record, events, group=groups[0] if len(groups) == 1 else None, told=steps, names=teller.names)
    _write(model, "Leave out --only for the whole run and its verdict.", arguments, terminal, fails=False)


def _write(
    model: Model,
    verdict: str,
    arguments: argparse.Namespace,
    terminal: Terminal,
    *,
    fails: bool,
    failure: Failure | None = None,
) -> None:
    from vsync.check.show.page import Sheet, as_page

    if arguments.only:
        model.is_selection = True
        words = " and ".join(map(repr, arguments.only))
        is_empty = not any(step.caption for step in model.steps)
        selection = (
            f"No event has {words}." if is_empty else f"Only the events with {words} are drawn, also on the cards."
        )
        verdict = f"{selection} {verdict}"
    sheet = Sheet(name=arguments.file, model=model, opens_at_end=fails)
    page, text = Path(arguments.page), as_page([sheet], Path(arguments.file).name, verdict, failure=failure)
    write_whole(page, text, private=is_private(_sources(arguments), page))
    terminal.show(Text(f"{arguments.page}: the page is written. {verdict}"))
