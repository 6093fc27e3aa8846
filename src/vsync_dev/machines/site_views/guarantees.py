"""The sites of a run of the agreement on views, and the checks of each step that one of them takes.

There are two oracles. The guarantees are about the one sequence of decided views, and about the votes in the packets.
But a wrong step breaks those only in rare runs, so each step is also compared with a model (`voting_model`).

Spec: SiteViews (AgreementInv, MajorityInv, AgeInv, GroupInv, InstalledInv, KeptInv).
"""

from __future__ import annotations

from collections import defaultdict
from typing import Any

from msgspec.structs import replace

from vsync.effects import Cease, InstallSiteView, SendToSite, SetTimer, SiteViewsEffect
from vsync.messages import (
    Accepted,
    Dismissal,
    Interrogation,
    JoinRequest,
    Proposal,
    Response,
    SiteMessage,
    ViewProposal,
    ViewsMessage,
)
from vsync.protocols.site_views import SiteViewsMachine, Votes, WitnessMachine, votes_of
from vsync.types import Address, SiteView
from vsync_dev.machines.site_views.step_rules import Outcome, Voter, is_majority
from vsync_dev.machines.state_machine import Channels
from vsync_dev.machines.stepping import SteppingSearch


class DecidedViews(SteppingSearch):
    """Running sites and witnesses, the packets between them, and the views that they have decided."""

    def __init__(self) -> None:
        super().__init__()
        self.sites: dict[Address, SiteViewsMachine] = {}
        self.witnesses: dict[Address, WitnessMachine] = {}
        self.models: dict[Address, Voter] = {}  # of all sites that have ever run
        self.stopped: set[Address] = set()
        self.evicted: set[Address] = set()
        self.channels: Channels[SiteMessage] = Channels()
        self.decided: dict[int, SiteView] = {}  # every view that was ever committed, by its number
        self.installed: dict[Address, SiteView] = {}  # the last view of each site
        self.shown: dict[tuple[Address, Address], int] = {}  # the last view that has arrived in each channel
        # What the packets show of the votes. The first key is the number of the view in which they are cast.
        self.promises: dict[tuple[int, Address], int] = {}
        self.proposals: dict[tuple[int, int], Proposal] = {}  # by ballot
        self.votes: dict[tuple[int, int], set[Address]] = defaultdict(set)  # by ballot

    @property
    def last(self) -> SiteView:
        """The last view that was decided."""
        return self.decided[len(self.decided)]

    # -- Steps ----------------------------------------------------------------------------------

    def start_site(self, site: Address, view: SiteView | None) -> None:
        self.sites[site], self.models[site] = SiteViewsMachine(site, view, recording=False), Voter(site, view)
        if view:
            self.decided[view.id] = self.installed[site] = view

    def stop_site(self, site: Address, *, leaves_witness: bool) -> None:
        votes = votes_of(self.sites.pop(site))
        self.require(votes == self.votes_in_model(site), "a site stores its votes, unless it is excluded", site, votes)
        if votes and leaves_witness:
            self.witnesses[site] = WitnessMachine(site, votes, recording=False)
        self.stopped.add(site)
        self.channels.drop_to(site)

    def call(self, site: Address, name: str, *arguments: Any) -> list[SendToSite]:
        """Give an input to a site or a witness, and to its model. Check the effects, and return the packets."""
        machine = self.sites.get(site) or self.witnesses[site]
        self.note(" ", site, name, *arguments)
        effects: list[SiteViewsEffect] = getattr(machine, name)(*arguments)
        if self.only is None:  # the model could not follow a mutant that is allowed to take wrong steps
            getattr(self.models[site], name)(*arguments)
            self.compare_effects(site, effects)
            self.compare_variables(site, machine)
        if name in ("join", "timer_fired") and effects:
            self.require(isinstance(effects[-1], SetTimer), "a joiner sets the timer to ask again", site)
        for effect in effects:
            match effect:
                case SendToSite(to=to, payload=payload) if isinstance(payload, ViewsMessage):
                    self.check_packet(site, to, payload)
                case InstallSiteView(view=view, previous=previous):
                    self.decide(view)
                    self.check_installed(site, view, previous)
                case Cease():
                    is_excluded = site not in self.last.sites or site not in self.installed
                    self.require(is_excluded, "only an excluded site shuts down", site, guarantee="InstalledInv")
                    self.require(not self.sites[site].timer_fired("join"), "it does not ask to join again", site)
                    self.stop_site(site, leaves_witness=False)
                case _:
                    pass
        return [effect for effect in effects if isinstance(effect, SendToSite)]

    def step(self, site: Address, name: str, *arguments: Any) -> None:
        """Give an input to a site or a witness, and send its packets."""
        for packet in self.call(site, name, *arguments):
            assert isinstance(packet.payload, SiteMessage)
            if packet.to in self.sites:
                self.channels.send(site, packet.to, packet.payload)

    def arrive(self, q: Address, site: Address) -> None:
        """The next packet of a channel arrives.  Spec: SiteViews!Handle."""
        message = self.channels.take(q, site)
        if isinstance(message, JoinRequest):
            self.step(site, "message_received", q, message)
            return
        shown = message.views[-1]
        self.shown[q, site] = max(shown.id, self.shown.get((q, site), 0))
        self.step(site, "message_received", q, message)
        if site in self.sites and not self.sites[site].postponed and not isinstance(message, Dismissal):
            last = self.installed.get(site)
            knows = last.id >= shown.id if last else site not in shown.sites
            self.require(knows, "a site installs the views that it is shown", site, shown, guarantee="InstalledInv")

    # -- The comparison with the model ----------------------------------------------------------

    def compare_effects(self, site: Address, effects: list[SiteViewsEffect]) -> None:
        taken: list[Outcome] = []
        for effect in effects:
            if isinstance(effect, InstallSiteView | Cease):
                taken.append(effect)
            elif isinstance(effect, SendToSite) and isinstance(message := effect.payload, SiteMessage):
                has_views = not isinstance(message, JoinRequest)
                taken.append((effect.to, replace(message, views=message.views[-1:]) if has_views else message))  # type: ignore[union-attr]
        due, self.models[site].outcomes = self.models[site].outcomes, []
        if taken != due:
            facts = [f"{site} does not: {each}" for each in due if each not in taken]
            facts += [f"{site} must not: {each}" for each in taken if each not in due]
            self.require(False, "a site does what the specification says, once and in order", *facts)

    def compare_variables(self, site: Address, machine: SiteViewsMachine | WitnessMachine) -> None:
        model = self.models[site]
        pairs: dict[str, tuple[object, object]]
        if isinstance(machine, WitnessMachine):
            pairs = {"votes": (machine.votes, self.votes_in_model(site))}
        elif model.known:
            pairs = {
                "known": (machine.known, model.known),
                "view": (machine.view, model.view),
                "wanted": ([*machine.wanted], model.wanted),
                "promised": (machine.promised, model.promised),
                "accepted": (machine.accepted, model.accepted),
                "replies": (machine.replies, model.replies.keys()),
            }
            if model.excludable is not None:
                pairs["unwanted()"] = machine.unwanted(), model.unwanted()
                pairs["may_resume()"] = machine.may_resume(), model.may_resume()
        else:
            pairs = {"known": (machine.known, []), "contacts": (machine.contacts, model.contacts)}
        for name, (has, due) in pairs.items():
            if has != due:
                self.require(False, f"{name} is as in the specification", f"{site} has {has}", f"and not {due}")

    def votes_in_model(self, site: Address) -> Votes | None:
        model = self.models[site]
        return None if model.has_ceased else Votes(tuple(model.known), model.promised, model.accepted)

    # -- Packets --------------------------------------------------------------------------------

    def check_packet(self, site: Address, to: Address, packet: ViewsMessage) -> None:
        """Check the views in a packet, and the vote that it casts."""
        view, first = packet.views[-1], packet.views[0].id
        for each in packet.views:
            self.decide(each)
        self.require(view.id - first + 1 == len(packet.views), "the views of a packet have no gap", packet)
        if kept := self.models[site].known:
            lacking = max(kept[0].id, self.shown.get((to, site), 0))
            self.require(first <= lacking, "a packet has the views that its receiver may lack", to, packet)
        match packet:
            case Interrogation(ballot=ballot) | Response(ballot=ballot):
                self.promise(site, view, ballot)
            case Accepted(ballot=ballot):
                self.promise(site, view, ballot)
                self.votes[view.id, ballot].add(site)
            case ViewProposal(proposal=proposal):
                self.promise(site, view, proposal.ballot)
                self.votes[view.id, proposal.ballot].add(site)
                earlier = self.proposals.setdefault((view.id, proposal.ballot), proposal)
                self.require(proposal == earlier, "one proposal is made under a ballot", earlier, proposal)
                if not proposal.free:
                    self.situations.add("a coordinator completes another's proposal")
            case _:
                pass

    def promise(self, site: Address, view: SiteView, ballot: int) -> None:
        self.require(ballot >= self.promises.get((view.id, site), 1), "a promise is kept", site, ballot)
        self.promises[view.id, site] = ballot

    # -- Views ----------------------------------------------------------------------------------

    def decide(self, view: SiteView) -> None:
        """Check that a view which a site shows as decided fits the others."""
        if view.id in self.decided:
            agreed = self.decided[view.id]
            self.require(view == agreed, "one view is decided for each number", agreed, view, guarantee="AgreementInv")
            return
        before = self.decided[view.id - 1]
        self.check_successor(before, view)
        self.decided[view.id] = view
        ballots = [key for key, proposal in self.proposals.items() if proposal.view == view]
        if len(before.sites) > 1 and not any(is_majority(self.votes[key], before) for key in ballots):
            is_forced = any(self.votes[key] | self.evicted >= set(before.sites) for key in ballots)
            self.require(is_forced, "a majority has accepted a view, or all who are not evicted", view)
            self.situations.add("a view is decided without evicted sites")
        if view.nodes != before.nodes:
            self.situations.add("the list of nodes changes")

    def check_successor(self, v: SiteView, w: SiteView) -> None:
        stays = is_majority({*w.sites, *self.witnesses, *self.evicted}, v)
        self.require(stays, "a majority stays, or is known to have ended", v, w, guarantee="MajorityInv")
        for old, new in ((v.sites, w.sites), (v.members, w.members)):
            stay = [x for x in old if x in new]
            self.require(stay == list(new[: len(stay)]), "ranks follow age", v, w, guarantee="AgeInv")
        earlier = {x for view in self.decided.values() for x in view.sites + view.members}
        again = earlier.intersection(w.sites + w.members).difference(v.sites, v.members)
        self.require(not again, "nobody returns", again, w, guarantee="AgeInv")
        self.require(len({s.site for s in w.sites}) == len(w.sites), "a node has one site in a view", w)
        self.require(all(x.at in w.sites for x in w.members), "members are at its sites", w, guarantee="GroupInv")
        is_counted = w.group == v.group + (v.members != w.members)
        self.require(is_counted, "the number of the group counts its changes", v, w, guarantee="GroupInv")
        continues = not v.members or not w.members or set(v.members) & set(w.members)
        self.require(continues, "a member goes from each view of the group into the next", v, w, guarantee="GroupInv")

    def check_installed(self, site: Address, view: SiteView, previous: SiteView) -> None:
        last = self.installed.get(site)
        is_next = previous == self.decided[view.id - 1] and (previous == last if last else site not in previous.sites)
        rule = "a site installs the views that contain it, in order"
        self.require(is_next and site in view.sites, rule, site, last, view, guarantee="InstalledInv")
        self.installed[site] = view
