"""A network with delay and loss: `python delay_line.py HOSTS DELAY_SECONDS LOSS_PERCENT`, in a namespace of its own.

It creates the TUN devices `port1`, `port2`, ..., prints a line, and passes each IPv4 packet to the device that the last
byte of its destination names. For each line of input, it prints the bytes that each host has sent to each other one.
It needs no `netem`, which some kernels lack.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import struct
import sys
from collections import Counter
from random import Random
from typing import Final

TUNSETIFF: Final = 0x400454CA
PLAIN_IP: Final = 0x0001 | 0x1000  # IFF_TUN | IFF_NO_PI


def _device(name: str) -> int:
    import fcntl

    device = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), PLAIN_IP))
    return device


async def _relay(hosts: int, delay_seconds: float, loss_percent: float) -> None:
    loop, chance, sent = asyncio.get_running_loop(), Random(0), Counter[str]()
    devices = {number: _device(f"port{number}") for number in range(1, hosts + 1)}

    def take(source: int) -> None:
        packet = os.read(devices[source], 1 << 16)
        if packet[0] >> 4 == 4 and (target := packet[19]) in devices:
            sent[f"{source}>{target}"] += len(packet)
            if chance.uniform(0, 100) >= loss_percent:
                loop.call_later(delay_seconds, give, target, packet)

    def give(target: int, packet: bytes) -> None:
        with contextlib.suppress(OSError):  # the host is gone
            os.write(devices[target], packet)

    for number, device in devices.items():
        loop.add_reader(device, take, number)
    print("ready", flush=True)
    while await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(sent), flush=True)


if __name__ == "__main__":
    asyncio.run(_relay(int(sys.argv[1]), float(sys.argv[2]), float(sys.argv[3])))
