"""Old names and signatures of values, the wire format, site views, links and state transfer."""

from __future__ import annotations

import sys
from collections import deque
from functools import cache

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

    Method = Callable[..., Any]


# -- Classes that were released as attrs classes --------------------------------------------------


class _StructFields:
    """The value of ``__attrs_attrs__`` for a msgspec struct, computed when attrs first asks for it.

    It is all that ``attrs.evolve``, ``has``, ``fields`` and ``asdict`` need. Instances cost nothing extra, and msgspec
    ignores it, because it recognizes structs before it looks for attrs classes.
    """

    def __get__(self, instance: object, owner: type) -> Any:
        return _attrs_fields(owner)


ATTRS_FIELDS = _StructFields()
"""Makes a struct and its subclasses work with attrs. Put it in ``NAMES`` under ``"Class.__attrs_attrs__"``."""


class _FieldsForAttrsOnly:
    """The same for a class that msgspec encodes through a hook, which it would skip for any attrs class."""

    def __get__(self, instance: object, owner: type) -> Any:
        if sys._getframe(1).f_globals.get("__package__") != "attr":
            raise AttributeError("__attrs_attrs__")
        return _attrs_fields(owner)


_DERIVED_FIELDS = {"SymbolTable": ("depth",)}


@cache
def _attrs_fields(cls: type) -> Any:
    """The attrs fields that correspond to the parameters of a class."""
    import inspect

    import attrs

    fields = {
        name: attrs.field(
            default=attrs.NOTHING if parameter.default is parameter.empty else parameter.default,
            kw_only=parameter.kind is parameter.KEYWORD_ONLY,
            type=parameter.annotation,
        )
        for name, parameter in inspect.signature(cls).parameters.items()
    }
    fields |= {name: attrs.field(init=False) for name in _DERIVED_FIELDS.get(cls.__name__, ())}
    return attrs.fields(attrs.make_class(cls.__name__, fields, frozen=True))


# -- Removed members of MemberMachine -------------------------------------------------------------


def _buffered(member: Any) -> deque[Any]:
    """The events that wait for the member's state. A view of its group is given as its number."""
    from vsync.effects import ForProcess, TakeState
    from vsync.protocols.state_transfer.inbox import ViewOf

    return deque(
        each.view if isinstance(each, ViewOf) else each
        for each in member._buffered()
        if isinstance(each, ForProcess | TakeState) or (isinstance(each, ViewOf) and each.group == member.group)
    )


def _keep(member: Any, effect: Any) -> None:
    """Buffer an event until the member has its state."""
    assert member.waits
    member.inbox.put(effect)


def _let_go(member: Any) -> list[Any]:
    """The buffered events, without the views."""
    return [each for each in _buffered(member) if not isinstance(each, int)]


def _large(member: Any, s: Any) -> Any:
    """Whether the member would send this snapshot through a bulk channel."""
    return s.bytes_in_all >= member.limits.bulk_bytes_min


NAMES: dict[str, dict[str, object]] = {
    "types": {
        "Travels": "WireStruct",
        "FormerAttrsClass.__attrs_attrs__": _FieldsForAttrsOnly(),
        "WireStruct.__attrs_attrs__": ATTRS_FIELDS,
        "MessageId.__attrs_attrs__": ATTRS_FIELDS,
    },
    "messages": {"Gathered": "MessageBatch", "Propounded": "ViewProposal"},
    "effects": {
        "Effect.__attrs_attrs__": ATTRS_FIELDS,
        "DeliverTogether": "compat.batch_effects:DeliverTogether",
        "RecordTogether": "compat.batch_effects:RecordTogether",
    },
    "wire.link_format": {"Fragment.__attrs_attrs__": ATTRS_FIELDS, "LinkPacket.__attrs_attrs__": ATTRS_FIELDS},
    "modelcheck.proofs.induction": {"judge": "check_proof"},
    "protocols.failure_detector": {
        "FailureDetectorMachine.deaf": "unresponsive",
        "FailureDetectorMachine.time_out": "timeout_for",
    },
    "protocols.link.round_trip": {"RoundTrip.come_back": "undo_back_off"},
    "protocols.site_views.machine": {
        "SiteViewsMachine.asks_in_vain": "cannot_join",
        "SiteViewsMachine.judge": "update_suspicions",
        "SiteViewsMachine.written_off": "evicted",
    },
    "protocols.site_views.witness": {"WRITTEN_OFF": "EVICTED"},
    "protocols.state_transfer.member": {
        "Request": "protocols.state_transfer.donor:Request",
        "MemberMachine.buffered": property(_buffered),
        "MemberMachine.keep": _keep,
        "MemberMachine.large": _large,
        "MemberMachine.let_go": _let_go,
        "MemberMachine.oldest": property(lambda member: member.view.members[0]),
    },
}


# -- Old signatures -------------------------------------------------------------------------------


def renamed_argument(old: str, new: str) -> Method:
    """Return the adapter for a method whose argument ``old`` is now called ``new``."""

    def adapter(method: Method, /, *arguments: Any, **keywords: Any) -> Any:
        return method(*arguments, **{new if name == old else name: value for name, value in keywords.items()})

    return adapter


def _site_as_keyword(method: Method, machine: Any, *sites: Any, t: Any = None) -> Any:
    return method(machine, *sites, *(() if t is None else (t,)))


def _record(method: Method, record: Any, *, heard_ms: int, **fields: Any) -> Any:
    return method(record, **{"heard_ms": heard_ms, "since_ms": heard_ms, "back_ms": heard_ms, **fields})


def _takes(method: Method, member: Any, number: int, transfer: int | None = None) -> Any:
    return method(member, number, member.transfer if transfer is None else transfer)


def _receive_ask(method: Method, member: Any, q: Any, k: int, next: int, transfer: int = 0) -> Any:
    return method(member, q, k, next, transfer)


def _next_action(method: Method, member: Any, *arguments: Any, **keywords: Any) -> Any:
    """A caller that does not pass the sites expects a joiner to ask only current members, and numbers no transfers."""
    if arguments or keywords:
        return method(member, *arguments, **keywords)
    member.sources = tuple(elder for elder in member.sources if member.stays(elder))
    if member.donor not in member.sources:
        member.donor = None
    return method(member, None)


def _hear_end(method: Method, member: Any, view: Any = None, *, k: int | None = None) -> Any:
    """Given only the number of the view, the member keeps nothing, not even for joiners."""
    from vsync.types import View

    if isinstance(view, View):
        return method(member, view)
    if member.waits:
        member.inbox.begin(member.group, lambda view: [])
    member.complete = False
    return method(member, View(id=view if k is None else k, members=()))


SIGNATURES: dict[str, dict[str, Any]] = {
    "protocols.site_views.machine": {
        "SiteViewsMachine.__init__": renamed_argument("founding", "initial_view"),
        "SiteViewsMachine.count_on": renamed_argument("written_off", "evicted"),
        "SiteViewsMachine.suspect": _site_as_keyword,
        "SiteViewsMachine.trust": _site_as_keyword,
    },
    "protocols.failure_detector": {"Record.__init__": _record},
    "protocols.state_transfer.member": {
        "MemberMachine.hear_end": _hear_end,
        "MemberMachine.next_action": _next_action,
        "MemberMachine.receive_ask": _receive_ask,
        "MemberMachine.takes": _takes,
    },
}
