"""Converts the text logs of other systems to traces, for `vsync import` (docs/guides/other-systems.md).

A log passes through three stages, and each resulting event names the file and line that it came from. Begin with
`events_of` below, and follow it into `notes`.

1. Files become lines. `rotation` puts rotated files (`a.log.2.gz`, `a.log.1`, `a.log`) back together, oldest first, and
   notices a missing one. `lines` reads a file in any supported encoding or compression.
2. Lines become what the program printed. `envelopes` strips what Docker, `docker compose` and the journal put around a
   line, and colour codes. `journald` parses the journal's multi-line formats for it.
3. Printed lines become events. `notes` reads the `vsync:` lines that the sample clients of Corosync and JGroups print,
   and `spread` reads the output of Spread's `spuser`. For any other system, `patterns` applies the user's regular
   expressions, which `pattern_file` loads and validates.

The last stage has helpers: `processes` decides which process printed a line, and `restarts` which start of a name the
other logs mean, for which `spool` keeps the events. `members` parses the member list of a view, `line_order` refuses
logs that are reversed or were given twice, `view_lines` notices repeated views, and `group_name` names the group.

A wrong guess here would make a correct system look faulty. Suppose that q delivers a and then b, in the order in which
they were sent, and its log is exported with `journalctl --reverse`. Converted as it stands, the log says that q
delivered b before a. So input that is recognizably out of order or ambiguous is refused, with an error that says what
to do. Where lines are known to be missing, the trace gets a gap mark, which the checker takes into account.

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
"""The header for each system."""


def events_of(
    system: str, logs: Sequence[str], *, plain: bool = False, skipped: Skipped | None = None
) -> Iterator[Fields]:
    """The events in the logs of one run. Raises InputError, with the file and line, for what cannot be read."""
    if system == "spread":
        return in_one_group(spread.events_of(logs, skipped or Skipped(), plain=plain))
    primitive = ABCAST if system == "corosync" else CBCAST
    return in_one_group(notes.events_of(logs, numbered=system == "jgroups", primitive=primitive, plain=plain))


def validated(events: Iterable[Fields]) -> Iterator[Fields]:
    """Yields the events. Raises InputError, with its origin, for one that the trace format does not allow."""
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
