"""Reads from a site's state machines which messages are waiting there, and for what. Pictures of a run show this."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from vsync.check.narration import listed
from vsync.check.show.mechanism import Inside, Round, Waiting
from vsync.messages import Message, ProcessMessage
from vsync.messages.content import multicasts_in
from vsync.protocols.gbcast import GbcastMachine
from vsync.site import Site
from vsync.types import Address


class Inspector:
    """Looks into sites.

    Args:
        name_of: Gives the name of a site.
        texts: The names of the messages that have been sent so far, by their identifiers.
        text_of: Gives the name of a process's multicast.
    """

    def __init__(
        self, name_of: Callable[[Address], str], texts: Mapping[str, str], text_of: Callable[[ProcessMessage], str]
    ) -> None:
        self._name_of, self._texts, self._text_of = name_of, texts, text_of

    def inside(self, site: Site, is_site_view: bool) -> Inside:
        """Return the state of a site. Messages that carry no multicast of a process are left out."""
        machine = site.multicasts
        own = [m for m in machine.received.values() if site.who in m.to and multicasts_in(m.payload)]
        waiting = [m for m in own if not machine.has_delivered(m.id)]
        queue = sorted((m for m in waiting if machine.is_queued(m)), key=machine.own_place)
        return Inside(
            waiting=tuple(self._waiting(m, machine, queue) for m in (*queue, *(m for m in waiting if m not in queue))),
            rounds=tuple(self._rounds(site)),
            flushes_for=machine.known if 0 < machine.current < machine.known else 0,
            is_site_view=is_site_view and 0 < machine.current < machine.known,
            unstable=tuple(self._name(m) for m in own if machine.has_delivered(m.id)),
            suspects=tuple(map(self._name_of, site.views.suspects)),
        )

    def _name(self, m: Message) -> str:
        return ", ".join(map(self._text_of, multicasts_in(m.payload)))

    def _waiting(self, m: Message, machine: GbcastMachine, queue: list[Message]) -> Waiting:
        final, proposed = m.stamp.number, machine.proposed(m.id, machine.who)
        number = ""
        if final or proposed:
            number = f"final {final}" if final else f"proposed {proposed}"
        return Waiting(message=self._name(m), number=number, reason=self._reason(m, machine, queue))

    def _reason(self, m: Message, machine: GbcastMachine, queue: list[Message]) -> str:
        """Return the first thing that keeps a message from being delivered."""
        if m in queue and not m.stamp.number:
            if machine.frozen:
                return "waits for the end of the flush"
            if m.id.sender != machine.who:
                return f"waits for {self._name_of(m.id.sender)}'s final number"
            proposals = (f"{self._name_of(q)} {machine.proposed(m.id, q) or '?'}" for q in sorted(m.to))
            return f"proposals: {', '.join(proposals)}"
        if m in queue[1:]:
            return f"waits behind {listed([*map(self._name, queue[: queue.index(m)])])}"
        causes = (x.id for x in m.stamp.after if machine.who in x.to and not machine.has_delivered(x.id))
        if names := sorted(self._texts.get(str(cause), "an earlier message") for cause in causes):
            return f"waits for {listed([*dict.fromkeys(names)])}"
        if m.stamp.kind == "gbcast":
            return "waits until all have settled"
        if m.stamp.kind == "uniform" and m.id not in machine.released:
            return "waits until all know its number"
        return "waits for the end of the flush" if machine.frozen or not machine.present(m) else ""

    def _rounds(self, site: Site) -> Iterator[Round]:
        """Yield the answers that the site is collecting: for a flush, for a GBCAST, or as a coordinator."""
        machine, views, name_of = site.multicasts, site.views, self._name_of
        if 0 < machine.current < (k := machine.known):
            for name, marks in (("Flush", machine.flushes), ("Ready", machine.readies)):
                answers = tuple((name_of(q), (q, k) in marks) for q in machine.continuing(k))
                yield Round(name=name, answers=answers, topic="flush")
        elif machine.closing and machine.view and not machine.large:  # in a large view, only one member collects
            for name, closed in (("Close", machine.closes), ("Settled", machine.settles)):
                answers = tuple((name_of(q), (q, k, machine.epoch) in closed) for q in machine.view.members)
                yield Round(name=name, answers=answers, topic="agreement")
        if views.replies:
            answers = tuple((name_of(q), q in views.replies) for q in views.current.sites)
            yield Round(name="Vote" if views.proposing() else "Promise", answers=answers, topic="voting")
