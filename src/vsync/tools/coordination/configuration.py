"""The configuration tool: a value that members read at no cost, and that changes while no multicast is pending.

A joiner gets the bare value. For the log, a replica stands in for it, so that changes are written, replayed and backed
up as those of an item are.

Spec: Groups (Configure); Recovery (Acknowledge), if the service has a log.
Paper: Birman and Joseph 1987, section 3.3.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Generic, TypeVar

from vsync.node import Refused
from vsync.node.values.bodies import UNREADABLE, decoder_of
from vsync.tools.data.replicated import caught_up_everywhere
from vsync.tools.members.cohorts import coordinated
from vsync.tools.members.replica import Replica
from vsync.tools.members.service import Service
from vsync.tools.members.states import AttributeState
from vsync.tools.rpc.client import Client
from vsync.tools.rpc.envelopes import OWN, raw
from vsync.tools.rpc.request import Request

if TYPE_CHECKING:
    from typing_extensions import TypeForm

T = TypeVar("T")


class Configuration(Generic[T]):
    """A replicated setting of a service, which members read at no cost.

    It changes by GBCAST, so all members have the same value at each request, whichever multicast that came by.
    ``Recovery`` makes it durable.

    Args:
        service: A ``Service`` that has not joined yet, to keep the value; or a ``Client`` of such a service.
        name: The name of the setting, unique within the service.
        kind: Its type ``T``.
        first: Its initial value, unless the running service or its log has one.

    Attributes:
        value: The value as of the last event. Outside an entry it may be stale. At a client, use ``get``.

    Raises:
        Refused: ``first`` has another type, the name is taken, or the service has joined.
    """

    def __init__(self, service: Client, name: str, kind: TypeForm[T], first: T) -> None:
        self.service = service
        self.value = first
        self._decode = decoder_of(kind)
        self._encoded(first)
        self._own, self._set, self._get = f"configure {name}", f"set configuration {name}", f"get configuration {name}"
        if isinstance(service, Service):
            self._send = service._member.add_member_entry(self._own, self._changed, "gbcast")
            service.entry(self._changed, name=self._set, requires="gbcast", updates=True)
            coordinated(service, name=self._get)(self._asked)
            service.states[state := f"configuration {name}"] = stored = AttributeState(self, "value", kind)
            self._member = service._member
            self._member.logged[state] = self._replica = Replica(self._member, OWN + state, lambda: _Logged(stored))
            self._member.rollout.guard(state, OWN + self._own, self._set, self._get)

    async def get(self) -> T:
        """Read the value under a lease; a client asks one member. The read is sequentially consistent.

        Returns:
            The value.

        Raises:
            CallFailed: The service of a client has no members.
            Excluded: This process has failed.
        """
        if isinstance(self.service, Service):
            await self.service.caught_up()
        else:
            self.value = self._decode(await self.service._call_unfiltered(self._get, None, bytes))
        return self.value

    async def set(self, value: T) -> None:
        """Change the value at all members, and wait until this member has it; a client waits for all.

        With ``Recovery``, it returns when all members have logged the change.

        Args:
            value: The new value.

        Raises:
            Refused: The value has another type, or the service is not a member.
            CallFailed: The service of a client has no members, or refuses it.
            Excluded: This process has failed; the outcome is unknown.
        """
        if isinstance(self.service, Service):
            await self.service._member.rollout.usable(OWN + self._own)
            self._send(self._encoded(value))
            await self.service.caught_up()
            if self._member.is_logged:
                await caught_up_everywhere(self._member.caller, self._member.watch)
        else:
            caller, watch, _ = await self.service._resolve(self._set)
            if (await self.service.ask(self._set, self._encoded(value))).failed:  # such a member's log may lack it
                await caught_up_everywhere(caller, watch)
            self.value = value

    async def _asked(self, request: Request[None]) -> bytes:
        return bytes(raw(await self.get()))

    def _encoded(self, value: T) -> bytes:
        try:
            self._decode(data := bytes(raw(value)))
        except UNREADABLE as error:
            raise Refused(f"the value has another type than the configuration: {error}") from None
        return data

    def _changed(self, request: Request[bytes]) -> None:
        self._replica.apply(request.body, request)
        if request.wants_replies and self._member.is_logged:
            self._member.reply_when_logged(request)


class _Logged:
    """The value of a configuration as the data of a replica. A change, like the checkpoint, is the encoded value."""

    def __init__(self, state: AttributeState) -> None:
        self._state = state

    def update(self, value: bytes) -> None:
        self._state.load(value)

    def checkpoint(self) -> list[bytes]:
        return [self._state.save()]

    def restore(self, chunks: list[bytes]) -> None:
        self._state.load(b"".join(chunks))
