"""The configuration tool: a value that members read at no cost, and that changes while no multicast is pending.

Spec: Groups (Configure).
Paper: Birman and Joseph 1987, section 3.3.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Generic, TypeVar

from vsync.node import Refused
from vsync.node.bodies import UNREADABLE, decoder_of
from vsync.tools.envelopes import raw
from vsync.tools.request import Request
from vsync.tools.service import Service
from vsync.tools.states import AttributeState

if TYPE_CHECKING:
    from typing_extensions import TypeForm

T = TypeVar("T")


class Configuration(Generic[T]):
    """A replicated setting of a service, which members read at no cost.

    It changes by GBCAST, so all members have the same value at each request, whichever multicast that came by.

    Args:
        service: The service, which must not have joined yet.
        name: The name of the setting, unique within the service.
        kind: Its type ``T``.
        first: Its initial value.

    Attributes:
        value: The value as of the last event. Outside an entry it may be stale.

    Raises:
        Refused: ``first`` has another type, the name is taken, or the service has joined.
    """

    def __init__(self, service: Service, name: str, kind: TypeForm[T], first: T) -> None:
        self.service = service
        self.value = first
        self._decode = decoder_of(kind)
        self._encoded(first)
        self._send = service._member.add_member_entry(f"configure {name}", self._changed, "gbcast")
        service.states[f"configuration {name}"] = AttributeState(self, "value", kind)

    async def set(self, value: T) -> None:
        """Change the value at all members, and wait until this member has it.

        Args:
            value: The new value.

        Raises:
            Refused: The value has another type, or the service is not a member.
            Excluded: This member has failed; the outcome is unknown.
        """
        self._send(self._encoded(value))
        await self.service.caught_up()

    def _encoded(self, value: T) -> bytes:
        try:
            self._decode(data := bytes(raw(value)))
        except UNREADABLE as error:
            raise Refused(f"the value has another type than the configuration: {error}") from None
        return data

    def _changed(self, request: Request[bytes]) -> None:
        self.value = self._decode(request.body)
