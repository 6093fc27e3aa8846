"""Records the inputs of a site, for ``vsync replay``. A site does no I/O, so they determine all that it does.

The driver of a recorded site does not hold the site itself, but a ``_Proxy`` in front of it, so no caller can forget to
record. The same goes for the links and the leases. Behind the proxies nothing is changed: what the links pass to the
site follows from their own inputs, and is not recorded.

With the setting ``record``, each input is written to a file, and a replay derives the events and the protocol steps.
With the older setting ``steps``, the same code derives them at once, and they are written to the trace. A trace without
steps needs no inputs, and so no proxies: the driver reports its events.

The driver has both files written before it sends a datagram, so those of a killed node lack nothing that others know.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from inspect import ismethod
from pathlib import Path
from typing import Any, cast

from msgspec.structs import replace

from vsync.actions import ActionTaken
from vsync.effects import SiteEffect, ToProcess
from vsync.errors import LocalProtocolError
from vsync.node.host.log import Log
from vsync.node.net.network import Clock
from vsync.node.site.recorder import TraceFile, folder_of
from vsync.node.site.recording_format import (
    FIRST_LINE,
    LEASE_INPUTS,
    LINK_INPUTS,
    OUTGOING,
    RAISED,
    SITE_INPUTS,
    SUFFIX,
    Entry,
    Start,
    checksum_of,
    end_entry,
    framed,
)
from vsync.node.storage.append_file import AppendFile, Rotation
from vsync.node.values.settings import Settings
from vsync.protocols.lease import LeaseMachine
from vsync.site import Site
from vsync.site.linked_site import LinkedSite
from vsync.traces.calls import steps_of_call
from vsync.types import Address
from vsync.version import WIRE_VERSION


class _RecordingFile(AppendFile):
    def __init__(self, path: Path, start: Start, log: Log) -> None:
        super().__init__(path, "recording", log, Rotation(), private=True)
        self._start = start
        self.unwritten += FIRST_LINE, framed(replace(start, marks_end=True, wire_version=WIRE_VERSION))

    def last_entry(self, *, is_continued: bool) -> bytes:
        return framed(end_entry(self._start))


class _Proxy:
    """Wraps a state machine so that its inputs can be recorded.

    The functions in ``inputs`` replace the machine's methods of the same names. All other attributes are forwarded.
    """

    def __init__(self, machine: object, inputs: dict[str, Callable[..., Any]]) -> None:
        self._machine = machine
        vars(self).update(inputs)

    def __getattr__(self, name: str) -> Any:
        value = getattr(self._machine, name)
        if ismethod(value):  # the driver makes several queries in each step, and this lookup is slow
            vars(self)[name] = value
        return value


class SiteRecorder:
    """Writes one site's trace (its events), its recording (its inputs), or both.

    A ``clock`` is required if the setting ``record`` or ``steps`` is on.
    """

    def __init__(self, settings: Settings, start: Start, log: Log, clock: Clock | None) -> None:
        has_trace = settings.steps or (settings.trace and not start.is_witness)
        self._trace = TraceFile(settings, start.system, start.site, log) if has_trace else None
        self._recording = None
        self._clock = clock if settings.steps or settings.record else None
        self._entries = 0
        self._unsent: dict[int, tuple[int, object]] = {}  # by their id: effects on their way to the links
        self.with_actions = settings.steps
        if self._trace and settings.steps:
            self._trace.clock = start.clock
            self._trace.bootstrapped(start.first_view)
        if settings.record:
            path = folder_of(settings) / f"{'witness' if start.is_witness else 'site'}-{start.site}{SUFFIX}"
            self._recording = _RecordingFile(path, start, log)

    def recorded_site(self, site: Site) -> Site:
        """Return a proxy for ``site`` that records each input, or ``site`` itself if inputs need not be recorded."""
        if self._trace:
            self._trace.names_from = site
        if not self._clock:
            return site
        return cast(Site, _Proxy(site, self._inputs("site", site, SITE_INPUTS)))

    def recorded_links(self, linked: LinkedSite) -> LinkedSite:
        """Return a proxy for the site's links that records each input, or ``linked`` if inputs need not be recorded."""
        if not self._clock:
            return linked
        self._links = linked.links
        inputs = self._inputs("links", linked, LINK_INPUTS)
        inputs["outgoing"] = partial(self._outgoing, linked)
        return cast(LinkedSite, _Proxy(linked, inputs))

    def recorded_leases(self, machine: LeaseMachine) -> LeaseMachine:
        """Return a proxy for the lease machine that records each input.

        If inputs need not be recorded, the result is ``machine`` itself.
        """
        if not self._clock:
            return machine
        return cast(LeaseMachine, _Proxy(machine, self._inputs("lease", machine, LEASE_INPUTS)))

    def record(self, process: Address, effect: ToProcess) -> None:
        """Write an event of a process to the trace.

        With the setting ``steps`` this does nothing, because the events are then derived from the site's inputs.
        """
        if self._trace and not self._trace.is_derived:
            self._trace.record(process, effect)

    def crashed(self, process: Address, leaving: list[Address]) -> None:
        """Record that a process has ended. ``leaving`` has the groups that it had asked to leave."""
        self._note("crashed", process, leaving)

    def marked(self, site: Address, label: str, sites: list[Address]) -> None:
        """Record that ``site`` has made a decision about ``sites``, such as evicting them.

        ``label`` names the decision.
        """
        self._note("marked", site, label, sites)

    def record_step(self, step: ActionTaken) -> None:
        """Record a step that the node has taken on behalf of an ended site, from that site's stored votes."""
        self._note("record_step", step)

    def trace_step(self, step: ActionTaken) -> None:
        """Write a step to the trace, but not to the recording, because the step is no input of the site."""
        if self._trace:
            self._trace.record_step(step)

    def write(self) -> None:
        """Flush the buffered entries of the trace and the recording to the operating system."""
        if self._trace:
            self._trace.write()
        if self._recording:
            self._recording.write()

    def close(self) -> None:
        """Write the rest, and close the files."""
        for file in filter(None, (self._trace, self._recording)):
            file.close()

    def _inputs(self, prefix: str, machine: object, names: Iterable[str]) -> dict[str, Callable[..., Any]]:
        """Return, for each of these methods, a function that calls it and records the call."""
        return {name: partial(self._call, f"{prefix}.{name}", getattr(machine, name)) for name in names}

    def _note(self, name: str, *arguments: object) -> None:
        """Call the method ``name`` of the trace, and add the call to the recording, so that a replay repeats it.

        This is for facts that the node knows, but that do not follow from the site's inputs.
        """
        self._add(f"trace.{name}", arguments, {}, None)
        if self._trace:
            getattr(self._trace, name)(*arguments)

    def _outgoing(self, linked: LinkedSite, effects: Iterable[SiteEffect], now_ms: int) -> Any:
        if not effects:
            return linked.outgoing(effects, now_ms)
        # If `effects` is not the very list that the site returned, no entry is found, and a replay diverges.
        number, _ = self._unsent.pop(id(effects), (0, None))
        return self._call(OUTGOING, lambda *_: linked.outgoing(effects, now_ms), number, now_ms)

    def _call(self, name: str, method: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
        try:
            effects = method(*arguments, **keywords)
        except Exception as error:
            if not (isinstance(error, LocalProtocolError) and name.startswith("site.")):  # a refusal changes nothing
                self._add(name, arguments, keywords, error)
            raise
        self._add(name, arguments, keywords, effects)
        if effects and name.startswith("site.") and name != "site.summon":  # witnesses have no links
            self._unsent[id(effects)] = self._entries, effects
        if self.with_actions and self._trace and name != OUTGOING:
            self._trace.derive(steps_of_call(name.removeprefix("site."), *arguments, **keywords))
            self._trace.derive(effects or ())
        return effects

    def _add(self, name: str, arguments: tuple[Any, ...], keywords: dict[str, Any], outcome: Any) -> None:
        if not self._clock:
            return
        clock = self._clock.tick()
        self._entries += 1
        if self.with_actions and self._trace:
            self._trace.clock = clock
        if self._recording:
            checksum = 0 if not outcome else RAISED if isinstance(outcome, Exception) else checksum_of(outcome)
            source = self._links.heard if name == "links.datagram_received" else None
            self._recording.unwritten.append(framed(Entry(clock, name, arguments, keywords, checksum, source)))
