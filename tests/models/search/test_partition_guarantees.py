"""The detector's guarantees alone object if the wrong sites are blamed for a partial partition."""

import linecache

import pytest

from models.protocols.failure_detector.machine import FailureDetectorSearch
from models.search import reports, searching
from vsync.protocols.failure_detector.partitions import Partitions


def reported(machine):
    pairs = [(site, other) for site in machine.told_ms for other in machine.unheard[site] if other in machine.view]
    return {site for pair in pairs if machine.confirmed(*pair) for site in pair}


@pytest.fixture
def failure(monkeypatch):
    """Where reports name three sites or more, the older of two is blamed."""
    right = Partitions.dispensability

    def wrong(self, site):
        is_non_voter, age = right(self, site)
        return is_non_voter, -age if len(reported(self)) > 2 else age

    monkeypatch.setattr(Partitions, "dispensability", wrong)
    monkeypatch.setattr(FailureDetectorSearch, "guarantees_only", True)
    return searching.first_failure(FailureDetectorSearch, first=0, runs=FailureDetectorSearch.runs).failure


def test_a_choice_that_differs_only_with_several_reports_is_caught(failure):
    assert "choose differently" in failure.sentence


def test_the_report_names_the_line_of_that_guarantee_and_not_the_check_that_all_share(failure):
    [place] = reports.places_of(failure.error)
    assert "choose differently" in linecache.getline(*place)
