"""Runs sites again on their recordings, and derives their trace.

Each site depends only on its own inputs. Several are interleaved by their logical clocks, so the order is causal,
however wrong the clocks of the hosts were.
"""

from __future__ import annotations

import heapq
import struct
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Final, NamedTuple

from vsync.effects import SendDatagram
from vsync.errors import InputError
from vsync.node.site.recorder import SiteTrace
from vsync.node.site.recording_format import OUTGOING, RAISED, CutOff, Entry, checksum_of, new_site, read
from vsync.protocols.lease import LeaseMachine
from vsync.traces.format import GAP
from vsync.types import Address

_progress: Final = struct.Struct(">4x16sQQ").unpack_from
"""Of a datagram: its link, the number of its fragment, and what it acknowledges."""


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
    """The replay of one recording. ``next`` is its next input, if any; ``cut_off`` says why there are no more."""

    def __init__(self, path: Path, *, with_actions: bool) -> None:
        super().__init__(is_derived=True)
        self.path = path
        self.start, self._entries = start, _ = read(path)
        self.linked = new_site(start.site, start.bootstrap_view, start.failure_ms, with_actions=with_actions)
        self.cut_off = ""
        self.next = self._read()
        if not self.next and not self.cut_off:
            self.cut_off = f"{path} is cut off before its first input"
        self._number = 0
        self._with_actions = with_actions
        leases = LeaseMachine(start.site, start.lease_ms, recording=with_actions)
        self._targets = {"site": self.linked.site, "links": self.linked, "lease": leases, "trace": self}
        self._unsent: dict[int, list[Any]] = {}
        self._sent: dict[bytes, tuple[int, int]] = {}  # the progress of each link
        self._lines: list[dict[str, Any]] = []
        if with_actions:
            self.clock = start.clock
            self.bootstrapped(start.first_view)

    def step(self, *, with_lines: bool) -> Replayed:
        """Give the site its next input."""
        entry, error = self.next, None
        assert entry
        self._number += 1
        self.clock = entry.clock if self._with_actions else 0
        try:
            effects = self._call(entry)
        except Exception as raised:  # a failed assertion belongs to the result
            effects, error = [], raised
        for effect in effects:
            if type(effect) is SendDatagram:
                link, number, acknowledged = _progress(effect.data)
                before = self._sent.get(link, (0, 0))
                self._sent[link] = max(number, before[0]), max(acknowledged, before[1])
        if with_lines and entry.name != OUTGOING:
            self.derive(effects)
        lines, self._lines, self.next = self._lines, [], self._read()
        is_as_recorded = entry.checksum == (RAISED if error else checksum_of(effects))
        return Replayed(self, self._number, entry, effects, lines, error, is_as_recorded)

    def has_sent(self, datagram: bytes) -> bool:
        """Whether the site has come far enough to send this datagram."""
        link, number, acknowledged = _progress(datagram)
        number_max, acknowledged_max = self._sent.get(link, (0, 0))
        return bool(number <= number_max and acknowledged <= acknowledged_max)

    def gaps(self) -> list[dict[str, Any]]:
        """Return the lines which say that further events of its processes are missing."""
        for process in dict.fromkeys(process for process, _ in self._views):
            self._event("mark", process, label=GAP)
        lines, self._lines = self._lines, []
        return lines

    def _call(self, entry: Entry) -> list[Any]:
        if entry.name == OUTGOING:
            return self.linked.outgoing(self._unsent.pop(entry.keywords["input"], ()), entry.keywords["now_ms"])
        target, method = entry.name.split(".")
        effects: list[Any] = getattr(self._targets[target], method)(**entry.keywords) or []
        if target == "site" and effects and method != "summon":
            self._unsent[self._number] = effects
        return effects

    def _read(self) -> Entry | None:
        try:
            return next(self._entries, None)
        except CutOff as problem:
            self.cut_off = str(problem)
            return None

    def _emit(self, fields: dict[str, Any]) -> None:
        self._lines.append(fields)


class ClusterReplay:
    """The replay of some recordings together. Iterate over it once: it ends after an input that is not as recorded.

    Raises:
        InputError: A file is no valid recording, or two are of the same site.
    """

    def __init__(self, paths: Iterable[Path], *, with_events: bool = False, with_actions: bool = False) -> None:
        self.sites = [SiteReplay(path, with_actions=with_actions) for path in paths]
        self.missing: set[Address] = set()  # sites that sent datagrams, and have no recording
        self._with_lines = with_events or with_actions
        self._by_name: dict[tuple[str, Address, int], SiteReplay] = {}
        for site in self.sites:
            name = site.start.system, site.start.site, site.start.clock if site.start.is_witness else 0
            if (other := self._by_name.setdefault(name, site)) is not site:
                raise InputError(f"{other.path} and {site.path} are recordings of the same site: remove one")

    def __iter__(self) -> Iterator[Replayed]:
        queue = sorted((site.next.clock, index) for index, site in enumerate(self.sites) if site.next)
        while queue:
            site = self.sites[index := heapq.heappop(queue)[1]]
            replayed = site.step(with_lines=self._with_lines)
            if replayed.is_as_recorded and replayed.entry.source:
                self._check_sender(replayed.entry.source, replayed)
            yield replayed
            if not replayed.is_as_recorded:
                return
            if site.next:
                heapq.heappush(queue, (site.next.clock, index))

    def _check_sender(self, source: Address, arrival: Replayed) -> None:
        """Note it if no recording has sent a datagram that has arrived."""
        receiver = arrival.site.start
        if (sender := self._by_name.get((receiver.system, source, 0))) is None:
            self.missing.add(source)
        elif not sender.cut_off and not arrival.error and not sender.has_sent(arrival.entry.keywords["data"]):
            sender.cut_off = f"{sender.path} is cut off: site {receiver.site} received more from it"
