"""A network for nodes in a virtual loop: connections as those of TCP, with delays that are drawn from a seed.

What is sent across a cut waits until the cut ends. Of a machine that has lost power, nobody hears anything more.

Spec: none.
Paper: none.
"""

from __future__ import annotations

import asyncio
import errno
from collections import deque
from collections.abc import Callable
from random import Random
from typing import Any, Final

from vsync.node.network import DIAL_SECONDS, Connection, Network

RETRY_SECONDS: Final = 0.05


class Wires:
    """What is between the nodes. ``cut`` has the pairs of addresses from the first of which nothing passes."""

    def __init__(self, chance: Random, delay_seconds: tuple[float, float]) -> None:
        self.chance = chance
        self.delay_seconds = delay_seconds
        self.cut: set[tuple[str, str]] = set()
        self.plugs: dict[str, Plug] = {}

    def delay(self) -> float:
        """How long the next bytes take."""
        return self.chance.uniform(*self.delay_seconds)


class Plug(Network):
    """The network as one start of a node has it."""

    def __init__(self, wires: Wires, address: str) -> None:
        super().__init__()
        self.wires = wires
        self.address = address
        self.accept: Callable[[], Any] | None = None
        self.has_power = self.is_in = True
        self.ends: dict[_End, None] = {}
        wires.plugs[address] = self

    def pull(self, *, power: bool) -> None:
        """Let nothing more come from this node. If its machine still has power, that ends its connections."""
        self.accept, self.has_power, self.is_in = None, power, False
        for end in list(self.ends):
            end.abort()

    def reaches(self, address: str) -> bool:
        """Whether something that is sent now comes to the machine with this address."""
        there = self.wires.plugs.get(address)
        return (self.address, address) not in self.wires.cut and (there is None or there.has_power)

    async def listen(self, address: str, accept: Callable[[], Any]) -> Callable[[], object]:
        self.accept = accept if self.is_in else None
        return lambda: setattr(self, "accept", None)

    async def dial(self, address: str, connection: Connection) -> None:
        async with asyncio.timeout(DIAL_SECONDS):
            await asyncio.sleep(2 * self.wires.delay())
            while not (self.is_in and self.reaches(address) and (address, self.address) not in self.wires.cut):
                await asyncio.sleep(1)
        other = self.wires.plugs.get(address)
        if other is None or other.accept is None:
            raise ConnectionRefusedError(errno.ECONNREFUSED, "refused")
        here, there = _End(self, connection), _End(other, other.accept())
        here.other, there.other = there, here
        for end in (here, there):
            end.protocol.connection_made(end)

    def microseconds(self) -> int:
        return int(asyncio.get_running_loop().time() * 1e9)  # finer, for steps take no time here

    def name(self) -> str:
        return self.wires.chance.randbytes(16).hex()


class _End(asyncio.Transport):
    """One end of a connection."""

    other: _End

    def __init__(self, plug: Plug, protocol: Connection) -> None:
        super().__init__()
        self.plug = plug
        self.protocol = protocol
        self.loop = asyncio.get_running_loop()
        self.on_way: deque[tuple[float, bytes | None]] = deque()  # None ends the connection
        plug.ends[self] = None

    def is_closing(self) -> bool:
        return self not in self.plug.ends

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        pass

    def get_write_buffer_size(self) -> int:
        return 0

    def pause_reading(self) -> None:
        pass

    resume_reading = pause_reading

    def write(self, data: Any) -> None:
        self.on_way.append((self.loop.time() + self.plug.wires.delay(), data))
        if len(self.on_way) == 1:
            self.loop.call_at(self.on_way[0][0], self._arrive)

    def abort(self) -> None:
        if not self.is_closing():
            del self.plug.ends[self]
            self.write(None)
            self.loop.call_soon(self.protocol.connection_lost, None)

    def _arrive(self) -> None:
        is_cut = not self.plug.reaches(self.other.plug.address)
        if not self.plug.has_power or (is_cut and self.is_closing()):
            return
        if is_cut:
            self.loop.call_later(RETRY_SECONDS, self._arrive)
            return
        _, data = self.on_way.popleft()
        if self.on_way:
            self.loop.call_at(self.on_way[0][0], self._arrive)
        if not self.other.plug.has_power:
            self.abort()  # the machine is back, and knows of no such connection
        elif data is None:
            self.other.abort()
        elif not self.other.is_closing():
            self.other.protocol.data_received(data)
