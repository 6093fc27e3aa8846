"""Snapshots of a site show every change, so they show that a refused call changes nothing."""

from __future__ import annotations

import pickle

import pytest

from vsync.errors import LocalProtocolError
from vsync.sim.environment import moves
from vsync.sim.environment.wrong_calls import WRONG_CALLS, call_wrongly
from vsync.sim.initial_world import world_of
from vsync.site import Site
from vsync.testing.campaign.site_memory import table_sizes
from vsync.types import Address


def snapshot(linked) -> dict[str, bytes]:
    """The state of a site, by its parts. If nothing has changed, the next snapshot is equal."""
    parts = {**vars(linked.site), "links": linked.links, "waiting": linked.waiting, "last_data": linked.last_data}
    return {name: pickle.dumps(part) for name, part in parts.items()}


def site_with_a_group():
    site = Address.of_site(1)
    world = world_of({"links": True})
    world.make(moves.Bootstrap(sites=(site,)))
    world.make(moves.StartProcess(process=site.process(1)))
    world.make(moves.JoinGroup(process=site.process(1), name="g"))
    return world.linked[site], site.process(1), next(iter(world.sites[site].groups.directory))


def changed_by_refused_calls() -> list[str]:
    changed = []
    for name in WRONG_CALLS:
        linked, process, group = site_with_a_group()
        before = snapshot(linked)
        try:
            call_wrongly(linked.site, process, group, name)
        except (LocalProtocolError, TypeError, AttributeError):
            changed += [name] * (snapshot(linked) != before)
    return changed


def test_a_call_that_a_site_refuses_has_changed_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each call is made with each wrong argument. A site that changes before it refuses is noticed."""
    assert changed_by_refused_calls() == []
    configure = Site.configure

    def too_late(self, *arguments, **named):
        self.groups.created += 1
        return configure(self, *arguments, **named)

    monkeypatch.setattr(Site, "configure", too_late)
    assert "configure with a list as its key" in changed_by_refused_calls()


def test_what_a_site_keeps_is_measured_whole() -> None:
    """Each table of a site is measured, wherever it is, and a snapshot shows each change."""
    linked, _, _ = site_with_a_group()
    before = snapshot(linked)
    linked.site.groups.joining.update(dict.fromkeys(range(500)))
    assert table_sizes(linked)["groups.joining"] >= 500
    changed = {name for name, part in snapshot(linked).items() if part != before[name]}
    assert changed - {"_layers"} == {"groups"}  # the layers contain all state machines
