"""Each release's defaults and `--json` output stay as they were, and the files that it has written still work.

`support.releases` has stored them. If one of these tests fails, change the code, and not what is stored. After a change
of a protocol, "Landing a change" in the contributors' manual says how.
"""

import json

import pytest

from support.effort import sample
from support.paths import ROOT, of_each_release
from support.released_defaults import present_defaults
from support.released_outputs import facts, facts_of, lost
from support.releases import DEFAULTS, unpack_files

OUTPUTS = of_each_release("{}.outputs.json")
MARKS = {"specification": [pytest.mark.java], "cluster": [pytest.mark.sockets]}
OLDEST, *_, NEWEST = OUTPUTS

ROW_OF_RECORDINGS = "a site has other effects for the same inputs"
ROW_OF_SIMULATIONS = "users have to act on the change"
LANDING = """\
Your code does not repeat {what} of {release}. That matters only for landing a change, and not for an experiment.
If you have changed a protocol on purpose, this row of docs/contributing/index.md#landing-a-change applies:
"{row}". {remedy}

For users, the replay says:
{output}"""


def samples():
    """The gate checks each fact once. An older sample whose facts the newest release has too is in the long tier."""
    newest = json.loads(OUTPUTS[NEWEST].read_bytes())
    for release, path in OUTPUTS.items():
        for name, stored in json.loads(path.read_bytes()).items():
            has_more = any(lost(stored[command], newest.get(name, {}).get(command, [])) for command in stored)
            tier = [] if release == NEWEST or has_more else [pytest.mark.long]
            yield pytest.param(release, stored, id=f"{release}-{name}", marks=MARKS.get(name, []) + tier)


@pytest.mark.main
def test_no_default_has_changed():
    """A program that leaves out an argument relies on its value. Offer another behavior as an option."""
    stored, present = json.loads(DEFAULTS.read_bytes()), present_defaults()
    assert {name: f"{was} is now {present.get(name)}" for name, was in stored.items() if present.get(name) != was} == {}


@pytest.mark.parametrize(("release", "stored"), list(samples()))
def test_the_commands_write_the_same_keys_and_verdicts(release, stored, tmp_path, monkeypatch):
    """They may add keys."""
    monkeypatch.chdir(unpack_files(release, tmp_path))
    losses = {command: lost(stored[command], present) for command, present in facts_of(stored).items()}
    assert {command: gone for command, gone in losses.items() if gone} == {}


def test_a_lost_key_another_type_and_another_verdict_are_noticed():
    stored = list(facts({"error": None, "files": [{"holds": True, "steps": 3}]}))
    assert lost(stored, list(facts({"error": "a", "files": [{"holds": True, "steps": 4.5, "new": 1}]}))) == []
    changed = list(facts({"files": [{"holds": False, "steps": "3"}]}))
    assert lost(stored, changed) == [".error", ".files[0].holds = true", ".files[].steps: number"]


@pytest.mark.parametrize("release", OUTPUTS)
def test_its_recordings_and_its_simulated_run_replay(release, tmp_path, vsync):
    """Many correct changes of a protocol fail nothing else, so `.ci/run` runs this before its slow parts."""
    recordings = sorted(unpack_files(release, tmp_path).glob("*/recordings"))
    assert recordings

    def replay(path, **words):
        __tracebackhide__ = True
        if vsync("replay", path) != 0:
            pytest.fail(LANDING.format(release=release, output=vsync.out + vsync.err, **words), pytrace=False)

    for path in recordings:
        remedy = "Raise WIRE_VERSION, and keep the old rule for older recordings."
        replay(path, what="a recording", row=ROW_OF_RECORDINGS, remedy=remedy)
    remedy = (
        "The simulator has only today's rules. So if the run departs without a fault, say in the\n"
        "changelog that older simulated runs may, and let this test expect exit code 2 for this one."
    )
    replay(tmp_path / "simulated.jsonl", what="the simulated run", row=ROW_OF_SIMULATIONS, remedy=remedy)


def test_the_manual_has_the_rows_to_which_a_failing_replay_points():
    landing = (ROOT / "docs/contributing/index.md").read_text(encoding="utf-8").partition("# Landing a change\n")[2]
    assert f"\n| {ROW_OF_RECORDINGS}" in landing
    assert f"\n| {ROW_OF_SIMULATIONS}" in landing


@pytest.mark.java
@pytest.mark.parametrize("release", sample(OUTPUTS, OLDEST))
def test_tlc_checks_and_accepts_each_step_of_its_traces(release, tmp_path, vsync):
    logs = sorted(unpack_files(release, tmp_path).glob("*/logs"))
    assert vsync("check", "--spec", "--cores", "1", "--json", *logs, tmp_path / "simulated.jsonl") == 0, vsync.out
    results = [each["spec"] for each in vsync.json["files"]]
    assert len(results) > len(logs) > 0
    assert all(each["accepted"] and each["steps"] for each in results)
    assert sum(each["unjudged"] for each in results) <= 1  # the added node starts before it knows the list of nodes
