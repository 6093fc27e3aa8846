"""Tells systemd how the service is doing, if it runs as a unit with ``Type=notify``. See sd_notify(3)."""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
from collections.abc import Callable
from typing import Final

POLL_SECONDS: Final = 0.2


async def keep_reporting(waits_for: Callable[[], str]) -> None:
    """Keep reporting to systemd what the node is waiting for, and report readiness once it waits for nothing.

    A report that cannot be sent is tried again. That happens when many units start at once and fill systemd's socket.
    """
    reported = None
    while os.environ.get("NOTIFY_SOCKET"):
        if (cause := waits_for()) != reported:
            with contextlib.suppress(OSError):
                _notify(f"STATUS=waiting for {cause}" if cause else "READY=1\nSTATUS=ready")
                reported = cause
        await asyncio.sleep(POLL_SECONDS)


def _notify(text: str) -> None:
    address = os.environ["NOTIFY_SOCKET"]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as end:
        end.setblocking(False)
        end.sendto(text.encode(), "\0" + address[1:] if address.startswith("@") else address)
