"""Creation.tla checks when two `LifecycleMachine`s take a permission, and when they bootstrap with or without one.

The test stands for their sites and their disks. A third node is added to the list later, and only remembers that.
"""

from pathlib import Path

import pytest
from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from models.specified.searches import find, search
from support.lifecycle import address, listing, see, settings_of, view, votes
from vsync.actions import ActionTaken
from vsync.node.lifecycle import creation
from vsync.node.lifecycle.interface import StartSite
from vsync.node.lifecycle.machine import LifecycleMachine
from vsync.tla import Specification, SpecificationMachine

pytestmark = pytest.mark.java

FOUNDERS = (1, 2)
CLUSTER, FIRST, GROWN = settings_of(size=2).digest, listing(0, "vv"), listing(1, "vvn")
SETTINGS = {
    "cluster": {},
    "join": {"join": tuple(map(address, FOUNDERS))},
    "new": {"new": True},
    "no directory": {"directory": None},
    "join, no directory": {"join": tuple(map(address, FOUNDERS)), "directory": None},
    "damaged": {},  # its directory has a damaged file of an earlier cluster
}
MIXES = [
    ("cluster", "cluster"),
    ("join", "join"),
    ("cluster", "join"),
    ("join", "cluster"),
    ("cluster", "no directory"),
    ("no directory", "cluster"),
    ("no directory", "no directory"),
    ("no directory", "join, no directory"),
    ("new", "cluster"),
    ("cluster", "new"),
    ("new", "damaged"),
]
LISTEN_MS = 500
founder = st.sampled_from(FOUNDERS)
founders = st.sampled_from([FOUNDERS, (1,), (2,)])


class DrivenCreation(SpecificationMachine):
    specification = Specification(Path(__file__).with_name("SettingsOfCreation.tla"))
    # Of Lifecycle's steps, these have no bearing on permissions.
    untested = (
        *("Grant", "Join", "Testify", "Confirm", "Forget", "Cease", "Force"),
        *("Acquire", "Expire", "Bind", "Guard", "Raise", "LifecycleOutside"),
    )

    @initialize(mix=st.sampled_from(MIXES))
    def configure(self, mix):
        self.setting = {1: mix[0], 2: mix[1], 3: "join"}
        self.step("Configure", s=self.setting)
        self.now_ms = self.starts = 0
        self.at, self.started_ms = {}, {}
        self.names = {"": 0}  # the module's name of each system
        for n in self.setting:
            self.start(n, None)

    def variables(self):
        if not hasattr(self, "at"):
            return {}
        attempts = {n: at.snapshot()["attempt"] for n, at in self.at.items()}
        seekers = [n for n, attempt in attempts.items() if attempt["phase"] == "seeking"]
        return {
            "Permissions": {n: self.at[n].hello().permission for n in seekers},
            "Empty": {n for n, at in self.at.items() if not at.refusal_to_create()},
            "States": {
                n: (attempt["phase"], self.names[attempt["system"]], self.at[n].roster.listed.version)
                for n, attempt in attempts.items()
            },
        }

    def start(self, n, stored):
        self.starts += 1
        self.at[n] = at = LifecycleMachine(settings_of(n, size=2, **SETTINGS[self.setting[n]]), str(self.starts))
        at.recording = True
        self.started_ms[n] = self.now_ms
        see(at, now_ms=self.now_ms).started(stored, was_damaged=self.setting[n] == "damaged")

    def heard_by(self, n):
        other = self.at[3 - n]
        return [other.hello()] if other.roster.me and self.at[n].roster.me else []

    def carry_out(self, n, effects):
        at = self.at[n]
        for action in (each.name.partition("!")[2] for each in effects if isinstance(each, ActionTaken)):
            if action in ("Invite", "Pledge"):
                self.names.setdefault(at.discovery.system, len(self.names))
                self.check_has_listened(n)
            if action == "Restart" and not at.settings.directory:
                action = "LoseDisk"
            if action != "Learn" or at.roster.listed.version:  # in the module, each node has the first list
                self.step(action, n=n)
        if StartSite() in effects:
            self.carry_out(n, at.site_voted(votes(at.discovery.bootstrap_view)))

    def check_has_listened(self, n):
        """A node that knows better must have had the time to dial founders that have all lost their disks."""
        if self.at[n].settings.directory and not any(at.stored.counts for at in self.at.values()):
            assert self.now_ms - self.started_ms[n] >= LISTEN_MS

    def look(self, n):
        heard = self.heard_by(n)
        at = see(self.at[n], *heard, now_ms=self.now_ms)
        for hello in heard:
            self.carry_out(n, at.hello_received(hello))
        self.carry_out(n, at.reconsider())

    @rule(nodes=founders)
    def permit(self, nodes):
        """Once the cluster has grown, the operator only tries nodes that must refuse.  Spec: Creation!InitRunsOnce."""
        for n in nodes:
            at = self.at[n]
            is_empty = not at.refusal_to_create()
            if not (is_empty and self.has_grown):
                self.carry_out(n, at.permitted(CLUSTER, FIRST))
                if is_empty:
                    self.step("Permit", n=n)

    @rule(n=founder, ms=st.sampled_from([LISTEN_MS, 0, LISTEN_MS - 1]))
    def reconsider(self, n, ms):
        self.now_ms += ms
        self.look(n)

    @rule()
    def wait(self):
        """The nodes bootstrap if they may."""
        for n in FOUNDERS * 3:
            self.now_ms += 1000
            self.look(n)
        if self.heard_by(1) and "damaged" not in self.setting.values():
            self.step("Wait")

    @rule(n=founder)
    def time_out(self, n):
        """An attempt whose bootstrap does not complete is given up."""
        self.now_ms += LISTEN_MS
        self.look(n)
        for _ in range(6):
            self.carry_out(n, see(self.at[n], now_ms=self.now_ms).tick())

    @rule(nodes=founders, loses_disk=st.booleans())
    def restart(self, nodes, loses_disk):
        for n in nodes:
            at = self.at[n]
            # A node with the setting join keeps nothing until it has been a site.
            keeps = at.settings.directory and not loses_disk and (at.stored.system or not at.settings.join)
            if not keeps:
                self.step("LoseDisk", n=n)
            elif at.discovery.system:  # a seeking node continues its stored attempt, and keeps its invitations
                self.step("Restart", n=n)
            self.step("Lapse", n=n)
            self.start(n, at.stored if keeps else None)

    @property
    def has_grown(self):
        return self.at[3].roster.listed.version > 0

    def may_grow(self):
        """The assumptions of the module hold, and both founders run."""
        is_safe = {*self.setting.values()} <= {"cluster", "join"} and not self.has_grown
        one, two = self.at[1], self.at[2]
        return is_safe and one.view and two.view and one.discovery.system == two.discovery.system

    @precondition(may_grow)
    @rule()
    def grow(self):
        listed = {"era": 0, "version": 1, "voters": {1, 2}, "learners": set(), "others": {3}}
        self.step("Propose", n=1, sites={(1, 1), (2, 1)}, list=listed)
        self.step("Accept", n=2)
        self.step("Commit", n=1)
        self.step("Install", n=2)
        for n in FOUNDERS:
            self.at[n].site_voted(votes(view(2, *FOUNDERS, nodes=GROWN)))
        self.carry_out(3, self.at[3].list_learned(CLUSTER, GROWN))

    @precondition(lambda self: self.has_grown)
    @rule(n=founder)
    def hear_of_the_list(self, n):
        self.carry_out(n, self.at[n].list_learned(CLUSTER, GROWN))


def test_the_class_follows_its_module():
    search(DrivenCreation, gate=150, long=1200, steps=25)


@pytest.mark.long
def test_one_permission_that_serves_for_all_founders_is_found(monkeypatch):
    may_create = creation.may_create
    monkeypatch.setattr(creation, "may_create", lambda founders: any(may_create([each]) for each in founders))
    assert "does not allow the step Invite" in find(DrivenCreation, steps=25)
