"""Fits the journal of another release to the requests that the tools make today.

A reply names its request by a number, and a process numbers its requests as it makes them. Suppose that today's tools
make one request of their own before a ``put``, which the recorded release did not. The ``put`` is then request 8, but
the journal answers it as request 7. And nothing answers the new request.

A process gets a copy of each request for which it waits. So each recorded copy is paired with the request of the replay
that is the same call, and it and its replies get the number of that one. A request that the recorded release never made
is answered as members of that release would answer it. The tools then do as they do during a rolling upgrade.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node.client.journal_format import Entry
from vsync.node.values import calls
from vsync.node.values.bodies import batch_of, bodies_in, encoded
from vsync.node.values.events import PRESENCE
from vsync.node.values.sick_members import LAGGING, SICK
from vsync.testing.players.requests import kind_of
from vsync.tools.members.lineage import LINEAGE
from vsync.tools.members.results import OPEN
from vsync.tools.members.upgrades import Upgrade
from vsync.tools.request_text import describe_request, envelope_in
from vsync.tools.rpc.entries import mismatch
from vsync.tools.rpc.envelopes import LISTS, NOTHING, Answer, Answers, Ask, raw
from vsync.traces.joined import release_numbers
from vsync.types import SITE_MAX, Address

INTRODUCED: Final = {
    Upgrade.AFTER_0_2.value: [0, 3],
    LINEAGE: [0, 4],
    OPEN: [0, 4],
    Upgrade.AFTER_0_3.value: [0, 4],
    Upgrade.AFTER_0_4.value: [0, 5],
    Upgrade.AFTER_0_5.value: [0, 6],
}
"""The requests by which the tools find out what the members can do, each with the release since which they do."""


class _Waiting(NamedTuple):
    """A request of the replay whose copy has not come yet."""

    ask: Ask
    to: tuple[Address, ...]
    text: str


def names_used(journal: Iterable[Entry]) -> set[str]:
    """Return the entries, groups and watermarks that a journal names; none if its application has used no tool."""
    entries, others = set[str](), set[str]()
    with contextlib.suppress(InputError):  # the reader reports a damaged journal, if it gets that far
        for entry in journal:
            match entry.what:
                case calls.Multicast(bodies=bodies) | calls.Messages(bodies=bodies):
                    entries.update(ask.entry for ask in _requests_in(bodies))
                case calls.Join(name) | calls.Advance(name):
                    others.add(name)
    return entries | others if entries else set()


class Renumbering:
    """The requests of one process. ``known`` are the ``names_used`` by its journal."""

    def __init__(self, process: Address, release: str | None, known: set[str]) -> None:
        self._release = release_numbers(release)  # empty up to 0.3.0, whose journals do not name it
        self._process, self._known = process, known
        self._waiting: dict[int, _Waiting] = {}  # by number, oldest first
        self._replayed: dict[int, int] = {}  # by the number of a recorded request: that in the replay, if it is another
        self._recorded: dict[int, int] = {}  # the reverse
        self._members: dict[Address, list[Address]] = {}  # of each group that the process monitors

    def note_call(self, call: calls.Multicast) -> None:
        """Note the requests in a multicast of the replay."""
        for ask in _requests_in(call.bodies):
            if ask.wants_replies or self._process in self._members.get(call.to[0], ()):  # else no copy comes
                self._waiting[ask.number] = _Waiting(ask, call.to, _text_of(ask))

    def may_differ(self, group: str) -> bool:
        """Whether the tools may not join this group as recorded. Sessions and sick members got their rules in 0.5.0."""
        return self._release < [0, 5] and group.startswith((PRESENCE, SICK, LAGGING))

    def answers_to_new(self, call: calls.Call) -> Iterator[calls.Notice]:
        """Yield the answers to a call that only the tools of a later release make; nothing for any other call."""
        match call:
            case calls.Multicast():
                yield from self._refusals(call)
            case calls.Advance(name, 0) if not self._release and name not in self._known:
                yield calls.Watermark(call.id, 0, 0)
            case calls.Join(name) if name not in self._known and name.startswith(PRESENCE) and self.may_differ(name):
                unused = Address.parse(f"g{SITE_MAX}.1.{call.id}")
                yield calls.Joined(call.id, name, unused, {}, None)
                yield calls.View(name, 1, (self._process,))

    def is_expected(self, messages: calls.Messages) -> bool:
        """Whether the replay has made each request of which these recorded messages have a copy."""
        return all(self._same_call(ask, messages.to) for ask in self._copies_in(messages))

    def unanswered(self) -> str | None:
        """Return a call that the replay has made in the place of a recorded one, and for which it still waits."""
        waiting = (each.text for number, each in self._waiting.items() if -number in self._recorded)
        return next(waiting, None)

    def fitted(self, notice: calls.Notice) -> calls.Notice:
        """Return a recorded notice with the numbers that the requests have in the replay."""
        match notice:
            case calls.Done(_, Address() as group, members):
                self._members[group] = list(members)
            case calls.Happened(what=what, who=who, group=Address() as group):
                others = [each for each in self._members.get(group, ()) if each != who]
                self._members[group] = [*others, who] if what == "ProcessJoined" else others
            case calls.Messages():
                for ask in self._copies_in(notice):
                    self._pair(ask, notice.to)
                if self._replayed:
                    bodies = [each for body in bodies_in(notice.bodies) for each in self._fit(body, notice.sender)]
                    return replace(notice, bodies=batch_of(bodies))
        return notice

    def as_recorded(self, answer: Answer) -> Answer:
        """Return a reply of the replay with the number that its request has in the journal."""
        if answer.caller != self._process:
            return answer
        return replace(answer, number=self._recorded.get(answer.number, answer.number))

    def _refusals(self, call: calls.Multicast) -> Iterator[calls.Messages]:
        """Yield the copy of each request that the recorded members did not know, and their errors."""
        me = self._process
        for ask in _requests_in(call.bodies):
            is_new = ask.entry not in self._known and self._release < INTRODUCED.get(ask.entry, [])
            if is_new and ask.number in self._waiting:
                del self._waiting[ask.number]
                error = Answer(me, ask.number, "error", raw(mismatch({}, ask.entry, ask.kind)))
                # A member must not serve it. But its reads wait until it has seen the number of its last request.
                copy = Ask(ask.number, LISTS, ask.kind, False, NOTHING)
                yield calls.Messages(call.to, ask.kind, me, batch_of([encoded(copy)]))
                for member in self._members.get(call.to[0], ()):
                    yield calls.Messages((me,), "cbcast", member, batch_of([encoded(error)]))

    def _copies_in(self, messages: calls.Messages) -> list[Ask]:
        return _requests_in(messages.bodies) if messages.sender == self._process else []

    def _same_call(self, recorded: Ask, to: tuple[Address, ...]) -> _Waiting | None:
        text = _text_of(recorded)
        return next((each for each in self._waiting.values() if (each.to, each.text) == (to, text)), None)

    def _counterpart(self, recorded: Ask, to: tuple[Address, ...]) -> _Waiting | None:
        """Return the same call; or else one that can read its reply, as in the replay of any changed code."""
        similar = (each for each in self._waiting.values() if each.to == to and _kind(each.ask) == _kind(recorded))
        return self._same_call(recorded, to) or next(similar, None)

    def _pair(self, recorded: Ask, to: tuple[Address, ...]) -> None:
        # A member still has to apply a request that the replay has not made. No call waits for a negative number.
        counterpart = self._counterpart(recorded, to)
        number = counterpart.ask.number if counterpart else -recorded.number
        self._waiting.pop(number, None)
        if number != recorded.number:
            self._replayed[recorded.number], self._recorded[number] = number, recorded.number

    def _fit(self, body: bytes, sender: Address) -> list[bytes]:
        envelope = envelope_in(body)
        if envelope is None or self._process != (sender if isinstance(envelope, Ask) else envelope.caller):
            return [body]
        parts: list[Ask | Answer | Answers] = [envelope]
        if isinstance(envelope, Answers):  # their requests need no longer be consecutive
            parts = [
                replace(envelope, number=n, bodies=[each]) for n, each in enumerate(envelope.bodies, envelope.number)
            ]
        return [encoded(replace(each, number=self._replayed.get(each.number, each.number))) for each in parts]


def _requests_in(batch: bytes) -> list[Ask]:
    return [each for each in map(envelope_in, bodies_in(batch)) if isinstance(each, Ask)]


def _kind(ask: Ask) -> str:
    """Whether an interrupted job counts as failed has changed between releases."""
    return kind_of(ask).replace(".job_given_back", ".job_failed")


def _text_of(ask: Ask) -> str:
    return describe_request(ask).text(characters_max=None)
