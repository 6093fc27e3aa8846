"""Reads a journal for its players, and compares its calls with those that the application makes.

With a journal of the same release, every call has to be the same. Another release has other traffic of its own, such as
the list of a member's entries, so only the application's calls and the replies to those are compared.
"""

from __future__ import annotations

from collections import OrderedDict, deque
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

import attrs
from msgspec import Raw
from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node.client.journal_format import READ, Closed, Entry, Opened, Sample, entries_of, redacted
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in, encoded
from vsync.testing.players.made_calls import Difference, MadeCall, Place
from vsync.testing.players.other_release import Renumbering, names_used
from vsync.testing.players.requests import RequestPairs
from vsync.tools.request_text import envelope_in
from vsync.tools.rpc.envelopes import Answer, Answers, Ask
from vsync.types import Address
from vsync.version import __version__

UNANSWERED: Final = calls.State | calls.Unmonitor | calls.Give | calls.Loaded | calls.Stalled | calls.Admission
"""The calls on which no notice of the journal depends."""

REQUESTS_MAX: Final = 20_000
"""How many of the latest requests are kept, to say what a reply answers. Many requests never get one."""

REPLY_SECONDS: Final = 1
"""A killed process may have been about to send a reply that the replay sends this close to the end of the journal."""

_Subject = tuple[int, Address, int] | None
"""What a call is compared by: for a reply the process, the caller and the number of the request; else None."""


class Observer:
    """Is told what happens in a replay. This one does nothing with it."""

    def call_made(self, call: MadeCall) -> None:
        """The application makes a call. The code that makes it is still on the stack."""

    def notice_read(self, entry: Entry) -> None:
        """The application gets a notice of the journal."""

    def journal_ended(self) -> None:
        """The application has had the last input of the journal, and is still running."""


class Reader:
    """A journal whose next entry is ``head``; None at its end. Raises ``InputError`` if the file is no journal.

    Attributes:
        opened: The first entry of a journal of version 3; None for an older one.
        release: The release that has written it; None up to 0.3.0.
        about: The description of the node when it was opened.
        closed: The last entry, once it has been read. The journal of a killed process has none.
        error: Why the journal could not be read to its end, once the reader has got there.
        names: The names of the groups that the process knows so far.
        difference: The first call that differs, once that is known.
        pairs: The requests of the node's own process and of each spawned one, once it has started.
        renumbering: For the node's own process, once it has started, if it has used the tools of another release.
        is_exact: Whether the replay still takes the recorded steps.
    """

    def __init__(self, journal: Path | Iterable[Entry], *, compares: bool = True) -> None:
        entries = entries_of(journal) if isinstance(journal, Path) else journal
        self.observer = Observer()
        self._is_alone = not compares  # no application runs, so the observer is told of the journal's calls
        # An application that is replayed makes its reads itself.
        self._entries = (each for each in entries if not (compares and _is_read(each)))
        first = next(self._entries, None)
        match first and first.what:
            case Opened() as opened:
                self.opened: Opened | None = opened
                self.about = opened.about
            case calls.About() as about:
                self.opened, self.about = None, about
            case _:
                raise InputError("the journal is truncated: it does not begin with a description of its node")
        self._compares = compares and self.opened is not None  # older journals lack the bodies
        self.release = self.opened.release if self.opened else None
        self._other_names: set[str] = set()  # empty unless the tools of another release have run
        if compares and isinstance(journal, Path) and self.release != __version__:
            self._other_names = names_used(entries_of(journal))
        self.renumbering: Renumbering | None = None
        self.is_exact = True
        self._last_call_seconds = 0.0  # when the journal has had its latest call
        self.error: InputError | None = None
        self.head = self._next()
        self.seconds, self.step = 0.0, 0  # of the last entry that was taken
        self.closed: Closed | None = None
        self.names: dict[Address, str] = {}
        self.difference: Difference | None = None
        self.pairs: dict[int, RequestPairs] = {}
        self._lookups: dict[tuple[int, int], str] = {}  # the group of each unanswered one, by process and id
        self._requests: OrderedDict[tuple[Address, int], Ask] = OrderedDict()  # by caller and number
        self._expected: dict[_Subject, deque[MadeCall]] = {}  # the journal's calls that the application has not made
        self._actual: dict[_Subject, deque[MadeCall]] = {}  # and the reverse

    def __iter__(self) -> Iterator[Entry]:
        while self.head:
            yield self.take()
        if self.error:
            raise self.error

    def take(self) -> Entry:
        """Return the head, and go on to the next entry."""
        entry = self.head
        assert entry is not None
        self.head, self.seconds, self.step = self._next(), entry.seconds, entry.step
        match what := entry.what:
            case Closed():
                self.closed = what
            case calls.Ready(process):
                self.pairs[entry.spawn] = RequestPairs(process)
                if self._other_names and not entry.spawn:
                    self.renumbering = Renumbering(process, self.release, self._other_names)
            case calls.Joined(group=name, address=address):
                self.names[address] = name
            case calls.Lookup(name) | calls.Monitor(str() as name):
                self._lookups[entry.spawn, what.id] = name
            case calls.Done(id, Address() as address) if (entry.spawn, id) in self._lookups:
                self.names[address] = self._lookups.pop((entry.spawn, id))
            case calls.Messages():
                self._note_requests(what)
            case Sample(name, _, [str() as read, bytes() as query, bytes() as reply]) if name == READ:
                self.note_read(read, query, reply, entry.seconds, None)
        if isinstance(what, calls.Notice):
            self.observer.notice_read(entry)
        elif isinstance(what, calls.Call) and self._is_alone:
            for call in self.made_calls(what, entry.spawn, entry.seconds, []):
                self.observer.call_made(call)
        elif isinstance(what, calls.Call):
            self._last_call_seconds = entry.seconds
            self._compare(self._expected, what, entry.spawn, entry.seconds, [])
        return entry

    def note_read(self, entry: str, query: bytes, reply: bytes, seconds: float, place: Place | None) -> None:
        """Tell the observer of a read that a member has answered from its own replica, as if it were a call."""
        request = calls.Multicast((), "cbcast", encoded(Ask(0, entry, "cbcast", False, Raw(query))))
        self.observer.call_made(MadeCall(request, 0, seconds, place=place, local_reply=reply))

    def made_calls(self, call: calls.Call, spawn: int, seconds: float, places: list[Place | None]) -> list[MadeCall]:
        """Describe a call, or each body and reply of a batch. ``places`` has the line of each body, or is empty."""
        if not isinstance(call, calls.Multicast):
            return [MadeCall(replace(redacted(call), id=0), spawn, seconds, place=places[0] if places else None)]
        made = []
        for index, body in enumerate(bodies_in(call.bodies)):
            made += self.made_with(replace(call, bodies=body), spawn, seconds, places[index] if places else None)
        return made

    def made_with(self, call: calls.Multicast, spawn: int, seconds: float, place: Place | None) -> list[MadeCall]:
        """Describe a multicast that has one body in place of a batch. That body may hold several replies."""
        call, to = replace(call, id=0), tuple(self.names.get(each, each) for each in call.to)
        match envelope_in(call.bodies):
            case Answers(caller=caller, number=first, bodies=bodies):
                answers = [Answer(caller, number, "reply", body) for number, body in enumerate(bodies, first)]
            case Answer() as answer:
                answers = [answer]
            case _:
                return [MadeCall(call, spawn, seconds, to, place)]
        return [self._reply(MadeCall(call, spawn, seconds, to, place), answer) for answer in answers]

    def compare(self, call: calls.Call, spawn: int, seconds: float, places: list[Place | None]) -> None:
        """Compare a call of the application with the journal's next one, as soon as that has been read."""
        if self.renumbering and not spawn and isinstance(call, calls.Multicast):
            self.renumbering.note_call(call)
        self._compare(self._actual, call, spawn, seconds, places)

    def misses_a_call(self) -> bool:
        """Whether the journal has had a call that the application has not made."""
        return bool(self.difference or self._expected)

    def compare_the_rest(self) -> None:
        """Note a call that only one of the two has, now that the application has made its last."""
        self.observer = Observer()
        while self.head and (self._actual.keys() - {None} or not self.misses_a_call()):
            self.take()
        found = [self.difference] if self.difference else []
        found += [Difference(waiting[0], None) for waiting in self._expected.values()]
        is_complete = self.closed and self.closed.by_application  # a killed process might have made more calls
        for subject, waiting in self._actual.items():
            # The recorded process has lived to make a call of the tools, which is not compared, in place of this one.
            has_gone_on = self._other_names and not self.is_exact and waiting[0].seconds <= self._last_call_seconds
            if (
                is_complete
                or (has_gone_on and not subject)
                or (subject and waiting[0].seconds < self.seconds - REPLY_SECONDS)
            ):
                found.append(Difference(None, waiting[0]))
        self.difference = min(found, key=lambda each: each.seconds, default=None)

    def _reply(self, multicast: MadeCall, answer: Answer) -> MadeCall:
        request = self._requests.get((answer.caller, answer.number))
        return attrs.evolve(multicast, call=replace(multicast.call, bodies=encoded(answer)), request=request)

    def _is_compared(self, made: MadeCall) -> bool:
        """In 0.4.0, the tools had barriers in other places."""
        return not self._other_names or made.is_of_application or (made.is_barrier and self.release != "0.4.0")

    def _are_same(self, expected: MadeCall, actual: MadeCall) -> bool:
        if expected == actual or not self._other_names:
            return expected == actual
        return expected.meaning(with_encoding=self.is_exact) == actual.meaning(with_encoding=self.is_exact)

    def _note_requests(self, messages: calls.Messages) -> None:
        for body in bodies_in(messages.bodies):
            if isinstance(ask := envelope_in(body), Ask):
                self._requests[messages.sender, ask.number] = ask
                if len(self._requests) > REQUESTS_MAX:
                    self._requests.popitem(last=False)

    def _next(self) -> Entry | None:
        """Entries are also taken inside the application's calls, which must not fail because the file is damaged."""
        try:
            return next(self._entries, None)
        except InputError as error:
            self.error = error
            return None

    def _compare(
        self,
        waiting: dict[_Subject, deque[MadeCall]],
        call: calls.Call,
        spawn: int,
        seconds: float,
        places: list[Place | None],
    ) -> None:
        """Compare bodies one by one, and a reply with the reply to the same request.

        How bodies are batched depends on timing. So does the order of replies, because some of them wait for a log.
        """
        if not self._compares or isinstance(call, UNANSWERED):
            return
        for made in self.made_calls(call, spawn, seconds, places):
            if spawn in self.pairs:
                self.pairs[spawn].add(made, is_recorded=waiting is self._expected)
            if self.renumbering and waiting is self._actual and made.answer:
                made = self._reply(made, self.renumbering.as_recorded(made.answer))
            if not self._is_compared(made):
                continue
            answer = made.answer
            subject = (spawn, answer.caller, answer.number) if answer else None
            if self.difference and not answer:
                continue  # replies are still paired, since an earlier one may turn out to be missing
            waiting.setdefault(subject, deque()).append(made)
            if subject in self._expected and subject in self._actual:
                expected, actual = _take_first(self._expected, subject), _take_first(self._actual, subject)
                if not self.difference and not self._are_same(expected, actual):
                    self.difference = Difference(expected, actual)
                    self._expected.pop(None, None)
                    self._actual.pop(None, None)


def _is_read(entry: Entry) -> bool:
    return type(entry.what) is Sample and entry.what.name == READ


def _take_first(waiting: dict[_Subject, deque[MadeCall]], subject: _Subject) -> MadeCall:
    first = waiting[subject].popleft()
    if not waiting[subject]:
        del waiting[subject]
    return first
