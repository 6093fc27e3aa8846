"""Held: the messages that a member holds, and with which of them something may be left to do.

A member may hold thousands of messages, and takes a step for each packet. So it does not look through all of them each
time: beside the messages stand small collections of those that a decision may be about. A collection may have more than
these, but lacks none. So the decisions, which are those of the specification, come out as if they saw all messages.

Spec: ``received`` of Flush.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable

from vsync.messages import Message
from vsync.types import Address, MessageId

_store = dict.__setitem__


class Held(dict[MessageId, Message]):
    """The messages that a member holds, by their identifiers, and beside them:

    - ``cbcasts`` and ``abcasts``: those for this member that it may have yet to deliver;
    - ``numbered``: the ABCASTs among them that are held with their numbers;
    - ``own``: those of this member, the oldest first; ``open``: its ABCASTs that may lack a number or a release;
    - ``news``: the ABCASTs about whose numbers there may be something to say;
    - ``unsure``: those that may be stable; ``lacking``: by another member, those that are not stable before it has
      delivered them; a message that this member has yet to deliver is in neither;
    - ``lists``: how many there are for each list of destinations;
    - ``numbers``: for each message that may lack its number, what others say of that which are held;
    - ``moved``: the ABCASTs whose numbers have come with the messages held last; who places them clears it.
    """

    __slots__ = (
        "abcasts", "cbcasts", "lacking", "lists", "moved", "news", "numbered", "numbers", "open", "own", "unsure",
        "who",
    )  # fmt: skip

    def __init__(self, who: Address, messages: Iterable[Message] = ()) -> None:
        self.who = who
        self.cbcasts: dict[MessageId, Message] = {}
        self.abcasts: dict[MessageId, Message] = {}
        self.numbered: dict[MessageId, Message] = {}
        self.own: dict[MessageId, Message] = {}
        self.open: dict[MessageId, Message] = {}
        self.news: dict[MessageId, Message] = {}
        self.unsure: dict[MessageId, Message] = {}
        self.lacking: defaultdict[Address, dict[MessageId, Message]] = defaultdict(dict)
        self.lists: dict[frozenset[Address], int] = {}
        self.numbers: dict[MessageId, dict[MessageId, int]] = {}
        self.moved: set[MessageId] = set()
        for m in messages:
            self[m.id] = m

    def __reduce__(self) -> tuple[type[Held], tuple[Address, tuple[Message, ...]]]:
        return type(self), (self.who, tuple(self.values()))

    def hold(self, id: MessageId, m: Message) -> None:
        """Hold a message, or another copy of it."""
        if id in self:
            self._uncount((self[id],))
        _store(self, id, m)
        to, stamp, lists = m.to, m.stamp, self.lists
        lists[to] = lists.get(to, 0) + 1
        for x in stamp.after:
            if x.number and ((named := self.get(x.id)) is None or not named.stamp.number):
                self.numbers.setdefault(x.id, {})[id] = x.number
                if x.id in self.abcasts:
                    self.moved.add(x.id)
        if is_own := id.sender == self.who:
            self.own[id] = m
        if not (is_for_me := self.who in to):
            self.unsure[id] = m
        if (kind := stamp.kind) == "cbcast":
            if is_for_me:
                self.cbcasts[id] = m
        elif kind != "gbcast":
            if is_for_me:
                self.abcasts[id] = m
                if stamp.number:
                    self.numbered[id] = m
                if stamp.number or id in self.numbers:
                    self.moved.add(id)
            if is_own:
                self.open[id] = m
            if (kind == "uniform" or len(to) == 1) if is_own else is_for_me:
                self.news[id] = m  # about its own, there is something to say only when others have said something

    __setitem__ = hold

    def forget(self, ids: Collection[MessageId]) -> None:
        """Forget stable messages: this member has delivered them, if it was a destination."""
        self._uncount(map(self.pop, ids))
        for id in self.own.keys() & ids:
            del self.own[id]
            if id in self.open:
                self.closed(id)

    def learn(self, m: Message) -> None:
        """Hold a message with the number that this member has learned."""
        id = m.id
        _store(self, id, m)
        is_uniform = m.stamp.kind == "uniform"
        if id in self.abcasts:
            self.abcasts[id] = self.numbered[id] = m
            if is_uniform or id in self.news:
                self.news[id] = m
        if id in self.open:
            self.own[id] = self.open[id] = self.news[id] = m
            for following in self.open.values():
                if not following.stamp.number:
                    self.news[following.id] = following  # it may have waited for the number of this one
                    break

    def look_at(self, id: MessageId) -> None:
        """Note that there may be something to say about the number of this message."""
        if id in self:
            self.news[id] = self[id]

    def closed(self, id: MessageId) -> None:
        """Note that there is nothing more to say about the number of one of this member's own."""
        self.open.pop(id, None)
        self.news.pop(id, None)

    def delivered(self, id: MessageId) -> None:
        """Note that this member has delivered a message."""
        if self.abcasts.pop(id, None):
            self.numbered.pop(id, None)
        else:
            self.cbcasts.pop(id, None)
        if self.news and id not in self.own:
            self.news.pop(id, None)

    def heard_from(self, q: Address) -> None:
        """Note that a member may have delivered more."""
        if q in self.lacking:
            self.unsure |= self.lacking.pop(q)

    def _uncount(self, messages: Iterable[Message]) -> None:
        lists, numbers = self.lists, self.numbers
        for m in messages:
            if left := lists.pop(m.to) - 1:
                lists[m.to] = left
            if numbers:
                for x in m.stamp.after:
                    if x.id in numbers and numbers[x.id].pop(m.id, 0) and not numbers[x.id]:
                        del numbers[x.id]
