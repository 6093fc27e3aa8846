"""What the users of links rely on. It is checked against the lists of the messages that they have sent.

Spec: Link (PrefixInv, SequenceInv, BoundedInv, BoundedMemoryInv); MCLinkLive (DeliveryProp, RoomProp).
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Mapping
from itertools import permutations
from typing import Any

from vsync.protocols.link import Links
from vsync.types import Address
from vsync.wire.link_format import FRAGMENT_BYTES_MAX

Pair = tuple[Address, Address]


class Guarantees:
    """The messages between each two incarnations. Throughout, p is the site that acts, and q is its peer."""

    def __init__(self, demand: Callable[..., None], window: int, queue_max: int) -> None:
        self.demand, self.window, self.queue_max = demand, window, queue_max
        self.accepted: dict[Pair, list[bytes]] = defaultdict(list)
        self.delivered: Counter[Pair] = Counter()  # how many of those
        self.waiting: set[Pair] = set()  # p has found its link full, and waits for ResumeSending
        self.oldest: dict[tuple[Address, int], int] = {}  # the oldest incarnation of a node that p may still listen to

    def forgets(self, p: Address, q: Address) -> None:
        self.oldest[p, q.site] = max(self.oldest.get((p, q.site), 1), q.incarnation + 1)

    def has_forgotten(self, p: Address, q: Address) -> bool:
        return q.incarnation < self.oldest.get((p, q.site), 1)

    def delivers(self, p: Address, q: Address, payload: bytes) -> None:
        """The message must be the next that q has sent to p. The first two demands are special cases of the third."""
        accepted, place = self.accepted[q, p], self.delivered[q, p]
        if accepted[place : place + 1] != [payload]:
            sentence = "{} delivers a message of {} bytes that {} has never sent to it"
            self.demand("DeliveryIntegrity", payload in accepted, sentence, p, len(payload), q)
            number = accepted.index(payload) + 1 if payload in accepted else "?"
            sentence = "{} delivers message {} of {} a second time"
            self.demand("NoDuplication", payload not in accepted[:place], sentence, p, number, q)
            self.demand("PrefixInv", False, "{} delivers message {} of {}, but {} is next", p, number, q, place + 1)
        sentence = "{} delivers a message of {}, although it has forgotten that incarnation or knows a newer one"
        self.demand("OldIncarnationInv", not self.has_forgotten(p, q), sentence, p, q)
        self.oldest[p, q.site] = max(self.oldest.get((p, q.site), 1), q.incarnation)
        self.delivered[q, p] += 1

    def check_buffers(self, ends: Mapping[Pair, dict[str, Any]]) -> None:
        """Check the snapshots of all open links."""
        for (p, q), end in ends.items():
            sender, receiver = end["sender"], end["receiver"]
            is_alone = not any(site == p and peer.site == q.site and peer > q for site, peer in ends)
            self.demand("BoundedInv", is_alone, "{} keeps its link to {} beside one to a newer incarnation", p, q)
            in_flight, early = sender["sent"] - sender["acknowledged"], len(receiver["early"])
            sentence = "{} has {} fragments in flight to {} and keeps {} early ones, but the window is {}"
            is_bounded = max(in_flight, early) <= self.window
            self.demand("BoundedInv", is_bounded, sentence, p, in_flight, q, early, self.window)
            last = self.accepted[p, q][-1] if self.accepted[p, q] else b""
            queued, most = len(sender["queue"]), self.queue_max + len(last) // FRAGMENT_BYTES_MAX
            sentence = "{} has queued {} fragments for {}, but must refuse messages from {} on"
            self.demand("BoundedMemoryInv", queued <= most, sentence, p, queued, q, self.queue_max)
            if (q, p) in ends:
                sent, acknowledged, taken = sender["sent"], sender["acknowledged"], ends[q, p]["receiver"]["taken"]
                sentence = "{} has sent {} fragments and counts {} as acknowledged, but {} has taken {}"
                self.demand("SequenceInv", acknowledged <= taken <= sent, sentence, p, sent, acknowledged, q, taken)

    def at_rest(self, sites: Mapping[Address, Links]) -> None:
        """The network has long been good. So nothing waits between two sites that have not forgotten each other."""
        for p, q in permutations(sorted(sites), 2):
            if self.has_forgotten(p, q) or self.has_forgotten(q, p):
                continue
            accepted, delivered = len(self.accepted[p, q]), self.delivered[p, q]
            sentence = "{} never delivers message {} of {}, although both run and the network is good again"
            self.demand("DeliveryProp", delivered == accepted, sentence, q, delivered + 1, p)
            queued = len(link.snapshot()["sender"]["queue"]) if (link := sites[p].linked.get(q)) else 0
            sentence = "{} keeps {} fragments unacknowledged for ever, although {} has delivered all its messages"
            self.demand("RoomProp", not queued, sentence, p, queued, q)
            sentence = "{} has found its link to {} full, and gets no ResumeSending when there is room again"
            self.demand("RoomProp", (p, q) not in self.waiting, sentence, p, q)
