"""Reads the *notes* that the sample clients of Corosync and JGroups print, among any other lines. They look like this:

TIME vsync: me NAME
TIME vsync: view [NUMBER] MEMBER...
TIME vsync: send ID [PRIMITIVE]
TIME vsync: deliver SENDER ID
TIME vsync: gap

A note may also be a string in a line of JSON or logfmt, as structured loggers write it.
"""

import contextlib
import json
import re
from collections.abc import Iterator, Sequence
from typing import Final

from vsync.errors import InputError
from vsync.traces.adapters.envelopes import LogLine, log_lines
from vsync.traces.adapters.lines import OWN_LOGS, Fields
from vsync.traces.adapters.members import is_name, names_in
from vsync.traces.adapters.processes import Processes, gap_of, logged_name
from vsync.traces.adapters.restarts import with_restarts
from vsync.traces.adapters.rotation import series_of
from vsync.traces.format import GAP, PRIMITIVES

SIGN: Final = "vsync: "
REMEDY: Final = "record with a client that `vsync examples DIR` writes into DIR/clients"
TIME_KEYS: Final = ("time", "timestamp", "@timestamp", "ts")
_SIGN: Final = re.compile(r"vsync:(?:\s+|(?=(?:me|view|send|deliver)\s|gap\b))")
_LOGFMT: Final = re.compile(r'\b(?:msg|message)=("(?:[^"\\]|\\.)*+")')
_BEFORE_JSON: Final = re.compile(r"(?:\d[\d:.TZ+-]{18,40} )?(?=\{)")
"""Matches what may precede the JSON object on a line: nothing, or the time that `docker logs --timestamps` adds."""
_JGROUPS_VIEW: Final = re.compile(
    r"(?:MergeView::)?\[[^\s|]+\|(?P<number>\d+)\] \(\d+\) (?P<members>\[.*?\])(?:, \d+ subgroups: .*)?"
)
"""Matches a view as JGroups prints it. A view after a merge also lists the views that it replaces."""
_NUMBER: Final = re.compile(r"[0-9]{1,30}")


def events_of(logs: Sequence[str], *, numbered: bool, primitive: str, plain: bool = False) -> Iterator[Fields]:
    """Converts the `vsync:` lines in the given log files into trace events.

    `numbered` says that the views in the logs have numbers, which count from 0. `primitive` applies to each multicast
    that names none. With `plain`, the prefixes of Docker or syslog are not stripped.
    """
    processes = Processes()
    return with_restarts(_events_in(logs, processes, numbered, primitive, plain), processes)


def _events_in(
    logs: Sequence[str], processes: Processes, numbered: bool, primitive: str, plain: bool
) -> Iterator[Fields]:
    for files in series_of(logs):
        processes.next_log()
        for line in log_lines(files, plain=plain, matters=lambda line: "vsync:" in (line.text or "")):
            if line.text is None:
                yield from (gap_of(name, line) for name in processes.note_gap(line))
            elif "vsync:" in line.text and (found := _note_in(line.text)):
                time, note = found[0] or line.time, found[1]
                if len(words := note.split()) == 2 and words[0] == "me" and is_name(words[1]):
                    processes.start(words[1], line)
                    continue
                me = processes.running.get(line.stream)
                if me is None and words[:1] != ["me"]:
                    raise _anonymous(line)
                event = _event(words, logged_name(me), numbered, primitive) if me and not _SIGN.search(note) else None
                if event is None:
                    raise InputError(
                        f"{line.origin}: {note.strip()[:60]!r} is not a valid me, view, send or deliver line: {REMEDY}"
                    )
                processes.refuse_misattributed(event, line)
                yield {**event, "process": me, "origin": line.origin} | ({"time": time} if time else {})
        if not processes.running:
            raise InputError(f'{files[-1].path}: no line contains "{SIGN}": {REMEDY}. {OWN_LOGS}')


def _note_in(text: str) -> tuple[str, str] | None:
    """Returns the timestamp of a line and the text after its "vsync:", or None if the line has no such note."""
    time = ""
    with contextlib.suppress(ValueError, RecursionError):
        if prefix := _BEFORE_JSON.match(text):
            fields = json.loads(text[prefix.end() :])
            time = next((str(fields[key]) for key in TIME_KEYS if key in fields), prefix[0])
            text = next((value for value in fields.values() if isinstance(value, str) and SIGN in value), text)
        elif (quoted := _LOGFMT.search(text)) and SIGN in quoted[1]:
            time, text = text[: quoted.start()], json.loads(quoted[1])
    sign = _SIGN.search(text)
    return ((time or text[: sign.start()]).strip(), text[sign.end() :]) if sign else None


def _anonymous(line: LogLine) -> InputError:
    problem = f'the log{f" of {line.stream}" if line.stream else ""} does not begin with "{SIGN}me NAME"'
    otherwise = f" If {line.stream!r} is not a container or a process, pass --plain." if line.stream else ""
    return InputError(
        f'{line.origin}: {problem}: name its older files, too, or add that line and then "{SIGN}gap".{otherwise}'
    )


def _event(words: list[str], me: str, numbered: bool, primitive: str) -> Fields | None:
    match words:
        case ["view", *rest]:
            return _view(" ".join(rest), me, numbered)
        case ["send", name, *how] if len(how) < 2 and {*how} <= {*PRIMITIVES} and is_name(name):
            return {"event": "multicast", "message": f"{me}:{name}", "primitive": next(iter(how), primitive)}
        case ["deliver", sender, name] if names_in(sender) == [sender] and is_name(name):
            return {"event": "deliver", "message": f"{sender}:{name}", "sender": sender}
        case ["gap"]:
            return {"event": "mark", "label": GAP}
    return None


def _view(text: str, me: str, numbered: bool) -> Fields | None:
    if not numbered:
        members = names_in(text)
        if members is None or not all("/" in member for member in members):
            return None
        return {"event": "install", "view": {"members": members}} if me in members else {"event": "leave"}
    number, _, listed = text.partition(" ")
    if printed := _JGROUPS_VIEW.fullmatch(text):
        number, listed = printed["number"], printed["members"]
    if not _NUMBER.fullmatch(number) or not (members := names_in(listed)):
        return None
    return {"event": "install", "view": {"id": int(number) + 1, "members": members}}
