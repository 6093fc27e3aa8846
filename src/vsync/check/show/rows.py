"""The rows of a diagram: what stands side by side, and in which order.

Without a mechanism, the order is that of logical time, and the deliveries of a message at one moment share a row, which
their arrow crosses. With a mechanism, each step has its own row, in the real order.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence

import attrs

from vsync.check.show.mechanism import Mechanism, Note, Packet
from vsync.check.show.moments import moments
from vsync.traces.format import Crashed, Delivered, Installed, Left, Multicasted, ServiceEvent, View
from vsync.traces.groups import key_of
from vsync.traces.record import Record


@attrs.frozen(kw_only=True, eq=False)
class Exclusion:
    """The end of a process that recorded no crash, at the view that excludes it."""

    process: str
    view: int


Item = ServiceEvent | Note | Packet | Exclusion


@attrs.define(kw_only=True)
class Row:
    """Items at one height. `step` is the index of the first in the mechanism; with `has_arrow`, one crosses here."""

    items: list[Item]
    is_shown: bool
    has_arrow: bool = False
    step: int = 0


def multicast_of(record: Record, event: Item) -> Multicasted | None:
    """Returns the multicast from which an arrow leads to this event, if any."""
    multicasts = record.multicasts.get(key_of(event), ())[:1] if isinstance(event, Delivered) else ()
    return next((each for each in multicasts if each.process != event.process), None)  # type: ignore[union-attr]


def rows_in_logical_time(
    record: Record, events: Sequence[ServiceEvent], group: str | None, shown: Collection[int] | None
) -> list[Row]:
    """Returns the rows of these events; those of the moments in `shown` are drawn."""
    moment, last = moments(record, events), {event.process: event.line for event in events}
    rows: defaultdict[tuple[int, int], list[Item]] = defaultdict(list)
    for event in events:
        multicast = multicast_of(record, event)
        rows[moment[event.line], multicast.line + 1 if multicast else 0].append(event)
    for name, install in _exclusions(events, group).items():
        end = max(moment[install.line], moment[last[name]] + 1)
        rows[end, 0].append(Exclusion(process=name, view=install.view.id))
    return [
        Row(items=items, is_shown=shown is None or at in shown, has_arrow=bool(arrow))
        for (at, arrow), items in sorted(rows.items())
    ]


def rows_in_real_time(
    record: Record, events: Sequence[ServiceEvent], mechanism: Mechanism, shown: Collection[int] | None
) -> list[Row]:
    """Returns the rows of a mechanism. With `shown`, only those that span the events of these moments are drawn."""
    by_line, rows = {event.line: event for event in events}, list[Row]()
    for index, step in enumerate(mechanism.steps):
        item = by_line.get(step) if isinstance(step, int) else step
        if rows and _are_one_view(rows[-1].items[-1], item):
            rows[-1].items.append(item)  # type: ignore[arg-type]
        elif item:
            rows.append(Row(items=[item], is_shown=shown is None, has_arrow=isinstance(item, Packet), step=index))
    if shown is not None:
        lines = {line for line, at in moments(record, events).items() if at in shown}
        chosen = [k for k, row in enumerate(rows) if any(getattr(item, "line", None) in lines for item in row.items)]
        first = 0 if 0 in shown else min(chosen, default=0)
        for row in rows[first : max(chosen, default=-1) + 1]:
            row.is_shown = True
    return rows


def _are_one_view(one: Item, other: Item | None) -> bool:
    if not (isinstance(one, Installed) and isinstance(other, Installed)):
        return False
    return (one.group, one.view.id) == (other.group, other.view.id) and one.process != other.process


def _exclusions(events: Sequence[ServiceEvent], group: str | None) -> dict[str, Installed]:
    """Returns, for each process that stops without a crash or a leave, the first install of a view that excludes it.

    That is how a killed process appears in a trace. One that has installed a later view on the other side of a
    partition is still running.
    """
    current: dict[tuple[str, str], View] = {}
    dropped: list[tuple[str, View, Installed]] = []
    for event in events:
        if isinstance(event, Installed) and group in (None, event.group):
            if before := current.get((event.process, event.group)):
                dropped += [(name, before, event) for name in before.members if name not in event.view.members]
            current[event.process, event.group] = event.view
        elif isinstance(event, Left):
            current.pop((event.process, event.group), None)
    crashed = {event.process for event in events if isinstance(event, Crashed)}
    found: dict[str, Installed] = {}
    for name, before, install in dropped:
        last = current.get((name, install.group))
        if last is not None and last.id <= before.id and name not in crashed:
            found.setdefault(name, install)
    return found
