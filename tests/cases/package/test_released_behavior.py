"""The traces and recordings of each release still open, and the commands' `--json` has what the last one's had.

`support.releases` has stored them. If one of these tests fails, change the code, and not what is stored. After a change
of a protocol, "Landing a change" in the contributors' manual says how.
"""

import json

import pytest

from support.effort import sample
from support.paths import DATA, ROOT, of_each_release
from support.released_outputs import facts, facts_of, lost
from support.releases import OUTPUTS, unpack_files

RELEASES = [release for release in of_each_release("{}.tar.xz") if release not in ("0.4.0", "0.5.0")]
"""The archives of those two have only journals, which `test_released_journals.py` replays."""
SAMPLES = json.loads(OUTPUTS.read_bytes())
MARKS = {"specification": [pytest.mark.java], "cluster": [pytest.mark.sockets]}

ROW_OF_RECORDINGS = "a site has other effects for the same inputs"
ROW_OF_SIMULATIONS = "users have to act on the change"
LANDING = """\
Your code does not repeat {what} of {release}. That matters only for landing a change, and not for an experiment.
If you have changed a protocol on purpose, this row of docs/contributing/index.md#landing-a-change applies:
"{row}". {remedy}

For users, the replay says:
{output}"""


@pytest.mark.parametrize("name", [pytest.param(name, marks=MARKS.get(name, [])) for name in SAMPLES])
def test_the_commands_write_the_same_keys_and_verdicts(name, tmp_path, monkeypatch):
    """They may add keys. If users gain by a loss, give the changelog its upgrade step, and delete the stored fact."""
    monkeypatch.chdir(unpack_files(RELEASES[-1], tmp_path))
    stored = SAMPLES[name]
    losses = {command: lost(stored[command], present) for command, present in facts_of(stored).items()}
    assert {command: gone for command, gone in losses.items() if gone} == {}


def test_a_lost_key_another_type_and_another_verdict_are_noticed():
    stored = list(facts({"error": None, "files": [{"holds": True, "steps": 3}]}))
    assert lost(stored, list(facts({"error": "a", "files": [{"holds": True, "steps": 4.5, "new": 1}]}))) == []
    changed = list(facts({"files": [{"holds": False, "steps": "3"}]}))
    assert lost(stored, changed) == [".error", ".files[0].holds = true", ".files[].steps: number"]


@pytest.mark.parametrize("release", RELEASES)
def test_its_traces_open_and_hold(release, tmp_path, vsync):
    logs = sorted(unpack_files(release, tmp_path).glob("*/logs"))
    assert logs
    for arguments in (*(("--merge", each) for each in logs), (tmp_path / "simulated.jsonl",)):
        assert vsync("check", *arguments) == 0, vsync.out + vsync.err


@pytest.mark.parametrize("release", RELEASES)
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


def test_a_replay_leaves_out_what_an_old_trace_does_not_record(vsync):
    """That of 0.5.0 has no calls, no contents, and no argument `older` in its steps. The run is the same even so."""
    assert vsync("replay", DATA / "0.5.0" / "simulated.jsonl.gz", "--json") == 0
    assert vsync.json["result"] == "exact"


def test_the_manual_has_the_rows_to_which_a_failing_replay_points():
    landing = (ROOT / "docs/contributing/index.md").read_text(encoding="utf-8").partition("# Landing a change\n")[2]
    assert f"\n| {ROW_OF_RECORDINGS}" in landing
    assert f"\n| {ROW_OF_SIMULATIONS}" in landing


@pytest.mark.java
@pytest.mark.parametrize("release", sample(RELEASES, RELEASES[0]))
def test_tlc_checks_and_accepts_each_step_of_its_traces(release, tmp_path, vsync):
    logs = sorted(unpack_files(release, tmp_path).glob("*/logs"))
    assert vsync("check", "--spec", "--cores", "1", "--json", *logs, tmp_path / "simulated.jsonl") == 0, vsync.out
    results = [each["spec"] for each in vsync.json["files"]]
    assert len(results) > len(logs) > 0
    assert all(each["accepted"] and each["steps"] for each in results)
    assert sum(each["unjudged"] for each in results) <= 1  # the added node starts before it knows the list of nodes
