"""Runs that earlier releases have saved, in version 1 or 2, still replay."""

import json
import sys

import pytest

from support import gossip_node
from support.log_node import log_nodes, log_program
from support.paths import DATA
from vsync.conform import Scenario, Settings, run_scenario
from vsync.conform.results import play

RELEASED = DATA / "0.3.0" / "conform"


@pytest.mark.parametrize(("name", "rule"), [("causal", "Causal"), ("crash", "MulticastLiveness"), ("restart", None)])
def test_a_run_of_version_1_replays_as_recorded(vsync, program, name, rule):
    command = program() if rule else [sys.executable, gossip_node.__file__, "reset", "restart"]
    assert vsync("replay", str(RELEASED / f"{name}.jsonl"), "--json", "--", *command) == (1 if rule else 0)
    assert vsync.json["as_recorded"]
    assert (vsync.json["failure"] or {}).get("rule") == rule


def test_a_run_of_version_2_replays_as_recorded(vsync):
    saved = DATA / "0.12.0" / "conform" / "log.jsonl"
    assert vsync("replay", saved, "--json", "--", *log_program("proposes twice")) == 1
    assert vsync.json["as_recorded"]
    assert vsync.json["failure"]["rule"] == "AtMostOnce"


@pytest.mark.parametrize(("seed", "of_n1"), [(0, 1000), (7, 701_000)])
def test_a_saved_run_has_its_seed_and_one_without_gives_the_nodes_their_old_seeds(seed, of_n1):
    result = play(log_nodes(), Settings(level="log"), Scenario(3, (), seed))
    saved = json.loads(result.trace().partition(b"\n")[0])["configuration"]["conform"]
    assert json.loads(result.steps[0].line)["body"]["seed"] == of_n1
    assert (saved["version"], saved["scenario"].get("seed")) == (3, seed or None)


def test_a_program_of_a_level_of_multicasts_is_told_version_1(program):
    result = run_scenario(program(), Settings(level="fifo"), Scenario(2, ()))
    assert json.loads(result.steps[0].line)["body"]["version"] == 1
