"""A loss excuses only what it could contain: the checker against an oracle that searches for the lost lines."""

from collections import Counter
from pathlib import Path
from random import Random
from unittest.mock import patch

from support import effort
from support.changed_runs import changed, cut, from_first_views, small_run
from support.completions import is_explained
from support.lost_lines import Logs, write
from vsync.check import CheckResult, check_file, file_check

RECORDS = ["install", "multicast", "deliver", "crash", "leave", "safe"]
ALLOWED = ([], ["gaps"], ["missing-logs"], ["gaps", "missing-logs"])
OPTIONS = [{"allow": allow, "ends_early": ends_early} for allow in ALLOWED for ends_early in (False, True)]
HOLDING_MAX = 0.01
"""The share of unexplained runs that may hold. The checker has rules, and does not search as the oracle does."""


def results(path: Path, logs: Logs, seed: int) -> list[CheckResult]:
    """Check the logs with each of the `OPTIONS`; half of them as if they were long, so that the prefilter decides."""
    write(path, logs, records=RECORDS)
    limits = {"UNFILTERED_MAX": file_check.UNFILTERED_MAX} if seed % 2 else {"UNFILTERED_MAX": 0, "WHOLE_MAX": 0}
    with patch.multiple(file_check, **limits):
        return [check_file(path, **options) for options in OPTIONS]


def outcome(path: Path, seed: int) -> str:
    """Return what the oracle and the checker say about a run with one changed event and cut logs."""
    chance = Random(seed)
    logs = cut(changed(small_run(chance), chance), chance)
    if not logs:
        return "empty"
    found = results(path, logs, seed)
    violated = [options for options, result in zip(OPTIONS, found, strict=True) if result.violations]
    if is_explained(logs, before_crashes=True):
        # Only `ends_early` says that lines may be missing before a crash.
        is_wrong = any(options["ends_early"] for options in violated) or (violated and is_explained(logs))
        return "explained, but violated" if is_wrong else "explained"
    if not any(result.holds for result in found):
        return "unexplained"
    if is_explained(from_first_views(logs), before_crashes=True):
        return "explained from the first views on"
    return "unexplained, but holds"


def test_lost_lines_excuse_exactly_what_they_explain(tmp_path: Path) -> None:
    """What the oracle explains is never violated, and what it cannot explain holds under no option.

    The checker may take the lines before the first view of a log as lost. In the gate, no other run holds.
    """
    outcomes = {seed: outcome(tmp_path / "t.jsonl", seed) for seed in effort.seeds(30, 1500)}
    counts = Counter(outcomes.values())
    assert [seed for seed, each in outcomes.items() if each == "explained, but violated"] == []
    holding = [seed for seed, each in outcomes.items() if each == "unexplained, but holds"]
    assert len(holding) <= HOLDING_MAX * counts["unexplained"], holding
    assert min(counts["explained"], counts["unexplained"]) > len(outcomes) / 4


def test_the_oracle_explains_the_cut_logs_of_a_correct_run(tmp_path: Path) -> None:
    """They also hold for the checker once all losses are allowed, unless too little is left to check."""
    for seed in effort.seeds(15, 300):
        chance = Random(seed)
        logs = cut(small_run(chance), chance)
        assert is_explained(logs), seed
        found = results(tmp_path / "t.jsonl", logs, seed)
        assert not any(result.violations for result in found), seed
        assert not found[-1].conflicts, seed
