"""A violation decides the exit code, whatever else has no verdict."""

import json
from itertools import permutations

from vsync.cli.modelcheck.verify_steps import FixedRun, StepsReport
from vsync.cli.outcome import Exit


def test_a_violation_outweighs_no_verdict_and_that_outweighs_a_pass():
    assert {Exit.worst(order) for order in permutations(Exit)} == {Exit.VIOLATED}
    assert Exit.worst([Exit.HOLDS, Exit.NOT_CHECKED, Exit.HOLDS]) is Exit.NOT_CHECKED
    assert Exit.worst([]) is Exit.HOLDS


def test_a_fixed_run_of_verify_that_fails_gives_1_although_tlc_could_not_check_the_others():
    def exit_with(error):
        runs = [FixedRun(name="join", error=error)]
        return StepsReport(runs=runs, findings=["the steps could not be checked"], is_unusable=True).exit

    assert (exit_with(""), exit_with("an assertion fails")) == (Exit.NOT_CHECKED, Exit.VIOLATED)


def test_a_violated_trace_beside_an_undecided_one_gives_1(vsync, tmp_path):
    for run, members, deliveries in (("twice", ["a"], 2), ("lacks-a-log", ["a", "b"], 1)):
        lines = [
            {"format": "vsync-trace", "version": 1, "run": run},
            {"event": "install", "process": "a", "view": {"id": 1, "members": members}},
            {"event": "multicast", "process": "a", "message": "m"},
            *[{"event": "deliver", "process": "a", "message": "m"}] * deliveries,
        ]
        (tmp_path / f"{run}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    assert vsync("check", tmp_path / "lacks-a-log.jsonl") == 2
    assert vsync("check", tmp_path, "--json") == 1
    assert vsync.json["verdict"] == "violated"
