"""TLC rejects a packet of leases, lifecycles, watermarks or flush() that goes to the wrong recipients."""

import asyncio
import contextlib
import json
from functools import cache

import pytest
from msgspec.structs import replace

from vsync.actions import _recorded
from vsync.effects import SendToSite
from vsync.modelcheck.tlc.shared_jvm import SharedJvm
from vsync.modelcheck.validation import pieces, protocol
from vsync.modelcheck.validation.node_steps import as_one_run, may_depend_on
from vsync.modelcheck.validation.omissions import not_compared
from vsync.node.lifecycle.discovery import DiscoveryMachine
from vsync.node.net.peers import Peers
from vsync.protocols.lease import LeaseMachine, SendGrant
from vsync.site.flush_calls import ASK_DELIVERY, CONFIRM_DELIVERY, FlushCalls
from vsync.testing.simulation import Simulation
from vsync.types import Address

pytestmark = pytest.mark.java
THIRD = Address.parse("3.1")


async def main(node):
    """Node 2 multicasts to a group at node 1, and calls flush. Node 3 has no part in that."""
    if node.number == 1:
        async with node.join("g"):
            await asyncio.sleep(9)
    if node.number == 2:
        await asyncio.sleep(0.05)
        await node.cbcast("g", "x")
        await node.flush()
    await asyncio.sleep(9)


@cache
def run_with(*bug):
    """The steps of the nodes, and those of the sites."""

    async def run():
        simulation.cluster.start(1, 2, 3)
        await asyncio.sleep(0.9)
        simulation.cluster.crash(1, 2, 3)

    with (
        pytest.MonkeyPatch.context() as patch,
        Simulation(main, 3, 1, (0.001, 0.005), True, False, {"steps": True}) as simulation,
    ):
        if bug:
            patch.setattr(*bug)
        simulation.run(run)
        texts = [path.read_text() for path in (simulation.node_steps(), *simulation.traces())]
    runs = [[(0, json.loads(line)) for line in text.splitlines()[1:] if line] for text in texts]
    return [[line for _, line in as_one_run(lines)] for lines in runs]


def as_of_earlier_releases(lines):
    kept = [line for line in lines if line.get("action") not in (ASK_DELIVERY, CONFIRM_DELIVERY)]
    return [{key: value for key, value in line.items() if key != "recipients"} for line in kept]


@pytest.fixture(scope="module")
def accepted():
    """Returns the names of the runs that a Trace module accepts."""

    def names(writer, **runs):
        parts = {part: name for name, lines in runs.items() for part in protocol._parts(writer, lines)}
        verdicts = protocol.accepted_parts([*parts], jvm)
        return runs.keys() - {name for name, verdict in zip(parts.values(), verdicts, strict=True) if not verdict}

    with contextlib.closing(SharedJvm()) as jvm:
        yield names


def test_a_request_goes_to_the_view_and_a_grant_to_the_asker(accepted):
    request = LeaseMachine._request.__wrapped__
    assert accepted(
        protocol.TRACE_LEASE,
        correct=run_with()[1],
        older=as_of_earlier_releases(run_with()[1]),
        too_few=run_with(LeaseMachine, "_request", _recorded("Lease!Request", lambda self, m: request(self, m)[1:]))[1],
        another=run_with(SendGrant, "to", THIRD)[1],
    ) == {"correct", "older"}


@pytest.mark.long
def test_flush_asks_the_destinations_and_they_answer_the_caller(accepted):
    multicast, take_finished = FlushCalls.multicast, FlushCalls.take_finished

    def answers_another(self, *arguments, **named):
        effects = take_finished(self, *arguments, **named)
        return [replace(each, to=THIRD) if isinstance(each, SendToSite) else each for each in effects]

    correct = run_with()[1]
    assert accepted(
        protocol.TRACE_SYSTEM,
        correct=correct,
        older=as_of_earlier_releases(correct),
        nobody=run_with(FlushCalls, "multicast", lambda *_: None)[1],
        unasked=[line for line in correct if line.get("action") != ASK_DELIVERY],
        too_many=run_with(FlushCalls, "multicast", lambda self, p, sites: multicast(self, p, {*sites, THIRD}))[1],
        another=run_with(FlushCalls, "take_finished", answers_another)[1],
    ) == {"correct", "older"}
    assert "packets of leases" in " ".join(not_compared(as_of_earlier_releases(correct)))
    assert "packets of leases" not in " ".join(not_compared(correct))


def test_announcements_reach_all_nodes_and_offers_name_the_invited(accepted):
    announce, invite = Peers.announce, DiscoveryMachine.invite

    def skipping(is_skipped):
        def bug(self, hello):
            with pytest.MonkeyPatch.context() as patch:
                if is_skipped(hello):
                    patch.delitem(self._dialled, 3, raising=False)
                return announce(self, hello)

        return run_with(Peers, "announce", bug)[0]

    def invites_too_few(self, others):
        invite(self, others)
        del self.grants[max(others)]

    def with_recipients(change):
        return [each | {"recipients": change(each.get("recipients", []))} for each in run_with()[0]]

    assert accepted(
        protocol.TRACE_ANNOUNCEMENTS,
        correct=run_with()[0],
        of_lifecycle=skipping(lambda hello: not hello.view),
        of_watermarks=skipping(lambda hello: hello.view),
        uninvited=run_with(DiscoveryMachine, "invite", invites_too_few)[0],
        stranger=with_recipients(lambda to: [*to, "4"]),
        twice=with_recipients(lambda to: to * 2),
    ) == {"correct"}
    assert not may_depend_on({"action": "TraceAnnouncements!Announce"}, ""), "no other node's log can excuse it"


def test_many_announcements_are_checked_in_pieces(accepted, monkeypatch):
    """Their module has no variable that one piece hands to the next."""
    lines = [line for line in run_with()[0] if line["node"] == run_with()[0][0]["node"]]
    (start,) = protocol.TRACE_ANNOUNCEMENTS.steps(lines)
    monkeypatch.setattr(pieces, "PIECE_LINES_MAX", len(start.steps) - 1)
    assert accepted(protocol.TRACE_ANNOUNCEMENTS, correct=lines) == {"correct"}
