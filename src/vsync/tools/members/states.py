"""The states of all tools of a service, as one state of its group.

As a stream, it is the list of their names, and then the chunks of each, up to an empty one. A chunk that could be taken
for that end follows an escape. The ``optional`` states follow in the same form, where release 0.3.0 no longer reads.
Whole, for a joiner of an older release, it is a map of their bytes.

Spec: StateStream.
Paper: Birman and Joseph 1987, section 3.8.
"""

from __future__ import annotations

import contextlib
from collections.abc import AsyncIterator, Awaitable, Collection, Mapping
from typing import TYPE_CHECKING, Any, Final, Protocol

from vsync.node.client.state import Chunks, Confirm, Transferable, transferable
from vsync.node.values.bodies import UNREADABLE, decoder_of, encoded
from vsync.node.values.events import Refused
from vsync.types import Address

if TYPE_CHECKING:
    from vsync.tools.members.member import Member

END, ESCAPE = b"", b"\\"
_SPECIAL: Final = (END, ESCAPE)


class AttributeState:
    """The ``State`` that is one attribute of a tool, encoded as this type."""

    def __init__(self, owner: object, attribute: str, kind: Any) -> None:
        self._owner, self._attribute, self._decode = owner, attribute, decoder_of(kind)

    def save(self) -> bytes:
        return encoded(getattr(self._owner, self._attribute))

    def load(self, data: bytes) -> None:
        setattr(self._owner, self._attribute, self._decode(data))


class TransientState(Protocol):
    """A ``State`` that is usually empty, and is then left out."""

    def __bool__(self) -> bool: ...

    def clear(self) -> None: ...

    def save(self) -> bytes: ...

    def load(self, data: bytes, /) -> Awaitable[None] | None: ...


class ServiceState(Transferable):
    """Transfers the ``states`` of a service. Loading raises ``Refused`` if the tools do not fit; see ``rollout``."""

    def __init__(self, member: Member) -> None:
        super().__init__(member, member.name)
        self.has_chunks = True
        self._member = member

    async def save_whole(self) -> bytes:
        states = self._states()
        if not self._member.service._has_own_save:  # otherwise every joiner gets its state in this form
            states = {name: state for name, state in states.items() if name not in self._member.optional}
        return encoded({name: await state.save_whole() for name, state in states.items()})

    def chunks_for(self, joiner: Address) -> Chunks:
        prefetch = self._member.prefetch
        rests = {each: prefetch.rest_for(joiner, each) for each in self._member.replicas.values()}
        prefetch.forget(joiner)
        return self.save_chunks(rests)

    async def save_chunks(self, instead: Mapping[Any, Chunks | None] = {}) -> Chunks:
        states = self._states()
        optional = {name: states.pop(name) for name in sorted(self._member.optional) if name in states}
        for part in (states, optional) if optional else (states,):
            yield encoded(list(part))
            for state in part.values():
                async with contextlib.aclosing(instead.get(state) or state.save_chunks()) as chunks:
                    async for chunk in chunks:
                        if chunk in _SPECIAL:
                            yield ESCAPE
                        yield chunk
                yield END

    async def load_whole(self, data: bytes) -> None:
        given = self._decoded(data, dict[str, bytes])
        for name, state in self._states_named(given).items():
            await state.load_whole(given[name])

    async def load_chunks(self, chunks: AsyncIterator[bytes]) -> None:
        async def of_one_state() -> Chunks:
            while (chunk := await anext(chunks)) != END:
                yield await anext(chunks) if chunk == ESCAPE else chunk

        async def load_next(state: Transferable | None) -> None:
            async with contextlib.aclosing(of_one_state()) as own:
                if state:
                    await state.load_chunks(own)
                async for _ in own:  # what the state did not read
                    pass

        names = self._decoded(await anext(chunks, END), list[str])
        states = self._states_named(names)
        for name in names:
            await load_next(states[name])
        for name in decoder_of(list[str])(await anext(chunks, encoded([]))):
            is_known = name in self._member.optional
            await load_next(transferable(self._member.transient[name], name) if is_known else None)

    def confirmation(self) -> Confirm:
        return self._member.doubts.settlement()

    def _decoded(self, data: bytes, kind: Any) -> Any:
        """Decode the beginning of a state. That of a member which has joined with ``Node.join`` can be any bytes."""
        try:
            return decoder_of(kind)(data)
        except UNREADABLE:
            raise Refused(
                f"the state of {self._member.name!r} is not that of a service: all members of its group must be "
                "services, so let none join it with node.join"
            ) from None

    def _states(self) -> dict[str, Transferable]:
        member = self._member
        states = member.service.states | {name: state for name, state in member.transient.items() if state}
        return {name: transferable(state, name) for name, state in states.items() if name not in member.rollout.pending}

    def _states_named(self, given: Collection[str]) -> dict[str, Transferable]:
        member = self._member
        member.rollout.joined([name for name in given if name not in member.transient])
        for state in member.transient.values():
            state.clear()
        states = member.service.states | member.transient
        return {name: transferable(state, name) for name, state in states.items() if name in given}
