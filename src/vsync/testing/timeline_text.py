"""Puts the ``Timeline`` of a failing run into words, and picks the lines that a reader needs first.

The sentences for views and multicasts are those of ``vsync.check.narration``, and ``vsync.tools.request_text`` turns a
request back into its call. The groups and requests that the tools have for their own purposes are left out.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from itertools import count, groupby
from typing import Final, Literal, NamedTuple

from vsync.check.narration import Names, Sentence, listed, merged, sentence_of
from vsync.check.narration.names import node_name
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in
from vsync.testing.timeline import Cut, Entry, Sent, Timeline
from vsync.tools.request_text import Call, Encoded, answers_in, describe_request, envelope_in, group_title, value_text
from vsync.tools.rpc.envelopes import Answer, Ask
from vsync.traces.format import Multicasted
from vsync.types import Address

Kind = Literal["fault", "view", "call"]

ROWS_OF_A_KIND: Final = 10
"""A short timeline has the last so many faults, views and calls."""
ROWS_MIN: Final = 30
"""If those are fewer than this, it is filled up from the end."""
VALUE_CHARACTERS: Final = 40
NODE_CLOSED: Final = "the node is closed"
"""What a process is told when its own node ends. The timeline has the cause of that."""
PROCESS_ENDED: Final = "the process has ended"
"""What a spawned process is told at the end of its block."""
SAME_VIEW_SECONDS: Final = 0.1
"""Processes that install a view within this time share a line."""


class Row(NamedTuple):
    """One line of a timeline."""

    seconds: float
    kind: Kind
    sentence: Sentence


def rows_of(timeline: Timeline, *, with_bodies: bool) -> list[Row]:
    """Return the lines of a timeline. Only ``with_bodies`` do they show messages, arguments and results."""
    entries = timeline.entries()
    replies = _first_replies(entries)
    rows: list[Row] = []
    for entry in entries:
        if isinstance(entry.what, Sent):
            sentences = _calls(entry, entry.what, replies, with_bodies)
            rows += [Row(entry.seconds, "call", sentence) for sentence in sentences]
        elif isinstance(entry.what, Cut):
            rows += [Row(entry.seconds, "fault", sentence) for sentence in _partitions(entry.what.pairs)]
        elif isinstance(entry.what, Sentence):
            _add_fault(rows, Row(entry.seconds, "fault", entry.what))
        elif change := _change_of_membership(entry):
            _add_view(rows, Row(entry.seconds, "view", change))
    return rows


def all_lines(rows: Sequence[Row]) -> list[str]:
    """Return each row as text."""
    return [line_of(row.seconds, str(row.sentence)) for row in rows]


def short_lines(rows: Sequence[Row]) -> list[str]:
    """Return the last rows of each kind as text, and say what is left out between them.

    Simply taking the last rows would show only calls, of which a busy application makes thousands after its last fault.
    """
    kept: set[int] = set()
    for kind in ("fault", "view", "call"):
        kept.update([place for place, row in enumerate(rows) if row.kind == kind][-ROWS_OF_A_KIND:])
    # The call just before a fault is often the one that the fault has interrupted.
    kept.update([place - 1 for place in kept if place and rows[place].kind == "fault"])
    for place in reversed(range(len(rows))):
        if len(kept) >= ROWS_MIN:
            break
        kept.add(place)

    lines = []
    for is_kept, places in groupby(range(len(rows)), kept.__contains__):
        stretch = [rows[place] for place in places]
        if is_kept or len(stretch) == 1:
            lines += all_lines(stretch)
        else:
            counts = Counter(row.kind for row in stretch)
            parts = [f"{number:,} {kind}{'s' * (number > 1)}" for kind, number in counts.items()]
            lines.append(f"{'...':>9}  ({listed(parts)})")
    return lines


def line_of(seconds: float, text: str) -> str:
    """Return a line of a timeline. A name with control characters must not move the cursor of a terminal."""
    visible = "".join(each if each.isprintable() else ascii(each)[1:-1] for each in text)
    return f"{seconds:7.3f} s  {visible}"


# -- Faults and views -----------------------------------------------------------------------------


def _add_fault(rows: list[Row], row: Row) -> None:
    """Add a fault. If the same has just happened to other nodes, add its nodes to that row."""
    is_simultaneous = bool(rows) and rows[-1].seconds == row.seconds
    if is_simultaneous and len(both := merged([rows[-1].sentence, row.sentence])) == 1:
        rows[-1] = row._replace(sentence=both[0])
    else:
        rows.append(row)


def _add_view(rows: list[Row], row: Row) -> None:
    """Add a change of membership. If other processes have just seen the same, add its process to their row."""
    for place in reversed(range(len(rows))):
        earlier = rows[place]
        is_own = row.sentence.subjects[0] in earlier.sentence.subjects
        if is_own or earlier.kind == "fault" or earlier.seconds < row.seconds - SAME_VIEW_SECONDS:
            break  # above this row, the change would seem to come before what it has followed
        if len(both := merged([earlier.sentence, row.sentence])) == 1:
            rows[place] = earlier._replace(sentence=both[0])
            return
    rows.append(row)


def _partitions(pairs: set[tuple[int, int]]) -> Iterator[Sentence]:
    """Yield few sentences that name all links that are cut, such as "n3 is partitioned from n1 and n2"."""
    both_ways = {(p, q) for p, q in pairs if (q, p) in pairs}
    for left, verb, words in ((both_ways, "is", "partitioned from"), (pairs - both_ways, "loses", "all packets to")):
        while left:
            peers = {p: sorted(q for source, q in left if source == p) for p, _ in sorted(left)}
            most = max(peers.values(), key=len)
            side = [p for p in peers if peers[p] == most]
            yield Sentence(tuple(map(node_name, side)), verb, f"{words} {listed([*map(node_name, most)])}")
            left = {(p, q) for p, q in left if p not in side and not (p in most and q in side)}


def _change_of_membership(entry: Entry) -> Sentence | None:
    match entry.what:
        case calls.View(name, number, members) if group := group_title(name):
            view = {"id": number, "members": Names(by_node=True).of_all(members)}
            event = {"event": "install", "group": group, "view": view}
            return sentence_of(event | {"process": entry.process})
        case calls.Left(name) if group := group_title(name):
            return sentence_of({"event": "leave", "process": entry.process, "group": group})
        case calls.Excluded(reason) if reason == PROCESS_ENDED:
            return sentence_of({"event": "crash", "process": entry.process, "is_orderly": True})
        case calls.Excluded(reason) if reason != NODE_CLOSED:
            return Sentence((entry.process,), "is", f"excluded: {reason}")
    return None


# -- Calls ----------------------------------------------------------------------------------------


def _first_replies(entries: Sequence[Entry]) -> dict[tuple[Address, int], Answer]:
    """Return the first reply that has reached its caller, for each request."""
    batches = (entry.what.bodies for entry in entries if isinstance(entry.what, calls.Messages))
    answers = [each for batch in batches for body in bodies_in(batch) for each in answers_in(body) if each.heir is None]
    return {(answer.caller, answer.number): answer for answer in reversed(answers)}


def _outcome(sent: Sent, ask: Ask, call: Call, answer: Answer | None, *, with_bodies: bool) -> str:
    """Return the words that follow a call, such as ", which returns 3"."""
    if answer is None:
        # A member's reply to its own update is no message, so it may have had one that is not recorded.
        may_have_own_reply = sent.is_from_member and ask.takes_batches
        return " (no reply)" if ask.wants_replies and not may_have_own_reply else ""
    if not with_bodies:
        return " (error)" if answer.what == "error" else ""
    if answer.what == "error":
        return f" (error: {value_text(Encoded(bytes(answer.body)), 2 * VALUE_CHARACTERS)})"
    return (
        f", which returns {call.result_name} ".rstrip() + f" {call.result_text(bytes(answer.body), VALUE_CHARACTERS)}"
    )


def _calls(
    entry: Entry, sent: Sent, replies: dict[tuple[Address, int], Answer], with_bodies: bool
) -> Iterator[Sentence]:
    """Yield a sentence for each multicast of the application in a batch, and for each of its calls."""
    to = [title for name in sent.to if (title := group_title(name))]
    for body in bodies_in(sent.batch.bodies) if to else ():
        envelope = envelope_in(body)
        if envelope is None:
            message = value_text(Encoded(body), VALUE_CHARACTERS) if with_bodies else "..."
            event = {"event": "multicast", "message": message, "primitive": sent.batch.kind, "to": to}
            yield sentence_of(event | {"process": entry.process})
        elif isinstance(envelope, Ask) and not (call := describe_request(envelope)).is_internal:
            text = call.text(with_bodies=with_bodies, characters_max=VALUE_CHARACTERS)
            answer = replies.get((sent.sender, envelope.number))
            outcome = _outcome(sent, envelope, call, answer, with_bodies=with_bodies)
            yield Sentence((entry.process,), "calls", f"{text} at service {listed(to)}{outcome}")


def names_for(timeline: Timeline, events: Iterable[object]) -> dict[str, str]:
    """Return the names of the groups and messages in the latest trace of a run; empty ones for what is internal.

    A process does not learn the identifiers of its messages. But a trace has them in the order of its calls.
    """
    bodies: dict[tuple[str, tuple[str, ...], int], bytes] = {}
    for entry in timeline.entries():
        if isinstance(sent := entry.what, Sent) and sent.system == timeline.systems[-1] and sent.batch.kind != "reply":
            route = str(sent.sender), tuple(map(str, sent.batch.to))
            bodies |= {(*route, place): body for place, body in enumerate(bodies_in(sent.batch.bodies), sent.earlier)}
    names = {address: group_title(name) or "" for address, name in timeline.names.known.items()}
    counts, plain = Counter[object](), count(1)
    for event in (each for each in events if isinstance(each, Multicasted)):
        route = event.process, event.to or (event.group,)
        body, is_to_a_group = bodies.get((*route, counts[route])), not names.keys().isdisjoint(route[1])
        counts[route] += 1
        envelope = envelope_in(body or b"")
        call = describe_request(envelope) if isinstance(envelope, Ask) and is_to_a_group else None
        is_internal = (call.is_internal if call else envelope) or any(names.get(each) == "" for each in route[1])
        if is_internal or not (body or is_to_a_group):  # the latter is a reply
            names[event.message] = ""
        else:
            names[event.message] = call.text(with_bodies=False) if call else f"m{next(plain)}"
    return names
