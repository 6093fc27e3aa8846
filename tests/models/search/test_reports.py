"""The report of a failing machine fits a screen, cites what exists, and has a program that repeats the run."""

import ast
import re
from pathlib import Path

import pytest

from models.protocols.flush.step_rules import FlushRules
from models.protocols.lease.machine import LeaseSearch
from models.protocols.searches import SEARCHES
from models.search import reports, searching
from models.search.broken import Broken
from models.search.step_rules import WrongStep
from support.paths import ROOT
from vsync.protocols.lease import LeaseMachine
from vsync.types import Address, View

CHECKS = {"require", "require_equal", "require_refusal", "WrongStep"}


@pytest.mark.versions
@pytest.mark.parametrize("machine", SEARCHES, ids=lambda machine: machine.__name__)
def test_the_program_repeats_the_run_and_passes_once_the_mistake_is_gone(machine, monkeypatch):
    """The run is a whole one, so the program has all kinds of argument."""
    teardown = machine.teardown
    seen = []

    def fail_in_the_third_run(state):
        teardown(state)
        seen.append(state.history.lines())
        if len(seen) >= 3:
            raise Broken("Planted", "the run has ended")

    with monkeypatch.context() as patch:
        patch.setattr(machine, "teardown", fail_in_the_third_run)
        failure = searching.first_failure(machine, first=0, runs=5).failure
        assert failure.why == "Planted: the run has ended"
        assert failure.steps
        assert max(map(len, failure.report.splitlines())) <= reports.WIDTH
        seen[:] = [None] * 3
        with pytest.raises(Broken, match="Planted"):
            exec(failure.program, {})
        assert seen[-1] == failure.steps
    exec(failure.program, {})


def test_a_report_begins_with_the_rule_and_then_names_the_method():
    facts = [f"fact {number}" for number in range(50)]
    error = WrongStep("Abcast!Propose", "A proposes 1, but must propose more than 3", facts)
    lines = reports.report(error, ["A gets m1", "x" * 1000], "").splitlines()
    assert lines[0] == "Abcast!Propose: A proposes 1, but must propose more than 3"
    assert lines[1] == "Python: vsync.protocols.abcast.AbcastMachine.propose"
    assert lines[2 + reports.FACTS_SHOWN] == "  and 44 more"
    assert lines[-3:-1] == ["The last steps:", "  A gets m1"]
    assert len(lines[-1]) <= reports.WIDTH


def lines_named_in(text):
    """The source at each `file:line` of a text."""
    places = re.findall(r" at (\S+\.py):(\d+)", " ".join(text.split()))
    return [Path(file).read_text(encoding="utf-8").splitlines()[int(line) - 1] for file, line in places]


def test_a_step_rule_gives_its_line_and_says_that_it_follows_the_module(monkeypatch):
    monkeypatch.setattr(LeaseMachine, "may_grant", lambda self, request: self.is_in_view(request.site, request.view))
    failure = searching.first_failure(LeaseSearch, first=0, runs=LeaseSearch.runs).failure
    for text in (failure.sentence, failure.report):
        (line,) = lines_named_in(text)
        assert 'require("Lease!Grant"' in line
        assert "the step rule at" in text
    assert "It has to follow a change of the module." in failure.report


def test_a_guarantee_gives_its_line_and_says_that_it_stays(monkeypatch):
    monkeypatch.setattr(LeaseMachine, "may_exclude", lambda *_: True)
    monkeypatch.setattr(LeaseSearch, "guarantees_only", True)
    failure = searching.first_failure(LeaseSearch, first=0, runs=LeaseSearch.runs).failure
    for text in (failure.sentence, failure.report):
        (line,) = lines_named_in(text)
        assert 'demand("ExclusionInv"' in line
        assert "the guarantee at" in text
    assert "has to hold after a change of the module too" in failure.report


def test_a_wrong_packet_is_blamed_on_the_rule_that_calls_for_it():
    """Whoever changes what a Flush carries has to edit that line, and not the check that all packets share."""
    who, other = Address.parse("1.1"), Address.parse("2.1")
    rules = FlushRules(who, dict, {}, set())
    rules.told(View(id=1, members=(who, other)), (who, other))
    with pytest.raises(WrongStep) as raised:
        rules.check_nothing_is_due()
    calls_for_it, checks_it = lines_named_in(reports.report(raised.value, [], ""))
    assert 'must_send("Flush!Forward"' in calls_for_it
    assert "does not send" in checks_it


def cited_sources():
    """The texts that stand first in a check of a step, and all others that look like a definition of a module."""
    for path in (ROOT / "tests" / "models" / "protocols").glob("*/*.py"):
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.Call) and getattr(node.func, "id", "") in CHECKS:
                choices = [node.args[0].body, node.args[0].orelse] if type(node.args[0]) is ast.IfExp else node.args[:1]
                yield from (each.value for each in choices if isinstance(each, ast.Constant))
            if isinstance(node, ast.Constant) and re.fullmatch(r"[A-Z]\w+![A-Z]\w*", str(node.value)):
                yield node.value


def test_each_step_rule_cites_a_definition_a_class_or_a_page_that_exists():
    modules = {path.stem: path for path in (ROOT / "spec").glob("*/*.tla")}
    paths = [path for package in ("protocols", "site") for path in (ROOT / "src" / "vsync" / package).rglob("*.py")]
    code = "".join(path.read_text(encoding="utf-8") for path in paths)

    def exists(source):
        if source.endswith(".md"):
            return (ROOT / "docs" / source).is_file()
        if "!" not in source:
            return all(re.search(rf"^ *(class|def) {re.escape(name)}\b", code, re.M) for name in source.split("."))
        module, _, name = source.partition("!")
        return module in modules and re.search(rf"^{name}\b.*==", modules[module].read_text(encoding="utf-8"), re.M)

    sources = set(cited_sources())
    assert [source for source in sorted(sources) if not exists(source)] == []
