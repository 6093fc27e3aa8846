"""Runs sites again on their recordings, and derives their trace.

Each site depends only on its own inputs. Several are interleaved by their logical clocks, so the order is causal,
however wrong the clocks of the hosts were.
"""

from __future__ import annotations

import heapq
import struct
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from vsync.effects import SendDatagram
from vsync.errors import InputError
from vsync.messages import Payload
from vsync.node.site.old_recordings import UnbundlingSite, restore_bugs
from vsync.node.site.recorder import SiteTrace
from vsync.node.site.recording_format import OUTGOING, RAISED, CutOff, Entry, checksum_of, end_entry, new_site, read
from vsync.protocols.lease import LeaseMachine
from vsync.site.arrivals import Arrivals
from vsync.traces.calls import steps_of_call
from vsync.traces.ends import EarlyEnd
from vsync.traces.format import GAP
from vsync.types import Address

_unpack_header: Final = struct.Struct(">4x16sQQ").unpack_from
"""Reads three fields from a datagram's header: its link, the number of its fragment, and what it acknowledges."""
GAP_MS_MAX: Final = 1000
"""The longest time between two inputs of a running site, which sends heartbeats at least this often."""
ROUNDING_MS: Final = 5
END_MS_MAX: Final = 250
"""Sites count as having ended together if the times of their last inputs differ by less than this."""


class Replayed(NamedTuple):
    """The result of replaying one input of a site.

    ``number`` is the input's position in its file, and ``at_ms`` is its time since the run began. ``packets`` are the
    packets that the site received with the input, and ``lines`` are the trace lines that the input produced.
    """

    site: SiteReplay
    number: int
    entry: Entry
    effects: list[Any]
    lines: list[dict[str, Any]]
    error: Exception | None
    is_as_recorded: bool
    packets: Sequence[Payload] = ()
    at_ms: int = 0


class SiteReplay(SiteTrace):
    """Replays the recording of one site, input by input.

    ``next`` is the next input, or None at the end. ``cut_off`` explains the end if the file is truncated.
    """

    def __init__(self, path: Path, *, with_actions: bool) -> None:
        super().__init__(is_derived=True)
        self.path = path
        self.start, self._entries = start, _ = read(path)
        self.linked = new_site(
            start.site,
            start.bootstrap_view,
            start.failure_ms,
            with_actions=with_actions,
            linked_class=UnbundlingSite,
        )
        self.names_from = self.linked.site
        restore_bugs(self.linked.site, start.wire_version)
        self._arrivals = Arrivals()
        self._arrivals.watch(self.linked.site)
        self.cut_off = ""
        self._has_end_mark = False
        self.next = self._read()
        if not self.next and not self.cut_off and not self._has_end_mark:
            self.cut_off = f"{path} is cut off before its first input"
        self._number = 0
        self._with_actions = with_actions
        self.leases = LeaseMachine(start.site, start.lease_ms, recording=with_actions)
        self._targets = {"site": self.linked.site, "links": self.linked, "lease": self.leases, "trace": self}
        self._unsent: dict[int, list[Any]] = {}
        self._sent: dict[bytes, tuple[int, int]] = {}  # the progress of each link
        self._lines: list[dict[str, Any]] = []
        if with_actions:
            self.clock = start.clock
            self.bootstrapped(start.first_view)

    def step(self, *, with_lines: bool) -> Replayed:
        """Replay the site's next input, and return the result.

        ``with_lines`` says whether to derive trace lines too.
        """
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
                link, number, acknowledged = _unpack_header(effect.data)
                before = self._sent.get(link, (0, 0))
                self._sent[link] = max(number, before[0]), max(acknowledged, before[1])
        if with_lines and entry.name != OUTGOING:
            if self._with_actions and not error:
                self.derive(steps_of_call(entry.name.removeprefix("site."), **entry.keywords))
            self.derive(effects)
        lines, self._lines, self.next = self._lines, [], self._read()
        is_as_recorded = entry.checksum == (RAISED if error else checksum_of(effects))
        return Replayed(self, self._number, entry, effects, lines, error, is_as_recorded, self._arrivals.taken())

    def running_processes(self) -> list[str]:
        """Return the processes of the site whose end is not recorded so far."""
        return [str(process) for process in self.linked.site.processes if process not in self._ended]

    def early_end(self) -> EarlyEnd | None:
        """Return a description of how this recording is truncated.

        Returns None if the recording is complete, or if the replay has not found a truncation yet.
        """
        lacks_its_mark = self.start.marks_end and not self._has_end_mark and not self.next
        if not (self.cut_off or lacks_its_mark):
            return None
        running = tuple(self.running_processes())
        site = str(self.start.site)
        return EarlyEnd(log=str(self.path), processes=running, site=site, lost=self.cut_off, clock=self.clock)

    def has_sent(self, datagram: bytes) -> bool:
        """Return whether the replay of this site has come far enough for the site to have sent ``datagram``."""
        link, number, acknowledged = _unpack_header(datagram)
        number_max, acknowledged_max = self._sent.get(link, (0, 0))
        return bool(number <= number_max and acknowledged <= acknowledged_max)

    def gaps(self) -> list[dict[str, Any]]:
        """Return a trace line for each of the site's group members, which says that its later events are missing."""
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
            entry = next(self._entries, None)
            if entry and entry.name == "trace.marked" and entry == end_entry(self.start):
                self._has_end_mark = True
                entry = next(self._entries, None)
            return entry
        except CutOff as problem:
            self.cut_off = str(problem)
            return None

    def _emit(self, fields: dict[str, Any]) -> None:
        self._lines.append(fields)


class RunTime:
    """Computes for each replayed input the time since the run began.

    The recorded logical clocks are not good enough for that. A logical clock follows its host's wall clock, unless
    another host's is ahead. If one host is an hour ahead, all logical clocks jump by an hour, and nearly stand still
    once that host has failed. So times come from the monotonic clock of each site, and the logical clock only says when
    the site began.
    """

    def __init__(self) -> None:
        self.now_ms = 0  # the latest time of any site
        self._clock = 0  # the logical clock of the last input that had a time
        self._times_ms: dict[SiteReplay, int] = {}
        self._offsets_ms: dict[SiteReplay, int] = {}  # from a site's monotonic clock to the time of the run

    def after(self, step: Replayed) -> int:
        """Return the time of the input that was just replayed, in milliseconds since the run began."""
        # The call of a process has no time of its own. It shares that of the next input, which sends its packets.
        entry = step.site.next if step.site.next and step.site.next.name == OUTGOING else step.entry
        if entry.name.startswith("links."):
            monotonic_ms = entry.keywords["now_ms"]
            if step.site not in self._offsets_ms:
                self._offsets_ms[step.site] = self._offset_ms(monotonic_ms, entry.clock)
            self._times_ms[step.site] = max(0, monotonic_ms + self._offsets_ms[step.site])
            self.now_ms, self._clock = max(self.now_ms, self._times_ms[step.site]), entry.clock
        return self._times_ms.get(step.site, self.now_ms)

    def _offset_ms(self, monotonic_ms: int, clock: int) -> int:
        """Return what to add to a site's monotonic clock to get the time since the run began.

        The arguments are the monotonic time and the logical clock of the site's first input that has a time.
        """
        gap_ms = max(0, clock - self._clock) // 1000 if self._offsets_ms else 0
        is_ahead = gap_ms > GAP_MS_MAX and any(site.next for site in self._offsets_ms)
        if is_ahead:  # a running site would have had inputs meanwhile, so this host's wall clock is wrong
            gap_ms = 0
        slack_ms = GAP_MS_MAX if is_ahead else ROUNDING_MS
        for offset_ms in self._offsets_ms.values():
            # Sites on one host share their monotonic clock, and so do simulated ones. Then the same offset is exact.
            if -slack_ms <= monotonic_ms + offset_ms - self.now_ms <= gap_ms + slack_ms:
                return offset_ms
        return self.now_ms + gap_ms - monotonic_ms


class ClusterReplay:
    """Replays the recordings of several sites together, in causal order.

    Iterate over it once to get each input's result. It stops after an input whose effects differ from the recording.

    The recordings may be of several ``runs``, such as the starts of a cluster. Those are replayed one after the other.

    Raises:
        InputError: A file is no valid recording, all are cut off in their headers, or two are of the same site.
    """

    def __init__(self, paths: Iterable[Path], *, with_events: bool = False, with_actions: bool = False) -> None:
        self.sites: list[SiteReplay] = []
        self._headless: list[EarlyEnd] = []  # the files that are truncated within their header
        for path in paths:
            try:
                self.sites.append(SiteReplay(path, with_actions=with_actions))
            except CutOff as problem:
                self._headless.append(EarlyEnd(log=str(path), processes=(), lost=str(problem)))
        if self._headless and not self.sites:
            raise CutOff(f"{self._headless[0].lost}, so there is nothing to replay")
        self.missing: set[Address] = set()  # sites that sent datagrams, and have no recording
        self._with_lines = with_events or with_actions
        self._by_name: dict[tuple[str, Address, int], SiteReplay] = {}
        for site in self.sites:
            name = site.start.system, site.start.site, site.start.clock if site.start.is_witness else 0
            if (other := self._by_name.setdefault(name, site)) is not site:
                raise InputError(
                    f"{other.path} and {site.path} are recordings of the same site: remove one, "
                    "or if a simulation has run twice, empty the folder and run it again"
                )
        self._time = RunTime()  # of the current run
        self.runs: dict[str, list[SiteReplay]] = {}  # the sites of each system, the earliest system first
        for site in sorted(self.sites, key=lambda site: site.start.clock):
            self.runs.setdefault(site.start.system, []).append(site)

    def __iter__(self) -> Iterator[Replayed]:
        for system in self.runs:
            for replayed in self._run([site for site in self.sites if site.start.system == system]):
                yield replayed
                if not replayed.is_as_recorded:
                    return

    def early_ends(self) -> list[EarlyEnd]:
        """Return a description of each recording that the replay so far has found to be truncated."""
        return [*self._headless, *(end for site in self.sites if (end := site.early_end()))]

    def is_restart(self, site: SiteReplay) -> bool:
        """Return whether the run also has an earlier incarnation of a site's node."""
        who = site.start.site
        return any(each.start.site.site == who.site and each.start.site < who for each in self.runs[site.start.system])

    def is_at_the_end(self, step: Replayed) -> bool:
        """Return whether ``step``, the latest replayed input, ends its run: only the ends of processes follow it."""
        if step.at_ms < self._time.now_ms - END_MS_MAX:  # a wrong clock has sorted it behind inputs that came later
            return False
        sites = self.runs[step.site.start.system]
        return all(not site.next or site.next.name == "trace.crashed" for site in sites)

    def _run(self, sites: list[SiteReplay]) -> Iterator[Replayed]:
        """Yield the inputs of one run, in the order of their logical clocks."""
        self._time = RunTime()
        queue = sorted((site.next.clock, index) for index, site in enumerate(sites) if site.next)
        while queue:
            site = sites[index := heapq.heappop(queue)[1]]
            replayed = site.step(with_lines=self._with_lines)
            if replayed.is_as_recorded and replayed.entry.source:
                self._check_sender(replayed.entry.source, replayed)
            yield replayed._replace(at_ms=self._time.after(replayed))
            if site.next:
                heapq.heappush(queue, (site.next.clock, index))

    def _check_sender(self, source: Address, arrival: Replayed) -> None:
        """Check that a replayed datagram appears in the recording of its sender, ``source``.

        If not, this notes that the sender's recording is missing or truncated.
        """
        receiver = arrival.site.start
        if (sender := self._by_name.get((receiver.system, source, 0))) is None:
            self.missing.add(source)
        elif not sender.cut_off and not arrival.error and not sender.has_sent(arrival.entry.keywords["data"]):
            sender.cut_off = f"{sender.path} is cut off: site {receiver.site} received more from it"
