"""Held: the messages that a member holds, and with which of them something may be left to do.

A member may hold thousands of messages, and takes a step for each packet. So it does not look through all of them each
time: beside the messages stand small collections of those that a decision may be about. A collection may have more than
these, but lacks none. So the decisions, which are those of the specification, come out as if they saw all messages.

Spec: ``received`` of Flush.
Paper: none.
"""

from __future__ import annotations

from collections.abc import Iterable

from vsync.messages import Message
from vsync.types import Address, MessageId

_store = dict.__setitem__


class Held(dict[MessageId, Message]):
    """The messages that a member holds, by their identifiers, and beside them:

    - ``cbcasts`` and ``abcasts``: those for this member that it may have yet to deliver;
    - ``numbered``: the ABCASTs among them that are held with their numbers;
    - ``own``: those of this member, the oldest first; ``open``: its ABCASTs that may lack a number or a release;
    - ``news``: the ABCASTs about whose numbers there may be something to say;
    - ``unsure``: those that may be stable; ``stable``: those that are, and can be forgotten;
    - ``lists``: how many there are for each list of destinations;
    - ``numbers``: for each message that may lack its number, what others say of that which are held;
    - ``moved``: the ABCASTs whose numbers have come with the messages held last; who places them clears it.
    """

    __slots__ = (
        "_lacking", "_lacks", "abcasts", "cbcasts", "lists", "moved", "news", "numbered", "numbers", "open", "own",
        "stable", "unsure", "who",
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
        self.stable: dict[MessageId, Message] = {}
        self.lists: dict[frozenset[Address], int] = {}
        self.numbers: dict[MessageId, dict[MessageId, int]] = {}
        self.moved: set[MessageId] = set()
        self._lacks: dict[MessageId, Address] = {}  # for the messages of which it is sure: who has not delivered them
        self._lacking: dict[Address, list[MessageId]] = {}  # the same by member, for the other members
        for m in messages:
            self[m.id] = m

    def __reduce__(self) -> tuple[type[Held], tuple[Address, tuple[Message, ...]]]:
        return type(self), (self.who, tuple(self.values()))

    def hold(self, id: MessageId, m: Message) -> None:
        """Hold a message, or another copy of it."""
        is_new = id not in self
        if not is_new:
            self._uncount(self[id])
        _store(self, id, m)
        self.lists[m.to] = self.lists.get(m.to, 0) + 1
        for x in m.stamp.after:
            if x.number and ((named := self.get(x.id)) is None or not named.stamp.number):
                self.numbers.setdefault(x.id, {})[id] = x.number
                if x.id in self.abcasts:
                    self.moved.add(x.id)
        is_own, is_for_me, kind = id.sender == self.who, self.who in m.to, m.stamp.kind
        if is_own:
            self.own[id] = m
        if kind == "cbcast":
            if is_for_me:
                self.cbcasts[id] = m
        elif kind != "gbcast":
            if is_own:
                self.open[id] = m
            if is_for_me:
                self.abcasts[id] = m
                if m.stamp.number:
                    self.numbered[id] = m
                if m.stamp.number or id in self.numbers:
                    self.moved.add(id)
            if (kind == "uniform" or len(m.to) == 1) if is_own else is_for_me:
                self.news[id] = m  # about its own, there is something to say only when others have said something
        if not is_new:
            if id not in self._lacks:
                self.unsure[id] = m
        elif is_for_me:
            self._lacks[id] = self.who
        else:
            self.unsure[id] = m

    __setitem__ = hold

    def forget(self, id: MessageId) -> None:
        """Forget a stable message: this member has delivered it, if it was a destination."""
        self._uncount(self.pop(id))
        self.stable.pop(id, None)
        self.unsure.pop(id, None)
        if id in self.own:
            del self.own[id]
            self.closed(id)

    def learn(self, m: Message) -> None:
        """Hold a message with the number that this member has learned."""
        id = m.id
        _store(self, id, m)
        if id in self.own:
            self.own[id] = m
            if id in self.open:
                self.open[id] = self.news[id] = m
                for following in self.open.values():
                    if not following.stamp.number:
                        self.news[following.id] = following  # it may have waited for the number of this one
                        break
        if id in self.abcasts:
            self.abcasts[id] = self.numbered[id] = m
            if m.stamp.kind == "uniform" or id in self.news:
                self.news[id] = m
        if id in self.unsure:
            self.unsure[id] = m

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
        if id in self.abcasts:
            del self.abcasts[id]
            self.numbered.pop(id, None)
        else:
            self.cbcasts.pop(id, None)
        if id not in self.own:
            self.news.pop(id, None)
        if self._lacks.get(id) == self.who:
            del self._lacks[id]
            self.unsure[id] = self[id]

    def settled(self, id: MessageId) -> None:
        """Note that a message is stable, and can be forgotten."""
        self.stable[id] = self.unsure.pop(id)

    def wait_for(self, q: Address, id: MessageId) -> None:
        """Note that a message is not stable before this member has delivered it."""
        del self.unsure[id]
        self._lacks[id] = q
        if q != self.who:
            self._lacking.setdefault(q, []).append(id)

    def heard_from(self, q: Address) -> None:
        """Note that a member may have delivered more."""
        for id in self._lacking.pop(q, ()):
            del self._lacks[id]
            self.unsure[id] = self[id]

    def _uncount(self, m: Message) -> None:
        if self.lists[m.to] == 1:
            del self.lists[m.to]
        else:
            self.lists[m.to] -= 1
        if numbers := self.numbers:
            for x in m.stamp.after:
                if x.id in numbers and numbers[x.id].pop(m.id, 0) and not numbers[x.id]:
                    del numbers[x.id]
