"""Heartbeats.tla checks each datagram that the linked sites of a large view send, round by round, and their silences.

A round begins with the timers of the sites. The datagrams of the round before arrive right after them.
"""

from itertools import permutations
from pathlib import Path

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from models.specified.searches import find, search
from vsync.effects import SendDatagram, SendToSite, SetTimerFor
from vsync.files.locate import spec_file
from vsync.messages import Change, Report, Vouch
from vsync.protocols import heartbeats
from vsync.protocols.failure_detector import BEAT, Pace
from vsync.protocols.heartbeats import Heartbeats
from vsync.site import Site
from vsync.site.linked_site import LinkedSite, of_link
from vsync.tla import Specification, SpecificationMachine
from vsync.tla.values import Record
from vsync.types import Address, SiteView
from vsync.wire import link_format
from vsync.wire.codec import decode_any_form

pytestmark = pytest.mark.java

SITES = {number: Address.of_site(number) for number in (1, 2, 3, 4)}
PAIRS = list(permutations(SITES, 2))
VIEW = SiteView(id=1, sites=tuple(SITES.values()))
PACE = Pace(period_ms=100, floor_ms=10**6, cap_ms=10**6)  # nobody is suspected, so the view stays
LAST_QUIET_MS = 75  # a link that sends later in a period is busy at its end
HORIZON = 10


@pytest.fixture(autouse=True)
def four_sites_are_many(monkeypatch):
    monkeypatch.setattr(heartbeats, "FEW", len(SITES) - 1)


class Listener(Site):
    """A site that takes each packet as a sign of life, and as nothing else."""

    def received(self, source, payload, now_ms):
        return self.heard(source, now_ms)


def packet_of(s, send, bare):
    """Return a datagram as the module has it. One without a fragment has the type `bare`."""
    fragment = link_format.decode(send.data).fragment
    kind, sites = bare, set()
    if fragment:
        payload = decode_any_form(fragment.part)
        kind = {Vouch: "vouch", Report: "data"}.get(type(payload), "probe")
        if kind == "vouch":
            sites = SITES.keys() - {s, *(site.site for site in payload.but)}
    return Record({"type": kind, "from": s, "to": send.to.site, "sites": frozenset(sites)})


class DrivenHeartbeats(SpecificationMachine):
    specification = Specification(
        spec_file("MCHeartbeats.tla"),
        config=Path(__file__).with_name("DrivenHeartbeats.cfg"),
        constants={"Site": set(SITES), "Horizon": HORIZON},
    )

    def __init__(self):
        super().__init__()
        self.at = {
            s: LinkedSite(Listener(who, VIEW, recording=False, pace=PACE), recording=False, stream=True)
            for s, who in SITES.items()
        }
        self.running = set(SITES)
        self.rounds = 0
        self.cut = set()
        self.net = []  # the datagrams in flight, each after its packet
        self.timers = []  # those of the links, each after its site
        self.reported = {}  # by datagram: the site that it reports as failed
        for s, at in self.at.items():
            self.carry_out(s, at.outgoing(at.site.bootstrap(0), 0))
        self.connect()

    def connect(self):
        """Let each link have an answer, after which it repeats nothing."""
        for s, t in PAIRS * 2:  # the second packet is answered at once
            self.report(s, t, (), now_ms=0)
        for _ in range(2):
            sent, self.net = self.net, []
            self.deliver(sent, now_ms=0)
        for at in self.at.values():
            assert not any(link.queue for link in at.links.linked.values())

    @property
    def now_ms(self):
        return self.rounds * PACE.period_ms

    def variables(self):
        mine = [(s, t) for s, t in PAIRS if s in self.running]
        silence = {(s, t): self.at[s].site.detector.silence(SITES[t]) // PACE.period_ms for s, t in mine}
        queued = {(s, t): len(self.at[s].links.linked[SITES[t]].queue) for s, t in mine}
        return {
            "silence": {c: min(silence.get(c, 0), HORIZON) for c in PAIRS},
            "queued": {c: queued.get(c, 0) for c in PAIRS},
            "stalled": {(s, t) for s, t in mine if SITES[t] in self.at[s].heartbeats.stalled},
            "net": {packet for packet, _ in self.net},
        }

    def carry_out(self, s, effects, bare="answer"):
        for each in effects:
            if isinstance(each, SendDatagram):
                self.net.append((packet_of(s, each, bare), each.data))
            elif isinstance(each, SetTimerFor) and of_link(each.timer.timer):
                self.timers.append((s, each.timer.timer))

    def report(self, s, t, failed, now_ms):
        wanted = tuple(Change(change="fail", who=SITES[each]) for each in failed)
        send = SendToSite(to=SITES[t], payload=Report(views=(VIEW,), wanted=wanted))
        self.carry_out(s, self.at[s].outgoing([send], now_ms))
        self.reported[self.net[-1][1]] = failed

    def deliver(self, datagrams, now_ms):
        for packet, data in datagrams:
            self.carry_out(packet["to"], self.at[packet["to"]].datagram_received(data, now_ms))

    def fire_timers(self, now_ms):
        timers, self.timers = self.timers, []
        for s, timer in timers:
            if s in self.running:
                self.carry_out(s, self.at[s].timer_fired(timer, now_ms))

    def doubt(self, pairs):
        for s, t in pairs:
            if s in self.running and s != t:
                self.step("Doubt", C={(s, t)})

    def round(self):
        self.rounds += 1
        if self.rounds % 10 == 0:
            ahead = 1 + self.rounds // 10 % (len(SITES) - 1)
            self.doubt((s, (s - 1 + ahead) % len(SITES) + 1) for s in SITES)
        between = [(x, data) for x, data in self.net if x["to"] in self.running]
        arriving = [(x, data) for x, data in between if (x["from"], x["to"]) not in self.cut]
        self.net = [(x, data) for x, data in between if (x["from"], x["to"]) in self.cut and x["from"] in self.running]
        for s in sorted(self.running):
            self.beat(s)
        self.deliver(arriving, self.now_ms)
        self.fire_timers(self.now_ms + LAST_QUIET_MS)
        self.step("Round")
        self.doubt((x["to"], t) for x, data in arriving for t in self.reported.get(data, ()))

    def beat(self, s):
        """The timer of a site fires. Its detector must learn of the stalled sites that it still hears."""
        at = self.at[s]
        heard = set(filter(at.heartbeats.lately, at.site.detector.watched))
        self.carry_out(s, at.timer_fired(BEAT, self.now_ms), bare="beat")
        assert at.site.detector.mute.keys() == at.heartbeats.stalled & heard

    @rule()
    def pass_a_round(self):
        self.round()

    @rule(c=st.sampled_from(PAIRS), failed=st.sets(st.sampled_from(list(SITES)), max_size=2))
    def send_data(self, c, failed):
        if c[0] in self.running:
            self.report(*c, sorted(failed), self.now_ms + LAST_QUIET_MS + 1)
            self.step("Wait", c=c)
        self.round()

    @precondition(lambda self: len(self.running) > 2 and self.rounds > 10 * (len(SITES) - len(self.running)) + 5)
    @rule(s=st.sampled_from(list(SITES)), has_luck=st.sampled_from([True, True, True, False]))
    def crash(self, s, has_luck):
        if s in self.running and not has_luck:
            self.running.remove(s)
            self.step("Crash", s=s)
        self.round()

    @precondition(lambda self: self.rounds % 3 == 0)
    @rule(c=st.sampled_from(PAIRS), repairs=st.booleans())
    def fail_or_repair(self, c, repairs):
        for each in sorted(self.cut) if repairs else [c]:
            self.cut = self.cut ^ {each}
            self.step("Cut", C=self.cut)
        self.round()


def test_the_class_follows_its_module():
    search(DrivenHeartbeats, gate=20, long=160)


def test_a_delayed_vouch_counts_until_a_probe_has_stalled():
    """This run reaches the bound of Heartbeats!CompleteInv."""
    with DrivenHeartbeats() as state:
        for number in range(1, 11):
            if number == 4:
                state.running.remove(3)
                state.step("Crash", s=3)
            if number in (7, 10):
                state.cut = state.cut ^ {(1, 2)}
                state.step("Cut", C=state.cut)
            state.round()
        assert state.variables()["silence"][2, 3] == 0


def test_the_module_applies_from_one_site_more_than_few(monkeypatch):
    """In a view of just `FEW` sites, all send each other beats."""
    monkeypatch.setattr(heartbeats, "FEW", len(SITES))
    for who in SITES.values():
        at = LinkedSite(Site(who, VIEW, pace=PACE))
        at.site.bootstrap(0)
        assert {at.heartbeats.sign(to, None) for to in at.site.detector.watched} == {"beat"}


@pytest.mark.parametrize(("source", "view"), [(1, 0), (1, 2), (3, 1)])
def test_the_module_has_only_vouches_of_the_oldest_site_in_the_same_view(source, view):
    at = LinkedSite(Site(SITES[2], VIEW, pace=PACE))
    at.site.bootstrap(0)
    assert at.heartbeats.believed(SITES[source], Vouch(view=view, but=()), VIEW) == []


def test_a_vouch_that_hides_a_partition_is_found(monkeypatch):
    def believed(self, source, vouch, view):
        return [site for site in self.detector.watched if site not in vouch.but]

    monkeypatch.setattr(Heartbeats, "believed", believed)
    assert "The variable silence differs" in find(DrivenHeartbeats)
