"""Converts the text logs of other systems to traces, for `vsync import` (docs/guides/other-systems.md).

A log passes through three stages. Begin with `events_of` below, and follow it into `notes`.

1. Files become lines. `rotation` puts rotated files (`a.log.2.gz`, `a.log.1`, `a.log`) back together, oldest first, and
   notices a missing one. `lines` reads a file in any supported encoding or compression.
2. Lines become what the program printed. `envelopes` strips what Docker, `docker compose` and the journal put around a
   line, and colour codes. `journald` parses the journal's multi-line formats for it.
3. Printed lines become events. `notes` reads the `vsync:` lines that the sample clients of Corosync and JGroups print,
   and `spread` reads the output of Spread's `spuser`. For any other system, `patterns` applies the user's regular
   expressions, which `pattern_file` loads and validates.

The last stage has helpers. `processes` decides which process printed a line. `restarts` decides which incarnation of a
restarted process the other logs refer to, and `spool` buffers the events for its two passes. `members` parses the
member list of a view, `line_order` refuses logs that are reversed or were given twice, `view_lines` notices repeated
views, and `group_name` names the group.

The package uses these terms:

- The *origin* of a line or an event is its file and line number, as in `a.log:12`.
- An *envelope* is what a log collector, such as Docker or syslog, puts around a line that a program has printed.
- A *stream* is the output of one container or process. One log may interleave several streams.
- A *gap* is a place at which lines are known to be missing. A log is *torn* if it ends in the middle of a line.
- A *start* is one incarnation of a process that keeps its name when it restarts, such as `c (start 2)`.
- The *journal* is that of systemd.

A wrong guess here would make a correct system look faulty. Suppose that q delivers a and then b, in the order in which
they were sent, and its log is exported with `journalctl --reverse`. Converted as it stands, the log says that q
delivered b before a. So input that is recognizably out of order or ambiguous is refused, with an error that says what
to do. Where lines are known to be missing, the trace records a gap, which the checker takes into account.

The rotated traces of vsync's own nodes are joined elsewhere, in `vsync.traces.rotated`.
"""

import io
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from vsync.errors import InputError
from vsync.traces.adapters import notes, spread
from vsync.traces.adapters.group_name import in_one_group
from vsync.traces.adapters.lines import Fields, Skipped
from vsync.traces.format import ABCAST, CBCAST, Header, TraceReader
from vsync.traces.writer import encoded, header_fields

SYSTEMS: Final = {
    "corosync": Header(source="Corosync", profile="same-view"),
    "jgroups": Header(source="JGroups", profile="fifo"),
    "spread": Header(source="Spread", profile="same-view", without=spread.OF_MULTICASTS),
}
"""The header of the imported trace, for each system that has a built-in importer."""


def events_of(
    system: str, logs: Sequence[str], *, plain: bool = False, skipped: Skipped | None = None
) -> Iterator[Fields]:
    """Converts the log files of one run of Corosync, JGroups or Spread into trace events, as JSON objects.

    With `plain`, the lines are taken as they are, without stripping the prefixes of Docker or syslog. `skipped` counts
    the lines of Spread that were left out. Raises InputError, with the file and line, for input that cannot be read.
    """
    if system == "spread":
        return in_one_group(spread.events_of(logs, skipped or Skipped(), plain=plain))
    primitive = ABCAST if system == "corosync" else CBCAST
    return in_one_group(notes.events_of(logs, numbered=system == "jgroups", primitive=primitive, plain=plain))


def validated(events: Iterable[Fields]) -> Iterator[Fields]:
    """Yields the events unchanged, after checking each against the trace format.

    Raises InputError for an invalid event. The message names the file and line of the original log.
    """
    reader = TraceReader(io.BytesIO(encoded(header_fields(Header()))), "")
    crashes: dict[int, str] = {}
    for line, fields in enumerate(events, start=2):
        try:
            reader.event(line, fields)
        except InputError as error:
            problem = str(error).removeprefix(f": line {line}: ")
            for number, origin in crashes.items():
                problem = problem.replace(f"at line {number}:", f"at {origin}:")
            raise InputError(f"{fields['origin']}: {problem}") from None
        if fields["event"] == "crash":
            crashes[line] = fields["origin"]
        yield fields
