"""A network for nodes in a virtual loop: TCP connections and local sockets, with delays that are drawn from a seed.

Each direction of a connection has a kernel buffer. What does not fit waits in the transport's write buffer, which
pauses the protocol's writing as in asyncio. The kernel works while a process is paused: it accepts connections, and
buffers what arrives. Bytes that are sent across a partition wait until it heals, unless a firewall resets the
connection. A host that has lost power is silent; when it is back, it resets the connections that it no longer knows.

Nothing is encrypted. A key is only a name, and a handshake succeeds if each end accepts the other's first key.
"""

from __future__ import annotations

import asyncio
import contextvars
import errno
from collections import deque
from collections.abc import Callable, Sequence
from enum import Enum
from random import Random
from typing import Any, Final, cast

from vsync.node.net.keys import PEER_KEY, Keys
from vsync.node.net.network import DIAL_SECONDS, PROBE_SECONDS, Connection, HandshakeFailed, Network
from vsync.node.values.eras import EPOCH_SECONDS
from vsync.node.values.frames import Frame
from vsync.node.values.settings import Settings
from vsync.testing.virtual_loop import PROCESS, VirtualLoop

RETRY_SECONDS: Final = 0.05
LOCAL_DELAY_SECONDS: Final = 5e-5
BUFFER_BYTES: Final = 1 << 19
"""How many bytes the kernels hold for one direction of a connection."""
SEGMENT_BYTES: Final = 1 << 13
"""Connections that share a limited bandwidth take turns, with up to this many bytes each, of any writes."""
KEEPALIVE_PROBES: Final = 3
EPOCH: Final = EPOCH_SECONDS * 1_000_000
"""The wall clock at the start of a simulation. Eras would take an earlier one for wrong."""


class Signal(Enum):
    """What travels on a connection besides bytes."""

    END = "end"
    RESET = "reset"


class Wires:
    """The simulated network between the hosts, with its present faults.

    Attributes:
        cut: The pairs (A, B) of addresses for which nothing from A reaches B.
        rejected: The pairs for which a firewall refuses new connections, and resets those that are open.
        bandwidth: The bytes per second that each host can send, if that is limited.
        skew: By how many seconds the wall clock of each host is ahead.
        names: The addresses to which each host name with a port resolves.
        keys: The content of each host's key file. The entry with the empty name applies to all other hosts.
    """

    def __init__(self, chance: Random, delay_seconds: tuple[float, float]) -> None:
        self.chance = chance
        self.delay_seconds = delay_seconds
        self.cut: set[tuple[str, str]] = set()
        self.rejected: set[tuple[str, str]] = set()
        self.bandwidth: dict[str, float] = {}
        self.skew: dict[str, float] = {}
        self.names: dict[str, list[str]] = {}
        self.keys: dict[str, Sequence[str]] = {"": ()}
        self.plugs: dict[str, Plug] = {}
        self.busy_until: dict[str, float] = {}  # when each host with a limited bandwidth can send again

    def delay(self) -> float:
        """How long the next bytes take."""
        least, most = self.delay_seconds
        return least + (most - least) * self.chance.random()


class _HostKeys(Keys):
    """The keys that a process has loaded from the key file of its host."""

    def __init__(self, wires: Wires, host: str) -> None:
        self._wires, self._host = wires, host
        super().__init__(())

    def reload(self) -> bool:
        files = self._wires.keys
        before, self.fingerprints = self.fingerprints, list(files.get(self._host, files[""]))
        return before != self.fingerprints

    @property
    def presented(self) -> str:
        """The first key; empty if there is none."""
        return self.fingerprints[0] if self.fingerprints else ""

    def accepts(self, other: _HostKeys) -> bool:
        """Whether the key that the other end presents is one of these, or neither end has a key."""
        return other.presented in (self.fingerprints or [""])


class Plug(Network):
    """The connection of one process to the simulated network. A restarted process gets a new ``Plug``.

    Plugs with the same ``host`` are connected by local sockets.
    """

    def __init__(self, wires: Wires, address: str, host: str = "") -> None:
        super().__init__()
        self.wires = wires
        self.address = address
        self.host = host or address
        self.keys: _HostKeys = _HostKeys(wires, self.host)
        self.accept: Callable[[], Any] | None = None
        self.has_power = self.is_in = True
        self.ends: dict[_End, None] = {}
        self._listener = contextvars.copy_context()
        self._had_a_process = address in wires.plugs
        wires.plugs[address] = self

    def pull(self, *, power: bool) -> None:
        """Disconnect this process from the network, so that nothing more comes from it.

        With ``power``, its host is still running, and closes the process's connections.
        """
        self.accept, self.has_power, self.is_in = None, power, False
        for end in list(self.ends):
            end.abort()

    def reaches(self, address: str) -> bool:
        """Whether something that is sent now comes to the host with this address."""
        there = self.wires.plugs.get(address)
        return (self.address, address) not in self.wires.cut and (there is None or there.has_power)

    def is_connected_to(self, address: str) -> bool:
        """Whether packets pass both ways between this host and that one."""
        return self.reaches(address) and (address, self.address) not in self.wires.cut

    def connection(self, on_frame: Callable[[Connection, Frame], None]) -> Connection:
        """Return a plain connection, which does not put the clock of a recording into its bytes.

        In a simulation that clock travels beside the bytes. Among them, it would take bandwidth, and change the run.
        """
        return Connection(on_frame)

    async def listen(self, address: str, accept: Callable[[], Any]) -> Callable[[], object]:
        self.accept = accept if self.is_in else None
        self._listener = contextvars.copy_context()
        return lambda: setattr(self, "accept", None)

    async def dial(self, address: str, connection: Connection) -> None:
        await self._connect(address, connection, is_probe=False)

    async def probe(self, address: str, connection: Connection) -> None:
        """Like ``dial``, with TCP keepalive: the connection ends when the other host is unreachable for some 3 s."""
        (await self._connect(address, connection, is_probe=True)).keep_alive()

    async def addresses_of(self, address: str) -> list[str]:
        return self.wires.names.get(address, [address])

    def may_be_dialled_late(self, settings: Settings) -> bool:
        """Return whether other nodes may be slow to connect to this process, because its address was used before.

        Any host may have lost power. Only at an address that was never used is there nothing to wait for.
        """
        return self._had_a_process

    def microseconds(self) -> int:
        seconds = asyncio.get_running_loop().time() + self.wires.skew.get(self.host, 0)
        return EPOCH + int(seconds * 1e9)  # finer, for steps take no time here

    def seconds(self) -> int:
        return EPOCH_SECONDS + int(asyncio.get_running_loop().time() + self.wires.skew.get(self.host, 0))

    def name(self) -> str:
        return self.wires.chance.randbytes(16).hex()

    async def _connect(self, address: str, connection: Connection, *, is_probe: bool) -> _End:
        wires, way = self.wires, (self.address, address)
        is_local = address in wires.plugs and wires.plugs[address].host == self.host
        await asyncio.sleep(2 * (LOCAL_DELAY_SECONDS if is_local else wires.delay()))
        seconds = PROBE_SECONDS if is_probe else DIAL_SECONDS
        while not (self.is_in and (way in wires.rejected or self.is_connected_to(address))):
            await asyncio.sleep(min(seconds, 1))  # TCP sends its SYN again
            if (seconds := seconds - 1) <= 0:
                raise TimeoutError
        other = wires.plugs.get(address)
        if other is None or other.accept is None or way in wires.rejected:
            raise ConnectionRefusedError(errno.ECONNREFUSED, "refused")
        if not (is_probe or is_local or (self.keys.accepts(other.keys) and other.keys.accepts(self.keys))):
            raise HandshakeFailed
        here, there = _End(self, contextvars.copy_context(), is_local), _End(other, other._listener.copy(), is_local)
        here.other, there.other = there, here
        here.key, there.key = self.keys.presented, other.keys.presented
        here.open(lambda: connection)
        there.loop.call_soon(there.open, other.accept, context=there.context)
        return here


class _End(asyncio.Transport):
    """One end of a connection. ``context`` is that of the process that has it."""

    other: _End
    key: str  # the one that this end has presented

    def __init__(self, plug: Plug, context: contextvars.Context, is_local: bool) -> None:
        super().__init__()
        self.plug = plug
        self.wires = plug.wires
        self.context = context
        self.loop = cast(VirtualLoop, asyncio.get_running_loop())
        self.protocol: Any = None  # until the process has accepted the connection
        self.is_closed = False
        self._process = context.get(PROCESS)
        self._is_local = is_local
        self._window = BUFFER_BYTES  # what the kernel takes before the other process reads
        self._buffered: deque[memoryview] = deque()  # the write buffer
        self._buffered_bytes = 0
        self._high, self._low = 1 << 16, 1 << 14
        self._queued: deque[bytearray | Signal] = deque()  # what waits for bandwidth
        self._in_flight: deque[tuple[float, bytes | Signal]] = deque()
        self._unread: deque[bytes | Signal] = deque()
        self._is_writing_paused = self._is_reading_paused = self._will_read = self._will_write = False
        plug.ends[self] = None

    def open(self, accept: Callable[[], Any]) -> None:
        """Give the connection to a protocol."""
        if not self.is_closed:
            self.protocol = accept()
            self.protocol.connection_made(self)
            self._read_soon()

    def keep_alive(self, missed: int = 0) -> None:
        """End the connection when the other end has not answered for some seconds, or is gone."""
        if self.is_closed:
            return
        way = self.plug.address, self.other.plug.address
        missed = 0 if self.plug.is_connected_to(way[1]) else missed + 1
        if missed >= KEEPALIVE_PROBES or way in self.wires.rejected or (not missed and self.other.is_closed):
            self._receive(Signal.RESET)
        else:
            self.loop.call_later(1, self.keep_alive, missed, context=self.loop.kernel)

    # -- The transport --------------------------------------------------------------------------

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return self.other.key if name == PEER_KEY else default

    def is_closing(self) -> bool:
        return self.is_closed

    def set_write_buffer_limits(self, high: int | None = None, low: int | None = None) -> None:
        self._high = high if high is not None else 1 << 16 if low is None else 4 * low
        self._low = self._high // 4 if low is None else low

    def get_write_buffer_size(self) -> int:
        return self._buffered_bytes

    def is_reading(self) -> bool:
        return not (self._is_reading_paused or self.is_closed)

    def pause_reading(self) -> None:
        self._is_reading_paused = True

    def resume_reading(self) -> None:
        self._is_reading_paused = False
        self._read_soon()

    def write(self, data: Any) -> None:
        if self.is_closed or not data:
            return
        data = bytes(data)
        if len(data) <= self._window and not self._buffered:
            self._window -= len(data)
            self._send(data)
            return
        self._buffered.append(memoryview(data))
        self._buffered_bytes += len(data)
        self._fill_kernel()
        if self._buffered_bytes > self._high and not self._is_writing_paused:
            self._is_writing_paused = True
            self.protocol.pause_writing()

    def abort(self) -> None:
        if not self.is_closed:
            self.is_closed = True
            del self.plug.ends[self]
            self._buffered.clear()
            self._buffered_bytes = 0
            self._unread.clear()
            if self.plug.has_power:
                self._send(Signal.END)
            if self.protocol:
                self.loop.call_soon(self.protocol.connection_lost, None, context=self.context)

    # -- Sending --------------------------------------------------------------------------------

    def _fill_kernel(self) -> None:
        while self._buffered and self._window:
            data = self._buffered.popleft()
            if len(data) > self._window:
                self._buffered.appendleft(data[self._window :])
                data = data[: self._window]
            self._window -= len(data)
            self._buffered_bytes -= len(data)
            self._send(bytes(data))

    def _writable(self) -> None:
        self._will_write = False
        self._fill_kernel()
        if self._is_writing_paused and self._buffered_bytes <= self._low and not self.is_closed:
            self._is_writing_paused = False
            self.protocol.resume_writing()

    def _send(self, data: bytes | Signal) -> None:
        if self._queued and isinstance(last := self._queued[-1], bytearray) and isinstance(data, bytes):
            last.extend(data)  # as in TCP, or else each small write would wait for a turn of its own
        elif self._queued or (self.plug.address in self.wires.bandwidth and not self._is_local):
            self._queued.append(data if isinstance(data, Signal) else bytearray(data))
            if len(self._queued) == 1:
                self._reserve_bandwidth()
        else:
            self._launch(data)

    def _reserve_bandwidth(self) -> None:
        """Reserve the host's bandwidth for the next segment."""
        wires, address, head = self.wires, self.plug.address, self._queued[0]
        when = max(self.loop.time(), wires.busy_until.get(address, 0))
        size = 0 if isinstance(head, Signal) else min(len(head), SEGMENT_BYTES)
        if size and (rate := wires.bandwidth.get(address)):
            when = wires.busy_until[address] = when + size / rate
        self.loop.call_at(when, self._segment_sent, size, context=self.loop.kernel)

    def _segment_sent(self, size: int) -> None:
        head = self._queued.popleft()
        self._launch(head if isinstance(head, Signal) else bytes(head[:size]))
        if not isinstance(head, Signal) and len(head) > size:
            del head[:size]
            self._queued.appendleft(head)
        if self._queued:
            self._reserve_bandwidth()

    def _launch(self, data: bytes | Signal) -> None:
        when = self.loop.time() + (LOCAL_DELAY_SECONDS if self._is_local else self.wires.delay())
        self._in_flight.append((when, data))
        if len(self._in_flight) == 1:
            self.loop.call_at(when, self._arrive, context=self.loop.kernel)

    def _arrive(self) -> None:
        plug, other, in_flight = self.plug, self.other, self._in_flight
        if self.wires.rejected and (plug.address, other.plug.address) in self.wires.rejected:
            in_flight.clear()
            self._receive(Signal.RESET)
            return
        if (self.wires.cut or not other.plug.has_power) and not plug.reaches(other.plug.address):
            if self.is_closed:
                in_flight.clear()
            else:
                self.loop.call_later(RETRY_SECONDS, self._arrive, context=self.loop.kernel)
            return
        _, data = in_flight.popleft()
        if in_flight:
            self.loop.call_at(in_flight[0][0], self._arrive, context=self.loop.kernel)
        if not plug.has_power and data is not Signal.RESET:
            return
        if not other.is_closed:
            other._receive(data)
        elif not self.is_closed:
            other._send(Signal.RESET)

    # -- Receiving ------------------------------------------------------------------------------

    def _receive(self, data: bytes | Signal) -> None:
        if self.is_closed:
            return
        if data is Signal.RESET and self._is_reading_paused:  # the failed write shows it, without any read
            self._unread.clear()
            self._is_reading_paused = False
        if self._unread or self._is_reading_paused or not self.protocol or self._is_suspended():
            self._unread.append(data)
            self._read_soon()
        else:
            self.context.run(self._deliver, data)

    def _is_suspended(self) -> bool:
        return self._process is not None and self._process.is_suspended

    def _read_soon(self) -> None:
        if self._unread and self.protocol and not (self._will_read or self._is_reading_paused):
            self._will_read = True
            self.loop.call_soon(self._read, context=self.context)

    def _read(self) -> None:
        while self._unread and not (self._is_reading_paused or self._is_suspended()):
            self._deliver(self._unread.popleft())
        self._will_read = False
        self._read_soon()

    def _deliver(self, data: bytes | Signal) -> None:
        if not isinstance(data, bytes):
            self.abort()
            return
        sender = self.other
        sender._window += len(data)
        if self.plug.clock and sender.plug.clock:
            self.plug.clock.tick(sender.plug.clock.number)
        if sender._buffered and not sender._will_write:
            sender._will_write = True
            self.loop.call_soon(sender._writable, context=sender.context)
        self.protocol.data_received(data)
