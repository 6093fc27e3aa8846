"""Short random runs of the agreement on site views, with a check of the rules of voting at each packet.

A wrong step breaks a rule at once, but agreement only in rare runs.

Spec: SiteViews.
"""

from __future__ import annotations

from collections import defaultdict, deque
from functools import partial
from random import Random

from support.random_steps import run_to_the_end
from vsync import effects, messages
from vsync.protocols.site_views import SiteViewsMachine
from vsync.protocols.site_views.witness import WitnessMachine, votes_of
from vsync.types import Address, SiteView

STEPS_MAX = 3000


def is_majority(part, view):
    return 2 * len(set(part) & set(view.sites)) > len(view.sites)


def owner(view, ballot):
    return view.sites[(ballot - 1) % len(view.sites)]


class Ballots:
    """What one site has promised, accepted and been told about the successor of one view."""

    def __init__(self):
        self.promised, self.accepted = 1, None
        self.responses = defaultdict(dict)


class SiteViewRun:
    """One run. Each site, channel and kind of fault has its own speed, so that some lag far behind."""

    def __init__(self, seed, persistent):
        self.chance = chance = Random(seed)
        self.persistent = persistent
        first = SiteView(id=1, sites=tuple(Address(host, 1) for host in range(1, chance.randint(3, 5) + 1)))
        self.sites = {s: SiteViewsMachine(s, first, recording=False) for s in first.sites}
        self.decided, self.installed = {1: first}, dict.fromkeys(first.sites, 1)
        self.started, self.stopped, self.witnesses = [*first.sites], set(), {}
        self.processes, self.ended = [], set()
        self.budget = {"error": chance.choice((0, 3, 8)), "crash": chance.randint(0, 2), "join": 2, "process": 5}
        self.channels = defaultdict(deque)
        self.speeds = defaultdict(lambda: 50 ** chance.random())
        self.ballots, self.votes = defaultdict(Ballots), defaultdict(set)
        self.suspicions = defaultdict(set)

    def run(self):
        """Take steps until none is left, and check the end."""
        return run_to_the_end(self, STEPS_MAX)

    # -- Steps ----------------------------------------------------------------------------------

    def steps(self):
        for (q, s), packets in self.channels.items():
            if packets:
                yield (q, s), partial(self.arrive, q, s)
        for s, site in self.sites.items():
            if site.view is None:
                continue
            if self.suspicions[s] != self.stopped.intersection(site.view.sites):
                yield ("detect", s), partial(self.detect, s, self.stopped)
            if self.budget["error"]:
                yield ("error", s), partial(self.err, s)
            if self.budget["process"]:
                yield ("process", s), partial(self.start_or_stop, s)
            if self.may_forget(site):
                yield ("forget", s), partial(site.view_installed, site.view.id)
            if (waiting := self.witnesses.keys() & set(site.view.sites)) != site.witnesses:
                yield ("count", s), lambda s=s, waiting=waiting: self.carry_out(s, self.sites[s].count_on(waiting))
            elif site.replies and waiting - site.replies and not any(self.channels[q, s] for q in waiting):
                yield ("summon", s), partial(self.summon, s)
        for what in ("crash", "join"):
            if self.budget[what] and self.installed.keys() & self.sites.keys():
                yield what, getattr(self, what)

    def arrive(self, q, s):
        packet = self.channels[q, s].popleft()
        if s in self.sites:
            if isinstance(packet, messages.Response):
                self.ballots[s, packet.views[-1].id].responses[packet.ballot][q] = packet.proposal
            self.carry_out(s, self.sites[s].message_received(q, packet))

    def detect(self, s, suspects):
        before, self.suspicions[s] = self.suspicions[s], set(suspects).intersection(self.sites[s].view.sites) - {s}
        now = self.suspicions[s]
        self.carry_out(s, self.sites[s].update_suspicions(sorted(now - before), sorted(before - now)))

    def err(self, s):
        """Suspect some sites at random; often all older ones, so that s takes over."""
        self.budget["error"] -= 1
        sites = self.sites[s].view.sites
        self.detect(s, self.chance.choice((sites[: sites.index(s)], [self.chance.choice(sites)])))

    def start_or_stop(self, s):
        self.budget["process"] -= 1
        if (running := [x for x in self.processes if x.at == s and x not in self.ended]) and self.chance.random() < 0.6:
            self.ended.add(running[0])
            self.carry_out(s, self.sites[s].ask(messages.Change(change="stop", who=running[0])))
        else:
            self.processes.append(s.process(len(self.processes) + 1))
            self.carry_out(s, self.sites[s].ask(messages.Change(change="start", who=self.processes[-1])))

    def may_forget(self, site):
        """Whether a site keeps three views, although all that continue into the last one have that."""
        has_it = (self.installed.get(q, 0) >= site.view.id or q in self.stopped for q in site.view.sites)
        return len(site.known) > 2 and all(has_it)

    def summon(self, s):
        for request in self.sites[s].summon():
            self.carry_out(request.to, self.witnesses[request.to].summoned(s, request.payload))

    def crash(self):
        self.budget["crash"] -= 1
        s = self.chance.choice([s for s in self.sites if s in self.installed])
        if self.persistent:
            self.witnesses[s] = WitnessMachine(s, votes_of(self.sites[s]), recording=False)
        self.stop(s)
        for packets in [packets for (q, _), packets in self.channels.items() if q == s]:
            for _ in range(self.chance.randint(0, len(packets))):
                packets.pop()

    def stop(self, s):
        del self.sites[s]
        self.stopped.add(s)

    def join(self):
        """A new host starts, or one whose site has stopped."""
        self.budget["join"] -= 1
        latest = {s.site: s for s in self.started}
        free = [Address(s.site, s.incarnation + 1) for s in latest.values() if s in self.stopped]
        s = self.chance.choice([*free, Address(len(latest) + 1, 1)])
        self.started.append(s)
        contacts = tuple(self.sites)
        self.sites[s] = SiteViewsMachine(s, recording=False)
        self.carry_out(s, self.sites[s].join(contacts))

    # -- Rules ----------------------------------------------------------------------------------

    def carry_out(self, s, taken):
        for effect in taken:
            match effect:
                case effects.SendToSite(to=to, payload=packet):
                    assert to != s, "a site sends nothing to itself"
                    self.check_packet(s, to, packet)
                    self.channels[s, to].append(packet)
                case effects.InstallSiteView(view=view, previous=previous):
                    self.check_decided(s, view)
                    assert previous == self.decided[view.id - 1]
                    assert self.installed.get(s, previous.id) == previous.id, "no view is skipped"
                    assert s in self.installed or s not in previous.sites, "a joiner begins with its first view"
                    self.installed[s] = view.id
                    self.suspicions[s] &= set(view.sites)
                case effects.Cease():
                    assert s not in self.decided[len(self.decided)].sites, "only an excluded site shuts down"
                    self.stop(s)
        if s in self.sites:
            assert set(self.sites[s].suspected) == self.suspicions[s], "only its own detector makes a site suspect"

    def gone(self, s):
        """The sites that s may consider gone: its suspects, and those whose hosts have restarted."""
        restarted = {q for q in self.stopped if Address(q.site, q.incarnation + 1) in self.started}
        return self.suspicions[s] | restarted

    def check_packet(self, s, to, packet):
        if isinstance(packet, messages.JoinRequest):
            return
        view = packet.views[-1]
        own = self.ballots[s, view.id]
        match packet:
            case messages.Commitment():
                self.check_decided(s, view)
            case messages.Report(wanted=wanted):
                assert wanted, "a report asks for something"
                assert len(set(wanted)) == len(wanted)
            case messages.Refusal(ballot=ballot):
                assert ballot >= own.promised
                assert ballot > 1, "nobody waits for the first ballot"
            case messages.Interrogation(ballot=ballot):
                assert ballot >= own.promised
                own.promised, own.responses[ballot][s] = ballot, own.accepted
            case messages.Response(ballot=ballot, proposal=proposal):
                assert ballot >= own.promised, "a promise is kept"
                assert proposal == own.accepted, "a response tells the last vote"
                own.promised = ballot
            case messages.Accepted(ballot=ballot):
                self.vote(s, view, self.ballots[to, view.id].responses[ballot]["proposed"])
            case messages.ViewProposal(proposal=proposal):
                if own.accepted != proposal:
                    self.check_proposal(s, view, proposal)
                    self.vote(s, view, proposal)

    def vote(self, s, view, proposal):
        own = self.ballots[s, view.id]
        assert proposal.ballot >= own.promised, "a promise is kept"
        own.promised, own.accepted = proposal.ballot, proposal
        self.votes[proposal].add(s)

    def check_proposal(self, s, view, proposal):
        responses = self.ballots[s, view.id].responses[proposal.ballot]
        assert "proposed" not in responses, "one proposal is made under a ballot"
        assert proposal.ballot == 1 or is_majority(responses, view), "a takeover hears a majority"
        found = max(filter(None, responses.values()), key=lambda each: each.ballot, default=None)
        is_void = found is None or (found.free and owner(view, found.ballot) in responses)
        assert proposal.free == is_void, "the choice is free unless the latest proposal may be committed"
        if is_void:
            assert set(view.sites) - set(proposal.view.sites) <= self.gone(s), "only suspects are excluded"
            assert proposal.ballot > 1 or (proposal.view.sites, proposal.view.members) != (view.sites, view.members)
        else:
            assert proposal.view == found.view, "the highest ballot wins"
            assert not found.free or owner(view, found.ballot) in self.gone(s), "a trusted owner is awaited"
        responses["proposed"] = proposal

    def check_decided(self, s, view):
        if view.id in self.decided:
            assert view == self.decided[view.id], "one view is decided for each number"
            return
        before, proposal = self.decided[view.id - 1], self.ballots[s, view.id - 1].accepted
        if len(before.sites) > 1:
            assert proposal.view == view
            assert is_majority(self.votes[proposal], before), "a majority has accepted what is committed"
            assert not proposal.free or set(before.sites) - set(view.sites) <= self.gone(s), "it is still suspected"
        assert is_majority({*view.sites, *self.witnesses}, before), "a majority stays"
        assert len({q.site for q in view.sites}) == len(view.sites), "a host has one site in a view"
        assert all(x.at in view.sites for x in view.members)
        assert all(x in view.members or x in self.ended or x.at not in view.sites for x in before.members)
        assert view.group == before.group + (view.members != before.members)
        assert not (before.members and view.members) or set(before.members) & set(view.members)
        earlier = {each for old in self.decided.values() for each in old.sites + old.members}
        assert earlier.intersection(view.sites + view.members) <= {*before.sites, *before.members}, "nobody returns"
        self.decided[view.id] = view

    def check_end(self):
        """If enough sites can vote, the last view is accurate, and has all that was asked of its sites."""
        last = self.decided[len(self.decided)]
        members = [self.sites[s] for s in last.sites if s in self.sites]
        voters = {*self.sites, *self.witnesses}
        can_vote = all(site.view and is_majority(voters, site.view) for site in members)
        if can_vote and any(site.view == last for site in members):
            assert [site.view for site in members] == [last] * len(last.sites), "all install the last view"
            assert not any(site.wanted for site in members), "no change is left"
            assert set(last.members) == {x for x in self.processes if x.at in last.sites} - self.ended
            assert all(len(site.known) <= 2 for site in members)
