"""Old names of the site, the multicast protocols and groups."""

from __future__ import annotations

from vsync.compat.values import ATTRS_FIELDS, renamed_argument

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable
    from typing import Any

    from vsync.effects import SiteEffect
    from vsync.site import Site
    from vsync.symbol_table import SymbolTable
    from vsync.types import Address


def multicast_many(
    self: Site, process: Address, to: Iterable[Address], payloads: Iterable[str | SymbolTable], kind: Any = "cbcast"
) -> list[SiteEffect]:
    """Multicast these messages in their order, or none of them: ``multicast`` with ``more`` does the same."""
    from vsync.errors import LocalProtocolError
    from vsync.protocols.groups.request_queue import FRAME_BYTES
    from vsync.requests import Multicasting, checked
    from vsync.site.batching import BATCH_BYTES_MAX
    from vsync.symbol_table import SymbolTable, as_message
    from vsync.wire.sizes import check_size

    if isinstance(payloads, (str, SymbolTable)):
        raise LocalProtocolError("payloads is a single message: put it into a list")
    if kind == "gbcast":
        raise LocalProtocolError("GBCASTs cannot be batched: multicast each alone")
    to = tuple(to)
    batch = [Multicasting(process=process, to=to, kind=kind, payload=as_message(each), cached=()) for each in payloads]
    for request in batch:
        check_size(checked(request), self.call_bytes_max)
    size = sum(FRAME_BYTES + request.payload.weight for request in batch)
    if size > (limit := min(self.call_bytes_max, BATCH_BYTES_MAX)):
        raise LocalProtocolError(f"the messages have {size} bytes together, more than {limit}: make several calls")
    if not batch:
        return []
    self.groups.request(batch[0])
    for request in batch[1:]:
        self.groups.requests.append(request)
    return self._layers.run(())


def with_old_arguments(self: Any, *arguments: Any, **named: Any) -> Any:
    """``GroupsMachine.multicast_batch``, which also takes one message as ``(p, n, to, kind, payload)``."""
    from vsync.types import MessageId

    if len(arguments) < 5 and "payload" not in named:
        return self.multicast_batch(*arguments, **named)
    old = dict(zip(("p", "n", "to", "kind", "payload"), arguments, strict=False)) | named
    self.running[old["p"]] = old["n"]
    return self.multicast_batch((MessageId(old["p"], old["n"]),), old["to"], old["kind"], (old["payload"],))


def with_old_bugs(init: Any, self: Any, *arguments: Any, **named: Any) -> None:
    """Make a ``GroupsMachine``, and apply its ``wire_version`` as a ``Site`` would."""
    init(self, *arguments, **named)
    if "wire_version" in named:
        from vsync.site.old_releases import restore_bugs

        restore_bugs(self, named["wire_version"])


NAMES: dict[str, dict[str, object]] = {
    "requests": {"Multicasting.__attrs_attrs__": ATTRS_FIELDS},
    "protocols.cbcast_lists": {"CbcastListsMachine.settle": "take_due_actions"},
    "protocols.gbcast": {"GbcastMachine.go_on": "allow_close"},
    "protocols.groups.changes": {"notice": "report_change"},
    "protocols.groups.departed": {"RecentlyDeparted": "site.old_releases:RecentlyDeparted"},
    "protocols.groups.directory": {"bereft": "without_failed_sites", "in_vain": "name_already_taken"},
    "protocols.groups.machine": {
        "GroupsMachine.before": "previous_groups",
        "GroupsMachine.found": "bootstrap",
        "GroupsMachine.multicast": with_old_arguments,
    },
    "site.linked_site": {
        "LinkedSite.under_way": "has_in_flight",
        "LinkedSite.had": property(lambda self: self.sizes.had),
        "LinkedSite.parts": property(lambda self: self.sizes.parts),
        "LinkedSite.said": "last_data",
        "NOTED_MAX": "site.packet_sizes:NOTED_MAX",
        "PROBE": "site.link_heartbeats:PROBE",
    },
    "site.site": {
        "Site.calls": property(lambda self: self._layers.flush_calls.made),
        "Site.found": "bootstrap",
        "Site.multicast_many": multicast_many,
    },
}

SIGNATURES = {
    "protocols.groups.machine": {"GroupsMachine.__init__": with_old_bugs},
    "site.site": {
        "Site.__init__": renamed_argument("founding", "initial_view"),
        "Site.count_on": renamed_argument("written_off", "evicted"),
    },
}
