"""Batching at a site: which multicasts are held back, and for how long.

Spec: Groups!Multicast.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pytest

from models.runs.driven import LATENCY_MS, DrivenSites
from support.drivers import settle
from vsync.effects import Deliver
from vsync.errors import LocalProtocolError
from vsync.messages import Data, MessageBatch
from vsync.protocols.cbcast_lists import UNSTABLE_MAX
from vsync.protocols.gbcast import GbcastMachine
from vsync.requests import Multicasting
from vsync.sim.environment import moves
from vsync.sim.world import World
from vsync.site.batching import BATCH_BYTES_MAX, BATCH_MESSAGES_MAX, LARGE_BYTES_MIN, BatchingQueue
from vsync.symbol_table import as_message
from vsync.types import Address
from vsync_dev.bench import carried

ADA, EVE, MAX = (Address.of_site(number).process(1) for number in (1, 2, 3))
BOB = ADA.at.process(2)
SMALL, LARGE = "small", "x" * LARGE_BYTES_MIN


class Sites(DrivenSites):
    """Sites with a member of one group each; ``begun`` has how many messages each multicast of a site brings."""

    def __init__(self, *members: Address) -> None:
        self.begun: list[int] = []
        super().__init__(len(members))
        for process in members:
            self.ask(process, lambda site, who=process: site.start(who))
        self.group = self.join("all", *members)
        self.begun.clear()
        self.told.clear()

    def join(self, name: str, *members: Address) -> Address:
        """Let processes join a group, the first of them creating it; return its address."""
        for process in members:
            self.ask(process, lambda site, who=process: site.join_group(who, name, create=True))
            self.run()
        group = self.site(members[0]).lookup(name)
        assert group
        return group.address

    def multicast(self, *payloads: str, kind: str = "abcast", **given: Any) -> None:
        """Let the first member multicast these messages, one after the other."""
        for payload in payloads:
            self.ask(ADA, lambda site, text=payload: site.multicast(ADA, (self.group,), text, kind, **given))

    def ask(self, who: Address, call: Callable[..., Any]) -> None:
        def noted(site: Any) -> Any:
            effects = call(site)
            for effect in effects:
                if isinstance(packet := getattr(effect, "payload", None), Data):
                    content = packet.message.payload
                    self.begun.append(len(content.ids) if isinstance(content, MessageBatch) else 1)
            return effects

        super().ask(who, noted)

    def delivered(self, process: Address = EVE) -> list[str]:
        """What has been delivered to a process."""
        messages = [effect.message for who, effect in self.told if who == process and isinstance(effect, Deliver)]
        return [str(message.payload["text"]) for message in messages]


@pytest.fixture
def sites() -> Sites:
    return Sites(ADA, EVE)


def test_the_first_goes_at_once_and_the_others_together(sites: Sites) -> None:
    """While an ABCAST is in flight, others wait; they arrive in their order, long before any timer."""
    sites.multicast("1", "2", "3", "4")
    assert sites.begun == [1]
    sites.run(6 * LATENCY_MS)
    assert sites.delivered() == sites.delivered(ADA) == ["1", "2", "3", "4"]


def test_a_cbcast_is_not_delayed(sites: Sites) -> None:
    """Each begins at once, whether or not the caller gives the time."""
    sites.multicast("1", "2", kind="cbcast")
    sites.multicast("3", "4", kind="cbcast", now_ms=sites.now_ms + 1)
    assert sites.begun == [1, 1, 1, 1]


@pytest.mark.parametrize("recording", [False, True])
def test_plain_calls_are_batched_whether_or_not_steps_are_recorded(recording: bool) -> None:
    """Fifty ABCASTs in a row need two rounds of ordering."""
    world = World(recording=recording, on_line=lambda line: None)
    world.make(moves.Bootstrap(sites=(ADA.at, EVE.at)))
    for process in (ADA, EVE):
        world.make(moves.StartProcess(process=process))
        world.make(moves.JoinGroup(process=process, name="g"))
        settle(world)
    before = world.sites[ADA.at].multicasts.sent
    for _ in range(50):
        world.make(moves.Multicast(process=ADA, to=tuple(world.groups()), payload="m", kind="abcast"))
    settle(world)
    assert world.sites[ADA.at].multicasts.sent - before == 2


def test_a_caller_says_that_more_follows(sites: Sites) -> None:
    """What is handed in with ``more`` goes with the next; a millisecond later, it goes without it."""
    sites.multicast("1", "2", more=True)
    assert sites.begun == []
    sites.multicast("3")
    assert sites.begun == [3]
    sites.run()
    sites.multicast("4", "5", more=True)
    with pytest.raises(LocalProtocolError, match="the limit is"):
        sites.multicast("x" * (1 << 21))
    sites.run()
    assert sites.delivered() == ["1", "2", "3", "4", "5"]


def test_a_large_message_is_not_batched(sites: Sites) -> None:
    """A small one behind it begins at once, and so does a large one behind small ones."""
    sites.multicast(LARGE, SMALL, LARGE)
    assert sites.begun == [1, 1, 1]
    sites.run()
    assert sites.delivered() == [LARGE, SMALL, LARGE]


@pytest.mark.parametrize("size", [1, 1000])
def test_enough_for_one_multicast_waits_for_nobody(sites: Sites, size: int) -> None:
    """A multicast brings as many as fit into a batch, and the next begins while it is in flight."""
    sites.multicast(*["x" * size] * (3 * BATCH_MESSAGES_MAX))
    assert len(sites.begun) > 2
    assert all(number <= BATCH_MESSAGES_MAX and number * size <= BATCH_BYTES_MAX for number in sites.begun)
    sites.run()
    assert len(sites.delivered()) == 3 * BATCH_MESSAGES_MAX


def test_held_multicasts_survive_a_crash_of_their_sender(sites: Sites) -> None:
    """What a process has multicast before it stops arrives, although some of it was held back for batching."""
    sites.multicast("1", "2", "3")
    sites.ask(ADA, lambda site: site.process_crashed(ADA))
    sites.run()
    assert sites.delivered() == ["1", "2", "3"]


@pytest.mark.parametrize("kind", ["cbcast", "abcast", "uniform"])
@pytest.mark.parametrize("meanwhile", ["a member leaves", "a site fails"])
def test_held_multicasts_begin_before_the_epoch_ends(kind: str, meanwhile: str) -> None:
    """What was held back only for batching is sent before the site stops multicasting, so it survives its sender."""
    sites = Sites(ADA, EVE, MAX)
    sites.multicast("1", "2", "3", kind=kind, more=kind == "cbcast")
    if meanwhile == "a site fails":
        sites.fail(MAX.at)
    else:
        sites.ask(MAX, lambda site: site.leave_group(MAX, sites.group))
    while not sites.site(ADA).multicasts.frozen:
        sites.run(1)
    sites.ask(ADA, lambda site: site.process_crashed(ADA))
    sites.run()
    assert sites.delivered() == ["1", "2", "3"]


@pytest.mark.parametrize("kind", ["cbcast", "abcast", "uniform"])
@pytest.mark.parametrize("killer", [EVE, MAX])
@pytest.mark.parametrize("ahead_ms", range(0, 4 * LATENCY_MS, 3))
def test_held_multicasts_survive_a_kill_of_their_sender(kind: str, killer: Address, ahead_ms: int) -> None:
    """What a process has multicast before its site learns of its kill arrives, like that of a process that crashes."""
    sites = Sites(ADA, EVE, MAX)
    doomed = sites.join("doomed", ADA, MAX)
    sites.ask(killer, lambda site: site.kill_group(killer, doomed))
    sites.run(ahead_ms)
    groups = sites.site(ADA).groups
    may_say = ADA in groups.running and ADA not in groups.killed
    if may_say:
        sites.multicast("1", "2", "3", kind=kind, more=kind == "cbcast")
    sites.run()
    assert sites.delivered() == ["1", "2", "3"] * may_say


@pytest.mark.parametrize("kind", ["cbcast", "abcast", "uniform"])
def test_held_multicasts_survive_a_local_kill(kind: str) -> None:
    """A call for the end of a group that lives at one site only takes effect at once."""
    sites = Sites(ADA, EVE)
    sites.ask(BOB, lambda site: site.start(BOB))
    doomed = sites.join("doomed", ADA)
    sites.multicast("1", "2", "3", kind=kind, more=kind == "cbcast")
    sites.ask(BOB, lambda site: site.kill_group(BOB, doomed))
    sites.run()
    assert sites.delivered() == ["1", "2", "3"]


def test_the_size_of_a_multicast_is_forgotten_with_it(sites: Sites) -> None:
    """Nothing is left of a large multicast after its epoch, though nobody multicasts again."""
    sites.multicast(LARGE, LARGE, LARGE, kind="cbcast")
    sites.ask(EVE, lambda site: site.leave_group(EVE, sites.group))
    sites.run()
    assert not sites.site(ADA).multicasts.received
    assert not sites.site(ADA).multicasts.own_bytes()


def test_a_crashing_process_delivers_the_rest_of_its_batch() -> None:
    """Two local processes have queued multicasts when one crashes. It still delivers what the other has multicast."""
    lines: list[dict] = []
    world, site = World(recording=False, on_line=lines.append), Address.of_site(1)
    stays, stops = site.process(1), site.process(2)
    world.make(moves.Bootstrap(sites=(site,)))
    for process in (stays, stops):
        world.make(moves.StartProcess(process=process))
        world.make(moves.JoinGroup(process=process, name="g"))
    for process in (stays, stays, stops):
        world.make(moves.Multicast(process=process, to=tuple(world.groups()), payload="m"), at_ms=1)
    world.make(moves.CrashProcess(process=stops), at_ms=1)
    events = [(line["event"], line["process"]) for line in lines if line.get("message") == f"{stays}:2"]
    assert events[0] == ("multicast", str(stays))
    assert ("deliver", str(stops)) in events


def test_a_batch_waits_for_the_concurrent_abcasts_of_other_sites() -> None:
    """Three members keep twenty ABCASTs each in flight. Those that replace delivered ones join the ones held back."""
    run, made = carried.Sites(), [0, 0, 0]
    before = sum(site.multicasts.sent for site in run.sites)
    while run.delivered_everywhere() < 1000:
        for number in range(3):
            free = 20 - made[number] + run.delivered_of(number)
            made[number] += free
            run.multicast(number, free, SMALL, "abcast")
        assert run.step()
    batches = sum(site.multicasts.sent for site in run.sites) - before
    assert sum(made) / batches > 12, "without that wait, batches of 1 and of 19 take turns"


@pytest.mark.parametrize(
    ("payloads", "batches"),
    [([SMALL, SMALL, LARGE, SMALL, SMALL], [2, 1, 2]), ([SMALL] * (BATCH_MESSAGES_MAX + 2), [BATCH_MESSAGES_MAX, 2]),
     (["x" * 8000] * 40, [32, 8])],
    ids=["a large message", "too many messages", "too many bytes"],
)  # fmt: skip
def test_what_has_piled_up_is_cut_into_batches(payloads: list[str], batches: list[int]) -> None:
    """The limits also hold for the multicasts that have waited for an epoch. What is left fills no batch."""
    queue, sizes = BatchingQueue(GbcastMachine(ADA.at)), []
    for text in payloads:
        queue.append(Multicasting(process=ADA, to=(EVE,), kind="cbcast", payload=as_message(text), cached=()))
    assert queue.is_full(ADA) == (len(payloads) > 5)
    while queue.length:
        (first,) = queue.firsts()
        queue.take(ADA)
        sizes.append(1 + len(queue.take_batch(first, lambda _: True)))
        assert not queue.is_full(ADA)
    assert sizes == batches


def test_a_client_batches_behind_its_batch(sites: Sites) -> None:
    """Its site delivers none of the messages, and so waits only for their number."""
    sites.group = EVE
    sites.multicast("1", more=True)
    sites.multicast("2", "3", "4")
    assert sites.begun == [2]
    sites.run()
    assert sites.delivered() == ["1", "2", "3", "4"]


def test_old_lists_of_destinations_are_forgotten() -> None:
    """A server may answer ever new clients."""
    site = Sites(ADA).site(ADA)
    for number in range(2, 4 * UNSTABLE_MAX):
        site.multicast(ADA, (ADA.at.process(number),), SMALL, "abcast")
    assert len(site.groups.requests._latest) < 3 * UNSTABLE_MAX


@pytest.mark.parametrize("event", ["a crash", "a kill of others", "a kill of its group"])
def test_only_a_kill_that_concerns_the_site_suspends_batching(sites: Sites, event: str) -> None:
    """While that is in flight, a multicast that waited could be lost with its sender."""
    others = sites.join("others", EVE)
    sites.ask(BOB, lambda site: site.start(BOB))
    if event == "a crash":
        sites.ask(BOB, lambda site: site.multicast(BOB, (EVE,), SMALL, more=True) + site.process_crashed(BOB))
    else:
        sites.ask(BOB, lambda site: site.kill_group(BOB, others if event == "a kill of others" else sites.group))
    sites.group = EVE
    sites.multicast("1", "2", "3")
    assert sites.site(ADA).queued_requests() == (0 if event == "a kill of its group" else 2)


def test_a_batch_goes_before_a_gbcast_that_arrives_while_it_is_held(sites: Sites) -> None:
    """Otherwise it would wait for the next epoch, and could be lost with its sender."""
    sites.ask(EVE, lambda site: site.multicast(EVE, (sites.group,), "g", "gbcast"))
    sites.multicast("1", "2", "3")
    sites.run()
    assert sites.delivered() == ["1", "2", "3", "g"]


def test_a_held_multicast_survives_a_kill_that_comes_with_the_close_of_an_epoch() -> None:
    """That packet also stops all multicasts until the kill is delivered, so the held one must begin before it."""
    sites = Sites(ADA, EVE, MAX)
    survivor = EVE.at.process(2)
    sites.ask(survivor, lambda site: site.start(survivor))
    sites.cut.add((MAX.at, ADA.at))
    sites.ask(MAX, lambda site: site.kill_group(MAX, sites.group))
    sites.run(LATENCY_MS)
    sites.ask(survivor, lambda site: site.multicast(survivor, (survivor,), "closes", "gbcast"))
    sites.run(LATENCY_MS - 1)
    sites.ask(ADA, lambda site: site.multicast(ADA, (survivor,), "held", more=True))
    sites.run(1)
    sites.cut.clear()
    sites.run()
    assert sites.delivered(survivor) == ["held", "closes"]


def test_batching_resumes_after_a_kill_that_is_never_delivered() -> None:
    """The survivors drop the kill, because its cause is lost with the two sites that had it."""
    sender, killer = (Address.of_site(number).process(1) for number in (4, 5))
    survivors = (ADA, EVE, MAX)
    sites = Sites(*survivors, sender, killer)
    sites.cut.update((sender.at, process.at) for process in survivors)
    sites.ask(sender, lambda site: site.multicast(sender, (sites.group,), "cause"))
    sites.run(LATENCY_MS)
    sites.ask(killer, lambda site: site.kill_group(killer, sites.group))
    sites.run(LATENCY_MS)
    sites.cut.update((killer.at, process.at) for process in survivors)
    sites.fail(killer.at)
    sites.fail(sender.at)
    sites.run()
    sites.begun.clear()
    sites.multicast("1", "2", "3")
    assert sites.begun == [1, 1]  # only the first, to each of two peers
