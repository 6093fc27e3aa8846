"""`vsync replay` for the recordings of real nodes (`vsync.node.site.replay`)."""

import argparse
import json
import re
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from rich.text import Text

from vsync.actions import ActionTaken
from vsync.check.checker import check_file
from vsync.check.narration import Names
from vsync.check.narration.steps import ToldStep
from vsync.check.unused import ending_early, lost_events, missing_logs
from vsync.cli.layout import command, counted, suggested
from vsync.cli.outcome import Exit, Outcome
from vsync.cli.simulation.replay_inputs import RecordingTeller
from vsync.cli.simulation.replay_navigation import Target, narrowed, show_steps, stop_as_json
from vsync.cli.simulation.replay_page import draw_steps, draw_trace
from vsync.cli.simulation.replay_steps import ActionFormatter, Variables, holdings, text_of, variables_of
from vsync.cli.simulation.replay_summary import SiteSpans
from vsync.cli.terminal import Terminal
from vsync.errors import InputError
from vsync.files.whole_files import whole_file
from vsync.node.site.recording_format import SUFFIX, is_recording
from vsync.node.site.replay import ClusterReplay, Replayed, SiteReplay
from vsync.outputs import check_derived_trace
from vsync.sim.replaying.replay import describe_error
from vsync.traces.calls import MULTICAST, REPLY
from vsync.traces.ends import end_mark, listing
from vsync.traces.format import PROMISED, STANDARD_STREAM, Header
from vsync.traces.writer import encoded, header_fields
from vsync.version import __version__

WriteLines = Callable[[list[dict[str, Any]]], None]


def recordings_in(names: list[str]) -> list[Path]:
    """Return the named files, and the recordings in and below the named folders."""
    paths = []
    for path in map(Path, names):
        found = sorted(filter(is_recording, path.rglob("*"))) if path.is_dir() else [path]
        if not found:
            raise InputError(f"{path} has no {SUFFIX} files: run the nodes with the setting record, or name a trace")
        paths += found
    return [*{path.resolve(): path for path in paths}.values()]


class _OnlyInternalError(Exception):
    """The words of ``--until`` are only in events that are hidden."""


class _Walk:
    """One pass through the recordings, which ends at the first fault or at the target of ``--until``.

    Attributes:
        inputs: How many inputs have been repeated.
        lines: How many lines of a trace they gave.
        faulty: The first input that raised an exception or had other effects than recorded, if any.
        has_omitted_bodies: Whether bodies have been left out of these lines.
        stop: The step that has reached the target, if any.
        for_page: The steps so far, if they are to be drawn.
    """

    def __init__(self, paths: list[Path], arguments: argparse.Namespace) -> None:
        self._arguments = arguments
        self._needs_words = bool(arguments.step or arguments.until or arguments.page or arguments.bodies)
        actions = ActionFormatter(with_actions=arguments.actions, with_variables=arguments.variables)
        with_events = self._needs_words or bool(arguments.output)
        self.replay = ClusterReplay(paths, with_events=with_events, with_actions=actions.is_on)
        self.teller = RecordingTeller(self.replay, actions, arguments)
        self.target = Target(arguments.until) if arguments.until else None
        self.spans = SiteSpans(self.replay)
        self.inputs = self.lines = 0
        self.has_omitted_bodies = False
        self.faulty: ToldStep | None = None
        self.stop: ToldStep | None = None
        self.for_page: list[ToldStep] = []

    def steps(self, write_trace: WriteLines) -> Iterator[ToldStep]:
        """Repeat the inputs, and yield them in words. If nobody will read them, only a faulty one is put into words."""
        for replayed in self.replay:
            self.inputs += 1
            self.spans.note(replayed)
            if not self._arguments.bodies:
                bare = [*map(_without_bodies, replayed.lines)]
                self.has_omitted_bodies |= bare != replayed.lines
                replayed.lines[:] = bare
            first_line = self.lines + 2  # the header is line 1
            self.lines += len(replayed.lines)
            is_faulty = bool(replayed.error) or not replayed.is_as_recorded
            if not (self._needs_words or is_faulty):
                write_trace(replayed.lines)
                continue
            step = self.teller.tell(replayed, first_line)
            write_trace(self.teller.with_payloads(replayed.lines))
            if is_faulty and not self.faulty:
                self.faulty = step = step.revealed()
            self.stop = self.target.reached_by(step) if self.target else None
            step = self.stop or step
            if self._arguments.page:
                self.for_page += [each for each in narrowed([step], self._arguments.only) if not each.is_hidden]
            yield step
            if self.stop:
                return

    def gaps(self) -> list[dict[str, Any]]:
        """Return the lines which say whose further events are missing from the trace, if the replay has departed."""
        if self.faulty is None or self.faulty.source.is_as_recorded:
            return []
        return [line for site in self.replay.sites for line in site.gaps()]


def replay_recordings(arguments: argparse.Namespace, terminal: Terminal) -> Outcome:
    """Repeat the recordings that the arguments name."""
    paths = recordings_in([arguments.file, *arguments.program])
    with tempfile.TemporaryDirectory() as folder:
        trace = arguments.output or (arguments.page and str(Path(folder, "run.jsonl")))  # a page needs its verdict
        try:
            return _replay(paths, arguments, terminal, trace)
        except _OnlyInternalError:
            terminal.say(f"Only an internal event contains {arguments.until!r}, so here is the run with --internal.")
            return _replay(paths, argparse.Namespace(**vars(arguments) | {"internal": True}), terminal, trace)


def _replay(paths: list[Path], arguments: argparse.Namespace, terminal: Terminal, trace: str | None) -> Outcome:
    walk = _Walk(paths, arguments)
    replay, is_whole = walk.replay, not arguments.until
    steps_as_json = []
    with _trace(trace, replay, is_whole) as write:
        steps = walk.steps(write)
        if arguments.step and terminal.json:
            steps_as_json = [_step_as_json(step) for step in narrowed(steps, arguments.only, terminal)]
        elif arguments.step:
            show_steps(narrowed(steps, arguments.only, terminal), terminal, may_ask=True)
        else:
            for step in steps:
                if step is walk.stop or step is walk.faulty:
                    terminal.show(*(Text(line, "dim") for line in walk.teller.introduction(step.source)), Text())
                    terminal.show(text_of(step))
        if walk.target and not (walk.stop or walk.faulty):
            if walk.target.is_in_hidden_event and not arguments.internal:
                raise _OnlyInternalError
            raise InputError(walk.target.why_not_found())
        write(walk.gaps())
    if walk.target and walk.target.is_in_hidden_event:
        terminal.say(f"An earlier, internal event also contains {arguments.until!r}. To stop there, add --internal.")
    if arguments.output and walk.has_omitted_bodies:
        terminal.say(f"The actions in {arguments.output} lack the bodies of messages. To include them, add --bodies.")
    if trace and arguments.page:
        if (result := check_file(trace)).accepted:
            verdict = "No guarantee is violated." if result.holds else f"The trace is {result.verdict}."
            draw_steps(walk.for_page, verdict, arguments, terminal, fails=bool(walk.faulty))
        elif arguments.only:
            draw_steps(walk.for_page, "A guarantee is violated: leave out --only to see why.", arguments, terminal)
        else:  # that page explains the violations
            draw_trace(trace, arguments, terminal)
    ends = replay.early_ends()
    unused = lost_events(ends)
    if paths != [Path(arguments.file)]:  # one file is replayed alone on purpose
        unused |= missing_logs([f"site {site}" for site in replay.missing])
    fields: dict[str, Any] = dict.fromkeys(("difference", "departure", "failure", "stop"))
    fields |= {"file": arguments.file, "result": "exact", "moves": walk.inputs, "skipped": 0, "lines": walk.lines}
    fields |= {"truncated": any(end.lost for end in ends), "unused": unused}
    fields["ends_early"] = [end.log for end in ends]
    fields["release"] = (walk.faulty.source.site if walk.faulty else replay.sites[0]).start.release
    if arguments.step:
        fields["steps"] = steps_as_json
    if walk.stop:
        site = walk.stop.source.site
        who, variables = site.start.site, _variables_of(site, arguments.bodies)
        terminal.show(*holdings(who, Names(by_node=True), variables), Text())
        fields["stop"] = stop_as_json(walk.stop, str(site.path), walk.stop.source.number, {who: variables})
    if walk.faulty:
        return _fault(walk.faulty, fields, terminal)
    _show_success(walk, arguments, terminal)
    return Outcome(exit=Exit.HOLDS, fields=fields)


def _variables_of(site: SiteReplay, with_bodies: bool) -> Variables:
    """Return what the site of a node holds. Unlike a simulated one, it has leases and links."""
    links = site.linked.links
    ends = {str(peer): link.snapshot() for peer, link in sorted(links.linked.items())}
    if not with_bodies:  # the checksum of a part would give a short body away
        ends = json.loads(re.sub(r'(?<=:)[0-9a-f]{8}"', '..."', json.dumps(ends)))
    return variables_of(site.linked.site) | {"Lease": site.leases.snapshot(), "Link": links.snapshot() | ends}


def _show_success(walk: _Walk, arguments: argparse.Namespace, terminal: Terminal) -> None:
    nodes = {(each.start.system, each.start.site.site) for each in walk.replay.sites}
    done = f"{counted(walk.inputs, 'input')} of {counted(len(nodes), 'node')} repeated, with the recorded effects"
    if walk.stop:
        done += f", up to this event in {walk.stop.source.site.path}"
    terminal.show(Text(f"{arguments.file}{' and the others' if arguments.program else ''}: {done}.", "green"))
    if not (arguments.step or arguments.until):
        terminal.show(*map(Text, walk.spans.lines()))
    if note := ending_early(walk.replay.early_ends()):
        terminal.show(Text(note, "yellow"))
    if not (arguments.bodies or arguments.output or arguments.page):
        replay = ("vsync", "replay", arguments.file, *arguments.program)
        if arguments.until:
            next_steps = {command(*replay, "--until", arguments.until, "--bodies"): "also shows the bodies"}
        else:
            next_steps = {command(*replay, "--step", "--bodies"): "shows each call and message, with its body"}
            next_steps[command(*replay, "--step", "--bodies", "--only", "WORDS")] = "only those with a key or a name"
        terminal.show(Text(), suggested(next_steps, terminal.columns))


def _fault(told: ToldStep, fields: dict[str, Any], terminal: Terminal) -> Outcome:
    """Report the first input that raises an exception, or has other effects than recorded."""
    step: Replayed = told.source
    place = {"file": str(step.site.path), "line": step.number}
    where = f"input {step.number} ({told.words})"
    if step.error:
        how, sentence = "as" if step.is_as_recorded else "unlike", describe_error(step.error)
        terminal.show(Text(f"{step.site.path}: {where} fails, {how} in the recording: {sentence}", "bold red"))
        return Outcome(
            exit=Exit.VIOLATED, fields=fields | {"result": "failed", "failure": place | {"sentence": sentence}}
        )
    effects = [type(effect).__name__ for effect in step.effects if type(effect) is not ActionTaken]
    difference = place | {"expected": None, "came": {"effects": effects}}
    terminal.show(Text(f"{step.site.path}: the replay first departs at {where}.", "bold red"))
    if (release := step.site.start.release) != __version__:
        terminal.show(Text(f"It was recorded by vsync {release}: use that version to repeat it."))
        return Outcome(exit=Exit.NOT_CHECKED, fields=fields | {"result": "departed", "departure": difference})
    advice = "" if told.details else " --actions shows the protocol steps that it takes."
    terminal.show(Text(f"Its effects differ from the recorded ones.{advice}"))
    return Outcome(exit=Exit.VIOLATED, fields=fields | {"result": "differs", "difference": difference})


def _without_bodies(line: dict[str, Any]) -> dict[str, Any]:
    """Return a line of a trace without the bodies of messages, and their digests, which would give short ones away."""
    if line.get("event") == "deliver":
        return {key: value for key, value in line.items() if key != "digest"}
    if "digest" in line:
        return line | {"digest": "..."}
    if line.get("action") == REPLY:
        return line | {"arguments": line["arguments"] | {"digest": "..."}}
    if line.get("action") == MULTICAST:
        return line | {"arguments": line["arguments"] | {"payload": "..."}}
    if line.get("action") != "Groups!Multicast":
        return line
    return line | {"arguments": line["arguments"] | {"payloads": ["..."] * len(line["arguments"]["payloads"])}}


def _step_as_json(step: ToldStep) -> dict[str, Any]:
    replayed: Replayed = step.source
    fields = {"line": replayed.number, "file": str(replayed.site.path), "at_ms": step.at_ms, "words": step.words}
    return fields | {"events": step.events_as_json(), "lines": replayed.lines}


@contextmanager
def _trace(file: str | None, replay: ClusterReplay, is_whole: bool) -> Iterator[WriteLines]:
    """Yield a function that writes lines of the derived trace. The file is private, because it may have bodies."""
    if not file:
        yield lambda lines: None
        return
    if len(replay.runs) > 1:
        choices = [" ".join(str(site.path) for site in sites) for sites in replay.runs.values()]
        raise InputError(
            "the recordings are of several runs, but a trace holds only one. Name the files of one run: "
            f"{'; or '.join(choices)}"
        )
    if file == STANDARD_STREAM:
        raise InputError("the trace cannot go to standard output, because the report is printed there: name a file")
    check_derived_trace(Path(file), [site.path for site in replay.sites])
    with whole_file(Path(file), private=True) as partial, tempfile.TemporaryFile() as body:
        yield lambda lines: body.writelines(map(encoded, lines))
        header = Header(
            source="vsync node",
            run=min(replay.runs),
            promises=PROMISED,
            incomplete=None if is_whole else True,
            configuration=listing(replay.early_ends()),  # which are known only now
            marks_end=True,
        )
        body.seek(0)
        with partial.open("wb") as out:
            out.write(encoded(header_fields(header)))
            shutil.copyfileobj(body, out)
            out.write(encoded(end_mark()))
