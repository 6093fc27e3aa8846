"""Runs sites again on their recordings, and derives their trace.

Each site depends only on its own inputs. Several are interleaved by the clocks of their hosts, except that a datagram
never arrives before it was sent. So the order is causal, however wrong the clocks were.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import count
from pathlib import Path
from typing import Any, NamedTuple

from vsync.actions import ActionTaken
from vsync.effects import ForProcess, SendDatagram
from vsync.errors import InputError
from vsync.node.site.recorder import SiteTrace
from vsync.node.site.recording_format import OUTGOING, RAISED, CutOff, Entry, checksum_of, new_site, read
from vsync.types import Address


class Replayed(NamedTuple):
    """An input that a site has taken again. ``number`` counts within its file; ``lines`` are those of the trace."""

    site: SiteReplay
    number: int
    entry: Entry
    effects: list[Any]
    lines: list[dict[str, Any]]
    error: Exception | None
    is_as_recorded: bool


class SiteReplay(SiteTrace):
    """The replay of one recording. ``next`` is its next input, if any. With a ``clock``, it derives the actions."""

    def __init__(self, path: Path, clock: Iterator[int] | None) -> None:
        super().__init__()
        self.path = path
        self.start, self._entries = start, _ = read(path)
        self.linked = new_site(start.site, start.bootstrap_view, start.failure_ms, with_actions=bool(clock))
        self.sent: set[int] = set()  # the hashes of its datagrams
        self.cut_off = ""
        self.next = self._read()
        self._clock = clock
        self._number = 0
        self._targets = {"site": self.linked.site, "links": self.linked, "trace": self}
        self._unsent: dict[int, list[Any]] = {}
        self._ended: set[Address] = set()
        self._lines: list[dict[str, Any]] = []
        if clock:
            self.bootstrapped(start.first_view)

    def step(self, *, with_lines: bool) -> Replayed:
        """Give the site its next input."""
        entry, error = self.next, None
        assert entry
        self._number += 1
        try:
            effects = self._call(entry)
        except Exception as raised:  # a failed assertion belongs to the result
            effects, error = [], raised
        self.sent.update(hash(effect.data) for effect in effects if type(effect) is SendDatagram)
        for effect in effects if with_lines and entry.name != OUTGOING else ():
            if type(effect) is ForProcess and effect.process not in self._ended:
                self.record(effect.process, effect.effect)
            elif type(effect) is ActionTaken:
                self.record_step(effect)
        lines, self._lines, self.next = self._lines, [], self._read()
        is_as_recorded = entry.checksum == (RAISED if error else checksum_of(effects))
        return Replayed(self, self._number, entry, effects, lines, error, is_as_recorded)

    def crashed(self, process: Address, leaving: list[Address]) -> None:
        """Record the end of a process, which observes nothing afterwards."""
        self._ended.add(process)
        super().crashed(process, leaving)

    def _call(self, entry: Entry) -> list[Any]:
        if entry.name == OUTGOING:
            return self.linked.outgoing(self._unsent.pop(entry.keywords["input"], ()), entry.keywords["now_ms"])
        target, method = entry.name.split(".")
        effects: list[Any] = getattr(self._targets[target], method)(**entry.keywords) or []
        if target == "site" and entry.checksum:
            self._unsent[self._number] = effects
        return effects

    def _read(self) -> Entry | None:
        try:
            return next(self._entries, None)
        except CutOff as problem:
            self.cut_off = str(problem)
            return None

    def _line(self, fields: dict[str, Any]) -> None:
        self._lines.append(fields | {"clock": next(self._clock)} if self._clock else fields)


class ClusterReplay:
    """The replay of some recordings together. Iterate over it once: it ends after an input that is not as recorded.

    Raises:
        InputError: A file is no valid recording, or two are of the same site.
    """

    def __init__(self, paths: Iterable[Path], *, with_events: bool = False, with_actions: bool = False) -> None:
        clock = count(1) if with_actions else None
        self.sites: dict[tuple[str, Address], SiteReplay] = {}
        self.missing: set[Address] = set()  # sites that sent datagrams, and have no recording
        self._with_lines = with_events or with_actions
        for path in paths:
            site = SiteReplay(path, clock)
            if (other := self.sites.setdefault((site.start.system, site.start.site), site)) is not site:
                raise InputError(f"{other.path} and {path} are recordings of the same site: remove one")

    def __iter__(self) -> Iterator[Replayed]:
        running = [*self.sites.values()]
        while running := [site for site in running if site.next]:
            running.sort(key=lambda site: site.next.microseconds if site.next else 0)
            if (site := next(filter(self._may_continue, running), None)) is None:
                raise InputError("each recording waits for a datagram that no other has sent: replay them one by one")
            yield (replayed := site.step(with_lines=self._with_lines))
            if not replayed.is_as_recorded:
                return

    def _may_continue(self, site: SiteReplay) -> bool:
        """Whether the next input has been sent, or no recording will send it. The latter is noted."""
        if not site.next or not (source := site.next.source):
            return True
        if (sender := self.sites.get((site.start.system, source))) is None:
            self.missing.add(source)
        elif hash(site.next.keywords.get("data")) not in sender.sent:
            if sender.next:
                return False
            sender.cut_off = sender.cut_off or f"{sender.path} is cut off: site {site.start.site} received more from it"
        return True
