"""ViewChecks.tla changes the views, and checks each confirmation that `ViewChecks` gives and each check that passes."""

import asyncio
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from models.specified.searches import find, search
from vsync.node.site.view_checks import ViewChecks
from vsync.tla import Specification, SpecificationMachine
from vsync.types import Address, SiteView

pytestmark = pytest.mark.java

SITES = {number: Address.of_site(number) for number in (1, 2, 3)}


class DrivenViewChecks(SpecificationMachine):
    specification = Specification(Path(__file__).with_name("ConfirmedChecks.tla"))

    def __init__(self):
        super().__init__()
        self.latest = SiteView(id=1, sites=tuple(SITES.values()))
        self.view = dict.fromkeys(SITES, self.latest)
        self.accepted = set()
        self.sent = []  # all frames so far, each after its destination
        self.questions = {}  # those of each site's current check
        self.results = {}  # the future of each site's current check
        self.loop = asyncio.new_event_loop()
        self.at = {s: self.loop.run_until_complete(self.checks_of(s)) for s in SITES}

    async def checks_of(self, s):
        """Return the `ViewChecks` of a site, with stand-ins for its driver and its peers."""
        site = SimpleNamespace(
            who=SITES[s], agreed_view=lambda: self.view[s], accepted_proposal=lambda: s in self.accepted or None
        )
        host = SimpleNamespace(settings=SimpleNamespace(lease_seconds=10**6))
        peers = SimpleNamespace(hello_of=lambda site, system: True, send_back=lambda *sent: self.sent.append(sent))
        return ViewChecks(SimpleNamespace(site=site, ended=False, voters_min=1, host=host), "system", peers)

    def teardown(self):
        self.loop.close()

    def variables(self):
        return {"Confirmed": {m for m, result in self.results.items() if result.done() and result.result()}}

    def Accept(self, s):
        self.accepted.add(s)

    def Exclude(self, m):
        self.latest = SiteView(id=self.latest.id + 1, sites=tuple(s for s in self.latest.sites if s != SITES[m]))

    def Install(self, s):
        self.view[s] = self.latest
        self.accepted.discard(s)

    def Begin(self, m):
        before = len(self.sent)
        self.results[m] = result = self.at[m].check()
        self.loop.run_until_complete(asyncio.sleep(0))
        self.questions[m] = dict(self.sent[before:])
        if not result.done() or result.result():  # otherwise it has given up, since it cannot confirm its own view
            self.step("Confirm", s=m, m=m)

    @rule(s=st.sampled_from(list(SITES)), m=st.sampled_from(list(SITES)))
    def ask(self, s, m):
        """The question of m reaches s, and any answer comes back."""
        if question := self.questions.get(m, {}).get(s):
            before = len(self.sent)
            self.at[s].received(question)
            for _, answer in self.sent[before:]:
                self.step("Confirm", s=s, m=m)
                self.at[m].received(answer)

    @precondition(lambda self: any(frame.by for _, frame in self.sent))
    @rule(data=st.data())
    def repeat_an_answer(self, data):
        """That is no step: it has been counted, or is for an earlier check."""
        m, answer = data.draw(st.sampled_from([(to, frame) for to, frame in self.sent if frame.by]))
        self.at[m].received(answer)


def test_the_class_follows_its_module():
    search(DrivenViewChecks, gate=20, long=500)


def test_a_site_that_confirms_after_it_has_accepted_a_proposal_is_found(monkeypatch):
    monkeypatch.setattr(ViewChecks, "_may_confirm", lambda self, number: self._driver.site.agreed_view().id == number)
    assert "s \\notin accepted" in find(DrivenViewChecks)
