"""Unix sockets between a daemon and the processes of its host. Their frames are calls and notices."""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
import struct
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

from vsync.errors import InputError
from vsync.node.host.environment import absolute
from vsync.node.host.log import Log
from vsync.node.net import sockets
from vsync.node.net.network import CONNECTIONS_MAX, Connection, Network, describe_error
from vsync.node.values.bodies import decoder_of
from vsync.node.values.calls import Excluded
from vsync.node.values.frames import BYTES_MAX, framed

MODE: Final = 0o660
"""The permissions of the daemon's socket, which let the daemon's user and group connect."""
PATH_BYTES_MAX: Final = 103
"""The longest path of a socket that all systems accept."""


class UnixConnection(Connection):
    """One end of a connection between a daemon and a process. Incoming frames are decoded as the type ``frames``.

    If ``closing_frame`` is set, it turns the reason for closing the connection into a last frame for the other end.
    """

    advice_on_length = "only a state that was asked for may be longer, and a multicast may have 1 MiB"

    def __init__(self, on_frame: Callable[[Any, Any], None], frames: Any) -> None:
        super().__init__(on_frame)
        self.decode = decoder_of(frames)
        self.closing_frame: Callable[[str], object] | None = None
        self._unsent: list[bytes] = []
        self._queued_bytes = self._sent_bytes = 0

    def allow_states(self, is_allowed: bool = True) -> None:
        """Lift the limit on the length of incoming frames, so that one frame can hold a whole state.

        If ``is_allowed`` is false, the limit is restored instead.
        """
        self.bytes_max = 1 << 33 if is_allowed else BYTES_MAX

    def allow_unsent(self, size: int) -> None:
        """Set how many bytes the send buffer may hold before the connection stops being ``writable``."""
        if self._transport:
            self._transport.set_write_buffer_limits(size)

    def peer_pid(self) -> int:
        """Return the pid of the process at the other end, or 0 if it is unknown. It is known only on Linux."""
        end = self._transport.get_extra_info("socket") if self._transport else None
        if sys.platform != "linux" or end is None:
            return 0
        try:
            return int(struct.unpack("3i", end.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0])
        except OSError:
            return 0

    def is_peer_stopped(self) -> bool:
        """Return whether a signal or a debugger has stopped the peer process. This works on Linux only."""
        if not (pid := self.peer_pid()):
            return False
        try:
            return Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[0] in (b"T", b"t")
        except (OSError, IndexError):
            return False

    def send_soon(self, frame: object) -> None:
        """Queue a frame, to be sent in one write at the end of this event-loop iteration."""
        self.send_framed(framed(frame))

    def send_framed(self, data: bytes) -> None:
        """Queue a frame that is already encoded, to be sent at the end of this event-loop iteration."""
        if not self._unsent:
            asyncio.get_running_loop().call_soon(self.send_now)
        self._unsent.append(data)
        self._queued_bytes += len(data)

    def unwritten(self) -> int:
        """Return how many queued bytes the kernel has not accepted yet."""
        return self._queued_bytes - self.written()

    def send_now(self) -> None:
        """Send the queued frames."""
        data, self._unsent = b"".join(self._unsent), []
        if data and self._transport and not self._transport.is_closing():
            self._sent_bytes += len(data)
            self._transport.write(data)

    def written(self) -> int:
        """Return how many bytes the kernel has accepted."""
        return self._sent_bytes - (self._transport.get_write_buffer_size() if self._transport else 0)

    def pause(self, is_paused: bool) -> None:
        """Pause or resume reading."""
        if self._transport:
            (self._transport.pause_reading if is_paused else self._transport.resume_reading)()

    def close(self, reason: str = "") -> None:
        """Send as much as the kernel accepts at once, and close the connection."""
        if reason and self.closing_frame:
            self._unsent.append(framed(self.closing_frame(reason)))
        self.send_now()
        super().close(reason)


class UnixNetwork(Network):
    """A network of Unix sockets, whose addresses are paths.

    A relative path is resolved against the working directory at the time when this object was created.
    """

    def __init__(self, connections_max: int = CONNECTIONS_MAX) -> None:
        super().__init__(connections_max=connections_max)
        self._folder = absolute("")
        if not hasattr(socket, "AF_UNIX"):
            raise InputError("this system has no Unix sockets, so it cannot use a daemon: leave out the setting socket")

    async def listen(self, address: str, accept: Callable[[], asyncio.BaseProtocol]) -> Callable[[], object]:
        """Listen at a path. A stale socket of a killed daemon is replaced, but no other file."""
        path = Path(self._folder, address)
        with contextlib.ExitStack() as opened:
            listening = opened.enter_context(sockets.new_socket(socket.AF_UNIX))
            try:
                if _is_stale(path):
                    path.unlink()
                listening.bind(_shortened_path(path))
                opened.callback(_remove, path, os.getpid())
                path.chmod(MODE)
                listening.listen(sockets.BACKLOG)
            except OSError as error:
                raise InputError(
                    f"cannot listen at {address}: {describe_error(error)}. "
                    "Use a short, unused path in a writable folder, and check that no daemon is running there"
                ) from None
            full = Excluded(f"the daemon serves {self.connections_max} processes already: raise its processes_max")
            acceptor = sockets.Acceptor([listening], accept, Log(address), self.connections_max, refusal=framed(full))
            opened.callback(acceptor.close)
            return opened.pop_all().close

    async def dial(self, address: str, connection: Connection) -> None:
        with contextlib.ExitStack() as opened:
            end = opened.enter_context(sockets.new_socket(socket.AF_UNIX))
            end.connect(_shortened_path(Path(self._folder, address)))  # it never waits: with a full backlog, it fails
            opened.pop_all()
        await asyncio.get_running_loop().create_unix_connection(lambda: connection, sock=end)


def _shortened_path(path: Path) -> str:
    """Return a form of a socket's path that is short enough for ``bind`` and ``connect``, if possible.

    A path that is too long may fit if it is made relative to the working directory.
    """
    if len(bytes(path)) <= PATH_BYTES_MAX:
        return str(path)
    return min(str(path), os.path.relpath(path), key=len)


def _remove(path: Path, owner: int) -> None:
    if os.getpid() == owner:  # and not a forked child
        path.unlink(missing_ok=True)


def _is_stale(path: Path) -> bool:
    if path.is_socket():
        with socket.socket(socket.AF_UNIX) as probe:
            probe.setblocking(False)
            try:
                probe.connect(_shortened_path(path))
            except ConnectionRefusedError:
                return True
    return False
