"""Reads a journal for its players, and compares its calls with those that the application makes.

With a journal of the same release and Python, every call has to be the same. Otherwise the tools may have other traffic
of their own, such as the list of a member's entries, so only the application's calls and the replies to those count.
"""

from __future__ import annotations

import platform
from collections import OrderedDict
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

import attrs
from msgspec import Raw
from msgspec.structs import replace

from vsync.errors import InputError
from vsync.node.client.journal_format import (
    READ,
    RETURN,
    STAY,
    Closed,
    Entry,
    Fired,
    Opened,
    Resumed,
    Sample,
    entries_of,
    redacted,
)
from vsync.node.values import calls
from vsync.node.values.bodies import bodies_in, encoded
from vsync.testing.players.bursts import Bursts
from vsync.testing.players.comparison import Comparison
from vsync.testing.players.made_calls import Difference, MadeCall, Place, Source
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
"""A killed process may have been about to make a call that the replay makes this close to the end of the journal."""


class Observer:
    """Is told what happens in a replay. This one does nothing with it."""

    def call_made(self, call: MadeCall) -> None:
        """The application makes a call. The code that makes it is still on the stack."""

    def call_returned(self, caller: str, number: int, error: str, seconds: float, place: Place | None) -> None:
        """A call to a service ends. ``caller`` and ``number`` identify its request.

        ``error`` is the name of the exception that has ended it, or empty if it returns.
        """

    def notice_read(self, entry: Entry) -> None:
        """The application gets a notice of the journal."""

    def journal_ended(self) -> None:
        """The application has had the last input of the journal, and is still running."""


class Reader:
    """A journal whose next entry is ``head``; None at its end. Raises ``InputError`` if the file is no journal.

    Attributes:
        opened: The first entry of a journal of version 3; None for versions 1 and 2, which can only be listed.
        about: The description of the node when it was opened.
        closed: The last entry, once it has been read. The journal of a killed process has none.
        has_returned: Whether the entries so far show that the recorded ``main`` has returned.
        is_foreign: Whether another release or another Python has written it.
        names: The names of the groups that the process knows so far.
        pairs: The requests of the node's own process and of each spawned one, once it has started.
        renumberings: For the same processes, if the journal is foreign.
    """

    def __init__(self, journal: Path | Iterable[Entry], *, compares: bool = True) -> None:
        entries = entries_of(journal) if isinstance(journal, Path) else journal
        self.observer = Observer()
        self._is_alone = not compares  # no application runs, so the observer is told of the journal's calls
        # An application that is replayed makes its reads itself, and returns from its calls itself.
        entries = (each for each in entries if not (compares and _is_only_for_readers(each)))
        first = next(entries, None)
        match first and first.what:
            case Opened() as opened:
                self.opened: Opened | None = opened
                self.about = opened.about
            case calls.About() as about:
                self.opened, self.about = None, about
            case _:
                raise InputError("the journal is truncated: it does not begin with a description of its node")
        writer = self.opened and (self.opened.release, self.opened.python)
        self.is_foreign = writer != (__version__, platform.python_version())
        self._other_names: set[str] = set()  # empty unless the journal is foreign, and has used the tools
        if compares and isinstance(journal, Path) and self.is_foreign:
            self._other_names = names_used(entries_of(journal))
        self.renumberings: dict[int, Renumbering] = {}
        self.comparison = Comparison(self.opened.clock if self.opened else 0, other_tools=bool(self._other_names))
        self._last_call_seconds = 0.0  # when the journal has had its latest call
        self._last_input_seconds = 0.0  # and its latest message, view or timer, which a paused process does not get
        assert first is not None
        self.bursts = Bursts(first, entries)
        self.head = self.bursts.head
        self.seconds, self.step = 0.0, 0  # of the last entry that was taken
        self.closed: Closed | None = None
        self.has_returned = False
        self.names: dict[Address, str] = {}
        self.pairs: dict[int, RequestPairs] = {}
        self._lookups: dict[tuple[int, int], str] = {}  # the group of each unanswered one, by process and id
        self._requests: OrderedDict[tuple[Address, int], Ask] = OrderedDict()  # by caller and number

    @property
    def difference(self) -> Difference | None:
        """The first call that differs, once that is known."""
        return self.comparison.difference

    @property
    def error(self) -> InputError | None:
        """Why the journal could not be read to its end, once the reader has got there."""
        return self.bursts.error

    def __iter__(self) -> Iterator[Entry]:
        while self.head:
            yield self.take()
        if self.error:
            raise self.error

    def take(self) -> Entry:
        """Return the head, and go on to the next entry."""
        entry = self.bursts.take()
        self.head, self.seconds, self.step = self.bursts.head, entry.seconds, entry.step
        if isinstance(entry.what, calls.Messages | calls.View | Fired):
            self._last_input_seconds = entry.seconds
        match what := entry.what:
            case Closed():
                self.closed = what
            case Resumed(name) if name == STAY:
                self.has_returned = True
            case calls.Ready(process):
                self.pairs[entry.spawn] = RequestPairs(process)
                if self.is_foreign and not self._is_alone:
                    self.renumberings[entry.spawn] = Renumbering(process, self._other_names)
            case calls.Joined(group=name, address=address):
                self.names[address] = name
            case calls.Lookup(name) | calls.Monitor(str() as name):
                self._lookups[entry.spawn, what.id] = name
            case calls.Done(id, Address() as address) if (entry.spawn, id) in self._lookups:
                self.names[address] = self._lookups.pop((entry.spawn, id))
            case calls.Multicast() if entry.spawn in self.renumberings:
                self.renumberings[entry.spawn].note_recorded(what)
            case calls.Messages():
                self._note_requests(what)
            case Sample(name, _, [str() as read, bytes() as query, bytes() as reply]) if name == READ:
                self.note_read(read, query, reply, entry.seconds, None)
            case Sample(name, _, [str() as caller, int() as number]) if name == RETURN:
                self.observer.call_returned(caller, number, "", entry.seconds, None)
            case Sample(name, _, [str() as caller, int() as number, str() as error]) if name == RETURN:
                self.observer.call_returned(caller, number, error, entry.seconds, None)
        if isinstance(what, calls.Notice):
            self.observer.notice_read(entry)
        elif isinstance(what, calls.Call) and self._is_alone:
            for call in self.made_calls(what, entry.spawn, entry.seconds, []):
                self.observer.call_made(call)
        elif isinstance(what, calls.Call):
            self._last_call_seconds = entry.seconds
            self._compare(what, entry.spawn, entry.seconds, None)
        return entry

    def note_read(self, entry: str, query: bytes, reply: bytes, seconds: float, place: Place | None) -> None:
        """Tell the observer of a read that a member has answered from its own replica, as if it were a call."""
        request = calls.Multicast((), "cbcast", encoded(Ask(0, entry, "cbcast", False, Raw(query))))
        self.observer.call_made(MadeCall(request, 0, seconds, place=place, local_reply=reply))

    def made_calls(self, call: calls.Call, spawn: int, seconds: float, sources: list[Source]) -> list[MadeCall]:
        """Describe a call, or each body and reply of a batch. ``sources`` has that of each body, or is empty."""
        if not isinstance(call, calls.Multicast):
            place, task = sources[0] if sources else Source()
            return [MadeCall(replace(redacted(call), id=0), spawn, seconds, place=place, task=task)]
        made = []
        for index, body in enumerate(bodies_in(call.bodies)):
            made += self.made_with(replace(call, bodies=body), spawn, seconds, sources[index] if sources else Source())
        return made

    def made_with(self, call: calls.Multicast, spawn: int, seconds: float, source: Source) -> list[MadeCall]:
        """Describe a multicast that has one body in place of a batch. That body may hold several replies."""
        call, to = replace(call, id=0), tuple(self.names.get(each, each) for each in call.to)
        match envelope_in(call.bodies):
            case Answers(caller=caller, number=first, bodies=bodies):
                answers = [Answer(caller, number, "reply", body) for number, body in enumerate(bodies, first)]
            case Answer() as answer:
                answers = [answer]
            case _:
                return [MadeCall(call, spawn, seconds, to, source.place, task=source.task)]
        return [self._reply(MadeCall(call, spawn, seconds, to, source.place), answer) for answer in answers]

    def compare(self, call: calls.Call, spawn: int, seconds: float, sources: list[Source]) -> None:
        """Compare a call of the application with the journal's next one, as soon as that has been read."""
        if spawn in self.renumberings and isinstance(call, calls.Multicast):
            self.renumberings[spawn].note_call(call)
        self._compare(call, spawn, seconds, sources)

    def misses_a_call(self) -> bool:
        """Whether the journal has had a call that the application has not made."""
        return bool(self.difference or self.comparison.expected)

    def request_answered_by(self, answer: Answer) -> Ask | None:
        """Return the request of a reply, if that is known."""
        return self._requests.get((answer.caller, answer.number))

    def compare_the_rest(self) -> None:
        """Note a call that only one of the two has, now that the application has made its last."""
        self.observer, comparison = Observer(), self.comparison
        while self.head and (comparison.actual or not self.misses_a_call()):
            self.take()
        comparison.finish()
        found = [self.difference] if self.difference else []
        found += [Difference(waiting[0], None) for waiting in comparison.expected.values()]
        is_complete = self.closed and self.closed.by_application  # a killed process might have made more calls
        for subject, (made, *_) in comparison.actual.items():
            if subject:
                has_gone_on = made.seconds < self.seconds - REPLY_SECONDS
            elif made.seconds < self._last_input_seconds - REPLY_SECONDS:
                has_gone_on = True
            else:  # the recorded process has lived to make a call of the tools, which is not compared, in its place
                has_gone_on = bool(comparison.drift_seconds) and made.seconds <= self._last_call_seconds
            if is_complete or has_gone_on:
                found.append(Difference(None, made))
        comparison.difference = min(found, key=lambda each: each.seconds, default=None)

    def _reply(self, multicast: MadeCall, answer: Answer) -> MadeCall:
        request = self.request_answered_by(answer)
        return attrs.evolve(multicast, call=replace(multicast.call, bodies=encoded(answer)), request=request)

    def _note_requests(self, messages: calls.Messages) -> None:
        for body in bodies_in(messages.bodies):
            if isinstance(ask := envelope_in(body), Ask):
                self._requests[messages.sender, ask.number] = ask
                if len(self._requests) > REQUESTS_MAX:
                    self._requests.popitem(last=False)

    def _compare(self, call: calls.Call, spawn: int, seconds: float, sources: list[Source] | None) -> None:
        """Pass a call on to the comparison. One without ``sources`` is the journal's."""
        if isinstance(call, UNANSWERED):
            return
        is_recorded, renumbering = sources is None, self.renumberings.get(spawn)
        for made in self.made_calls(call, spawn, seconds, sources or []):
            if not renumbering and spawn in self.pairs:
                self.pairs[spawn].add(made, is_recorded=is_recorded)
            if renumbering and not is_recorded and made.answer:
                made = self._reply(made, renumbering.as_recorded(made.answer))
            if not self._other_names or made.is_of_application:
                self.comparison.add(made, is_recorded=is_recorded)


def _is_only_for_readers(entry: Entry) -> bool:
    return type(entry.what) is Sample and entry.what.name in (READ, RETURN)
