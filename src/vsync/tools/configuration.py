"""The configuration tool: a value that members read at no cost, and that changes while no multicast is pending.

Spec: Groups (Configure).
Paper: Birman and Joseph 1987, section 3.3.
"""

from __future__ import annotations

from typing import Generic, TypeVar

from vsync.node import Refused
from vsync.node.bodies import UNREADABLE, decoder_of
from vsync.tools.envelopes import raw
from vsync.tools.request import Request
from vsync.tools.service import Kept, Service

T = TypeVar("T")


class Configuration(Generic[T]):
    """The ``value`` of this name and type. All members have the same one at each request."""

    def __init__(self, service: Service, name: str, kind: type[T], first: T) -> None:
        self.service = service
        self.value = first
        self._decode = decoder_of(kind)
        self._encoded(first)
        self._send = service.among_members(f"configure {name}", self._changed, "gbcast")
        service.states[f"configuration {name}"] = Kept(self, "value", kind)

    async def set(self, value: T) -> None:
        """Change the value, and wait until this member has it.  Errors: ``Refused`` for another type."""
        self._send(self._encoded(value))
        await self.service.caught_up()

    def _encoded(self, value: T) -> bytes:
        try:
            self._decode(data := bytes(raw(value)))
        except UNREADABLE as error:
            raise Refused(f"expected a value of the configuration's type: {error}") from None
        return data

    def _changed(self, request: Request[bytes]) -> None:
        self.value = self._decode(request.body)
