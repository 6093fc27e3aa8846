"""Recovers the lines that programs printed from the formats in which terminals, containers and journals store them.

An *envelope* is what a log collector puts around a line: Docker's JSON object, the prefix of `docker compose logs`, a
record of journald. It may give a time, and say which *stream* the line belongs to, that is, which container or process
printed it. Colour codes are dropped. Where a collector says that it has dropped lines, the stream has a gap. If a
collector has replaced a line's text with a placeholder such as "[2K blob data]", the log is refused.

Every regular expression here takes linear time, since lines can be long.
"""

from __future__ import annotations

import json
import re
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from itertools import chain, islice, takewhile
from typing import Any, Final, NamedTuple

from vsync.errors import InputError
from vsync.files.text_files import utf8_text
from vsync.traces.adapters import journald
from vsync.traces.adapters.lines import raw_lines_of
from vsync.traces.adapters.rotation import LogFile
from vsync.traces.limits import LINE_BYTES_MAX

OVERLAP_LINES_MAX: Final = 1000
_DISTINCT: Final = re.compile(r"\d\d:\d\d:\d\d|vsync:")
_COLOURS: Final = re.compile(r"\x1b(?:\[[0-?]{0,64}[ -/]{0,4}[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)|[()][0-B])|\x0f")
_ESCAPED_COLOURS: Final = re.compile(r"#033\[[0-9;]{0,64}m")
"""Matches colour codes in the escaped form in which rsyslog writes them."""
_LEVEL: Final = r"(?i:trace|debug|fine|info|notice|warn|warning|error|severe|fatal|critical)"
_ISO_TIME: Final = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z|[+-]\d\d:?\d\d)"
_SYSLOG_TIME: Final = r"[^\W\d]{3,4}\.? [ \d]\d \d\d:\d\d:\d\d(?:\.\d{1,9})?"
_JOURNAL_TIME: Final = (
    rf"{_ISO_TIME}|[^\W\d]{{2,3}} \d{{4}}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d{{1,9}})? \S{{1,6}}"
    r"|\d{9,11}\.\d{6}|\[ {0,12}\d{1,12}\.\d{6}[ \d.<>*]{0,32}\]"
)
_SYSLOG: Final = re.compile(
    rf"(?:(?P<old>{_SYSLOG_TIME})|(?P<new>{_JOURNAL_TIME})) (?!{_LEVEL} )(?:(?P<host>\w[\w.-]{{0,254}}) )?"
    r"(?P<tag>[^\s\[\]:]{1,255})(?P<pid>\[\d{1,10}\])?:(?: |$)"
)
_CRI: Final = re.compile(rf"(?P<time>{_ISO_TIME}) (?P<channel>stdout|stderr) (?P<part>[FP])(?: |$)")
_CONTAINER: Final = r"[A-Za-z][\w.@-]{0,254}|(?!\d\d?-\w{3}-\d\d )\d[\d_.-]{0,32}[A-Za-z][\w.@-]{0,220}[-_]\d{1,3}"
"""Matches the name of a container in the prefix of `docker compose logs`.

A name that begins with a digit must contain a letter and end with a replica number, or it could be a time or a date.
"""
_PREFIXED: Final = re.compile(
    rf"(?!{_LEVEL} )(?P<compose>{_CONTAINER}) {{1,128}}\|(?: |$)|\[pod/(?P<pod>[\w./-]{{1,512}})\] "
)
_HEADING: Final = re.compile(r"==> (.{1,4096}) <==")
"""Matches the heading with which `tail` and `head` announce the next file."""
_SUPPRESSED: Final = re.compile(r"Suppressed \d+ messages from ")
_RATE_LIMITED: Final = re.compile(r"im(?:uxsock|journal|udp|p?tcp|file)\b.{0,300} due to rate-limiting")
"""Matches rsyslog's notice that it is dropping lines because of rate limiting. The journal still has those lines."""
_HIDDEN: Final = re.compile(r"\[[\d.]{1,12} ?[BKMG] blob data\]$")
_REPEATED: Final = re.compile(r" ?message repeated (?P<times>\d{1,9}) times: \[ ?(?P<text>.*)\]")
_LAST_REPEATED: Final = re.compile(
    rf"(?P<time>{_SYSLOG_TIME}|{_ISO_TIME}) (?P<host>\w[\w.-]{{0,254}}) (?:syslogd: )?"
    r"last message repeated (?P<times>\d{1,9}) times?"
)
"""Matches the classic syslogd's notice "last message repeated N times", which does not include the message."""
REPEATS_MAX: Final = 2
"""The greatest number of copies that we restore of a line that syslog reports as repeated.

Two copies are enough for the checker to find a duplicate.
"""


class LogLine(NamedTuple):
    """One line as a program printed it, without its line break.

    If `text` is None, it stands for missing lines (a gap).
    """

    origin: str
    text: str | None
    stream: str | None = ""
    """The container or process that printed the line, or "" if unknown.

    It is None for a gap that affects all streams.
    """
    time: str = ""
    is_torn: bool = False
    """Whether this gap is only an incomplete line at the end of the log, so that nothing before it is missing."""


def log_lines(
    files: Sequence[LogFile], *, plain: bool = False, matters: Callable[[LogLine], bool] = lambda _: True
) -> Iterator[LogLine]:
    """Yields the lines that programs printed into the rotated files of one log, oldest first.

    What a collector such as Docker or syslog has put around each line is removed, unless `plain` is true. A missing
    file and an unterminated last line are yielded as gaps.

    Raises InputError if a file cannot be read, or if two files overlap in a line for which `matters` returns true.
    """
    reader, last = _Reader(), deque[LogLine](maxlen=OVERLAP_LINES_MAX)
    beginning: list[LogLine] = []
    torn: list[LogLine] = []
    for file in files:
        lines = reader.plain(file.path) if plain else reader.unwrapped(file.path)
        earlier, beginning = beginning, [*islice(lines, OVERLAP_LINES_MAX if files[1:] else 0)]
        _refuse_overlap(beginning, [*last], matters)
        if len(earlier) == OVERLAP_LINES_MAX and len(_common_prefix(beginning, earlier)) == OVERLAP_LINES_MAX:
            # The previous file is a long copy of the beginning of this one. Any of its later lines may matter.
            _refuse_overlap(beginning, earlier, lambda _: True)
        gaps = [LogLine(f"{file.path}:1", None, None)] if file.after_gap else []
        for line in chain(gaps, beginning, lines):
            last.append(line)
            if torn:  # the log goes on, so that was an ordinary gap
                yield torn.pop()._replace(is_torn=False)
            if line.is_torn:
                torn.append(line)
            else:
                yield line
    yield from torn
    yield from (_torn(origin, stream) for (stream, _), (origin, _) in reader.partial.items())


def _torn(origin: str, stream: str | None = None) -> LogLine:
    return LogLine(origin, None, stream, is_torn=True)


def _refuse_overlap(beginning: Sequence[LogLine], last: Sequence[LogLine], matters: Callable[[LogLine], bool]) -> None:
    """Raises InputError if a rotated file begins by repeating lines of the previous file.

    That happens if a file was copied while it was growing. `beginning` has the first lines of the new file, and `last`
    the earlier lines to compare them with.

    The overlap is an error only if `matters` is true for a repeated line. In addition, a repeated line must have a time
    or contain "vsync:", because a program may really print any other line twice.
    """
    pairs = max((_common_prefix(beginning, last[start:]) for start in range(len(last))), key=len, default=[])
    printed = [(line, other) for line, other in pairs if line.text]
    if not any(line.time or _DISTINCT.search(line.text or "") for line, _ in printed):
        return
    for line, other in printed:
        if matters(line):
            raise InputError(
                f"{line.origin} repeats {other.origin}: if the rotated files overlap, remove the repeated lines "
                "from one; if the line was printed twice, join the files with cat"
            )


def _common_prefix(lines: Sequence[LogLine], others: Sequence[LogLine]) -> list[tuple[LogLine, LogLine]]:
    """Returns the common prefix of two sequences of lines, as pairs. The origins of the lines are not compared."""
    return [*takewhile(lambda pair: pair[0][1:] == pair[1][1:], zip(lines, others, strict=False))]


def _reports_loss(line: str, prefix: re.Match[str] | None) -> bool:
    """Returns whether a line is a notice from journald or rsyslog that it has dropped other lines.

    `prefix` is the match of the line's syslog prefix, if it has one.
    """
    start = prefix.end() if prefix else 0
    return bool(_SUPPRESSED.match(line, start) or _RATE_LIMITED.match(line, start))


def _without_colours(text: str) -> str:
    return _COLOURS.sub("", text) if "\x1b" in text or "\x0f" in text else text


def _printed(origin: str, text: str, stream: str, time: str) -> Iterator[LogLine]:
    """Splits a text into `LogLine`s, and removes its colour codes. A carriage return also ends a line."""
    for line in _without_colours(text).replace("\r\n", "\n").replace("\r", "\n").removesuffix("\n").split("\n"):
        yield LogLine(origin, line.strip("\0\ufeff"), stream, time)


class _Lookahead(Iterator[tuple[str, bytes]]):
    """An iterator over the (origin, bytes) of a file's lines, whose attribute `following` previews the next line."""

    def __init__(self, lines: Iterator[tuple[str, bytes]]) -> None:
        self._lines = lines
        self._origin, self.following = next(lines, ("", b""))

    def __next__(self) -> tuple[str, bytes]:
        if not self.following:
            raise StopIteration
        line = self._origin, self.following
        self._origin, self.following = next(self._lines, ("", b""))
        return line


class _Reader:
    """Reads the files of one log, and holds the state that spans several lines, such as the start of a split line."""

    def __init__(self) -> None:
        self.partial: dict[tuple[str, str], tuple[str, bytearray]] = {}
        """By stream and channel: the origin and the beginning of a line that a container runtime has split."""
        self._heading = ""
        self._continued: tuple[str, str, str] | None = None
        """The indentation, stream and time with which journalctl continues a message of several lines."""
        self._last_of_host: dict[str, LogLine] = {}

    def plain(self, path: str) -> Iterator[LogLine]:
        for origin, raw in raw_lines_of(path):
            if raw.endswith((b"\n", b"\r")):
                yield from _printed(origin, utf8_text(raw), "", "")
            elif _without_colours(utf8_text(raw)).strip():
                yield _torn(origin)

    def unwrapped(self, path: str) -> Iterator[LogLine]:
        lines = _Lookahead(raw_lines_of(path))
        self._heading = ""
        for origin, raw in lines:
            text = utf8_text(raw).lstrip("\0")
            if records := journald.records(chain([(origin, raw)], lines), text, lines.following):
                for where, record in records:
                    yield from self._of_journal(where, record) if record else [_torn(where)]
            elif (fields := _json_envelope(origin, text)) is not None:
                yield from self._of_json(origin, fields)
            elif text.endswith(("\n", "\r")):
                for line in _printed(origin, text, "", ""):
                    yield from self._of_text(origin, line.text or "")
            elif _without_colours(text).strip():
                yield _torn(origin)

    def _of_json(self, origin: str, fields: dict[str, Any]) -> Iterator[LogLine]:
        if "log" not in fields:
            yield from self._of_journal(origin, fields)
        elif not isinstance(text := fields["log"], str):
            raise InputError(f'{origin}: "log" is not a string: is this a log of Docker?')
        else:
            channel, time = str(fields.get("stream")), str(fields.get("time") or "")
            yield from self._reassembled(origin, text, self._heading, channel, time, is_last=text.endswith("\n"))

    def _of_journal(self, origin: str, record: dict[str, Any]) -> Iterator[LogLine]:
        stream, time, text = journald.stream_of(record), journald.time_of(record), journald.message_of(origin, record)
        if _SUPPRESSED.match(text):
            yield LogLine(origin, None, None)
        else:
            is_last = record.get("CONTAINER_PARTIAL_MESSAGE") != "true" and record.get("_LINE_BREAK") != "line-max"
            is_last |= record.get("CONTAINER_PARTIAL_LAST") == "true"
            yield from self._reassembled(origin, text, stream, "", time, is_last=is_last)

    def _of_text(self, origin: str, text: str) -> Iterator[LogLine]:
        continued, self._continued = self._continued, None
        if continued and text.startswith(continued[0]):
            self._continued = continued
            yield LogLine(origin, text.removeprefix(continued[0]), *continued[1:])
        elif heading := _HEADING.fullmatch(text):
            self._heading = heading[1]
        elif prefix := _PREFIXED.match(text):
            yield LogLine(origin, text[prefix.end() :], prefix["compose"] or prefix["pod"].partition("/")[0])
        elif cri := _CRI.match(text):
            rest, is_last = text[cri.end() :], cri["part"] == "F"
            yield from self._reassembled(origin, rest, self._heading, cri["channel"], cri["time"], is_last=is_last)
        elif (repeated := _LAST_REPEATED.fullmatch(text)) and repeated["host"] in self._last_of_host:
            again = self._last_of_host[repeated["host"]]._replace(origin=origin, time=repeated["time"])
            yield from [again] * min(int(repeated["times"]), REPEATS_MAX)
        elif _reports_loss(text, syslog := _SYSLOG.match(text)):
            self._last_of_host.clear()
            yield LogLine(origin, None, None)
        elif syslog and (syslog["pid"] or (syslog["old"] and syslog["host"])):
            for line in self._of_syslog(origin, text, syslog):
                self._last_of_host[syslog["host"]] = line
                yield line
        else:
            self._last_of_host.clear()  # a repetition may be of this line, whose host is not known
            yield LogLine(origin, text, self._heading)

    def _of_syslog(self, origin: str, line: str, prefix: re.Match[str]) -> Iterator[LogLine]:
        text, time = _ESCAPED_COLOURS.sub("", line[prefix.end() :]), prefix["old"] or prefix["new"]
        stream = f"{prefix['host'] or ''} {prefix['tag']}{prefix['pid'] or ''}".lstrip()
        self._continued = (" " * prefix.end(), stream, time)
        if _HIDDEN.match(text):
            raise InputError(f"{origin}: journalctl has hidden this line as {text}: export the log with --all")
        repeated = _REPEATED.fullmatch(text)
        text = repeated["text"] if repeated else text
        if prefix["tag"] == "vsync" and not prefix["pid"] and "vsync: " not in text:
            text = f"vsync: {text}"  # what looks like a tag is the beginning of the line
        yield from [LogLine(origin, text, stream, time)] * (min(int(repeated["times"]), REPEATS_MAX) if repeated else 1)

    def _reassembled(
        self, origin: str, text: str, stream: str, channel: str, time: str, *, is_last: bool
    ) -> Iterator[LogLine]:
        """Reassembles a line that a container runtime or journald has split into pieces.

        `text` is the next piece. It is buffered until `is_last` is true, and then the complete text is yielded as
        lines.
        """
        origin, begun = self.partial.pop((stream, channel), (origin, bytearray()))
        begun += text.encode(errors="backslashreplace")
        if len(begun) > LINE_BYTES_MAX:
            raise InputError(f"{origin}: the line is longer than {LINE_BYTES_MAX} bytes: is the log damaged?")
        if is_last:
            yield from _printed(origin, begun.decode(), stream, time)
        elif begun:
            self.partial[stream, channel] = origin, begun


def _json_envelope(origin: str, text: str) -> dict[str, Any] | None:
    """Parses a line of Docker's or journald's JSON log format, and returns its object.

    Returns None for any other line.
    """
    body = text.removeprefix("\x1e").removeprefix("data: ")  # as in json-seq and json-sse
    body = _without_colours(body) if body.startswith(("{", "\x1b")) else ""
    if not body.startswith("{") or not any(key in body for key in ('"log"', '"MESSAGE"', '"__CURSOR"')):
        return None
    try:
        fields = json.loads(body)
    except (ValueError, RecursionError):
        if text.endswith("\n") and (body.startswith('{"log"') or '"__CURSOR"' in body):
            raise InputError(f"{origin}: this line of JSON is damaged: repair it, or split the log there") from None
        return None
    return fields if {"log", "stream"} <= fields.keys() or "MESSAGE" in fields or "__CURSOR" in fields else None
