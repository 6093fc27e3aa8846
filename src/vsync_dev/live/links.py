"""Slow links: three real nodes under load, in network namespaces with a limited rate, with delay and with loss."""

from __future__ import annotations

import asyncio
import contextlib
import json
import subprocess
from typing import Final

from attrs import frozen

from vsync.errors import EngineError
from vsync.testing.local import PYTHON, LocalCluster
from vsync_dev.live import delay_line, links_member
from vsync_dev.live.hosts import SWITCH, Hosts, ip_of

DRAIN_SECONDS: Final = 240
"""How long the nodes may take to start, and to deliver what is in flight when the load ends."""
OVERHEAD_MAX: Final = 1.2


@frozen(kw_only=True)
class Network:
    """The rate at which each host can send, or 0 for any; the round trip; the loss in each direction."""

    mbits: float = 0
    round_trip_ms: float = 0
    loss_percent: float = 0


@frozen(kw_only=True)
class Link:
    """The bytes of message bodies, and of whole IP packets, that one node has sent to another."""

    source: int
    target: int
    payload_bytes: int
    sent_bytes: int


@frozen(kw_only=True)
class Report:
    """The links, and what has gone wrong."""

    links: list[Link]
    wrong: list[str]


def load_links(network: Network, seconds: float, settings: dict[str, str]) -> Report:
    """Run nodes with these settings under load for so long. Raises EngineError if the network cannot be made."""
    with _SlowHosts(network) as hosts:
        payloads = asyncio.run(_payloads(hosts, seconds, settings))
        sent = hosts.sent()
    if isinstance(payloads, str):
        return Report(links=[], wrong=[payloads])
    links = [
        Link(source=source, target=target, payload_bytes=payloads[source], sent_bytes=sent[f"{source}>{target}"])
        for source in hosts.numbers
        for target in hosts.numbers
        if source != target
    ]
    wasteful = [each for each in links if each.sent_bytes > OVERHEAD_MAX * each.payload_bytes]
    wrong = [f"node {each.source} sent node {each.target} over {OVERHEAD_MAX} times the payload" for each in wasteful]
    return Report(links=links, wrong=[] if network.loss_percent else wrong)


async def _payloads(hosts: Hosts, seconds: float, settings: dict[str, str]) -> dict[int, int] | str:
    """Return the bytes that each node has multicast, or what has gone wrong."""
    payloads: dict[int, int] = {}
    arguments = [links_member.__file__, str(seconds)]
    async with LocalCluster(arguments, links_member.NODES, insecure="yes", **settings) as cluster:
        hosts.place(cluster)
        await cluster.start()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(seconds + DRAIN_SECONDS):
                while len(payloads) < links_member.NODES:
                    number, line = await cluster.line()
                    if not line.isdecimal():
                        return f"node {number} saw an exclusion"
                    payloads[number] = int(line)
                return payloads
    return f"messages were still in flight {DRAIN_SECONDS} s after the load should have ended"


class _SlowHosts(Hosts):
    """Hosts that are connected by a delay line in place of the switch."""

    def __init__(self, network: Network) -> None:
        super().__init__(links_member.NODES)
        self._network = network

    def sent(self) -> dict[str, int]:
        """Return the bytes on each link so far, under names such as `1>2`."""
        assert self._line.stdin
        assert self._line.stdout
        print(file=self._line.stdin, flush=True)
        return dict(json.loads(self._line.stdout.readline()))

    def _connect(self, opened: contextlib.ExitStack) -> None:
        network, pipe = self._network, subprocess.PIPE
        arguments = map(str, (len(self.numbers), network.round_trip_ms / 2000, network.loss_percent))
        command = [*self._at(SWITCH), *PYTHON, delay_line.__file__, *arguments]
        self._line = opened.enter_context(
            subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=pipe, encoding="utf-8")
        )
        assert self._line.stdout
        if not self._line.stdout.readline():
            reason = self._line.communicate()[1].strip().rpartition("\n")[2]
            raise EngineError(f"cannot create TUN devices ({reason}): run as root, on a Linux with /dev/net/tun")
        for number in self.numbers:
            self._ip(SWITCH, f"link set port{number} netns {self._keepers[number]} name wire")
            self._ip(number, f"address add {ip_of(number)}/24 dev wire", "link set wire up", "link set lo up")
            if network.mbits:
                queue = f"tbf rate {network.mbits}mbit burst 16kb latency 100ms"
                self._run(number, "tc", *f"qdisc add dev wire root {queue}".split())
