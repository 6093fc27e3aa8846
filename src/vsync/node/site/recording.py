"""Records the inputs of a site, for ``vsync replay``. A site does no I/O, so they determine all that it does.

The recording wraps the site's input methods, so no caller can forget to record. The driver writes it before it sends a
datagram: the recording of a killed node lacks nothing that other nodes know of.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from vsync.errors import LocalProtocolError
from vsync.node.host.log import Log
from vsync.node.site.recording_format import (
    FIRST_LINE,
    LINK_INPUTS,
    OUTGOING,
    RAISED,
    SITE_INPUTS,
    SUFFIX,
    Entry,
    Start,
    checksum_of,
    framed,
)
from vsync.node.storage.append_file import AppendFile, Rotation
from vsync.site.linked_site import LinkedSite


class Recording(AppendFile):
    """The recording of one site, in a new file of ``folder`` that only its owner can read."""

    def __init__(self, folder: Path, start: Start, log: Log, microseconds: Callable[[], int]) -> None:
        super().__init__(folder / f"site-{start.site}{SUFFIX}", "recording", log, Rotation(), private=True)
        with contextlib.suppress(OSError):  # the first write reports it
            folder.mkdir(parents=True, exist_ok=True)
        self.unwritten.append(FIRST_LINE + framed(start))
        self._microseconds = microseconds
        self._entries = 0
        self._is_inside = False  # calls that an input makes in turn are no inputs
        self._unsent: dict[int, tuple[int, object]] = {}  # by their id: effects on their way to the links

    def attach(self, linked: LinkedSite) -> None:
        """Record all further inputs of this site and its links."""
        self._links = linked.links
        for prefix, target, names in ("site", linked.site, SITE_INPUTS), ("links", linked, (*LINK_INPUTS, "outgoing")):
            for name in names:
                setattr(target, name, partial(self._call, f"{prefix}.{name}", getattr(target, name)))

    def note(self, name: str, *arguments: object) -> None:
        """Record a call of ``SiteTrace`` for an event that the node knows of, and its site does not."""
        self._add(f"trace.{name}", arguments, {}, 0)

    def _call(self, name: str, method: Callable[..., Any], /, *arguments: Any, **keywords: Any) -> Any:
        if self._is_inside or (name == OUTGOING and id(arguments[0]) not in self._unsent):
            return method(*arguments, **keywords)
        recorded = (self._unsent.pop(id(arguments[0]))[0], *arguments[1:]) if name == OUTGOING else arguments
        self._is_inside = True
        try:
            effects = method(*arguments, **keywords)
        except Exception as error:
            if not (isinstance(error, LocalProtocolError) and name.startswith("site.")):  # a refusal changes nothing
                self._add(name, recorded, keywords, RAISED)
            raise
        finally:
            self._is_inside = False
        self._add(name, recorded, keywords, checksum_of(effects) if effects else 0)
        if effects and name.startswith("site.") and name != "site.summon":  # witnesses have no links
            self._unsent[id(effects)] = self._entries, effects
        return effects

    def _add(self, name: str, arguments: tuple[Any, ...], keywords: dict[str, Any], checksum: int) -> None:
        source = self._links.heard if name == "links.datagram_received" else None
        self.unwritten.append(framed(Entry(self._microseconds(), name, arguments, keywords, checksum, source)))
        self._entries += 1
