"""A gap in a log hides only what it can hide: it makes no correct run violated, and no split brain correct."""

import json
from collections import Counter
from collections.abc import Iterator
from itertools import permutations
from pathlib import Path
from random import Random
from typing import NamedTuple
from unittest.mock import patch

import pytest

from support import effort
from support.lost_lines import Logs, correct_run, cut, trimmed, write
from vsync.check import CheckResult, check_file, file_check
from vsync.files.locate import traces_directory

SEEDS = effort.seeds(80, 2000)


class Install(NamedTuple):
    """An install, with its place in its log, and that of the install from which its process moves there, if any."""

    process: str
    group: str
    number: int
    place: int
    source: int | None


def checked(path: Path, seed: int) -> CheckResult:
    """Check a trace; half of them as if they were long, so that the prefilter decides what the checker sees."""
    if seed % 4 < 2:
        return check_file(path)
    with patch.multiple(file_check, UNFILTERED_MAX=0, WHOLE_MAX=0):
        return check_file(path)


def installs_in(logs: Logs) -> Iterator[Install]:
    for process, log in logs.items():
        latest: dict[str, int | None] = {}
        for place, line in enumerate(log):
            if line["event"] == "install":
                yield Install(process, line["group"], line["view"]["id"], place, latest.get(line["group"]))
            if line["event"] in ("install", "leave"):
                latest[line["group"]] = place if line["event"] == "install" else None


def alone(logs: Logs, install: Install, number: int) -> Logs:
    """Return the logs in which the process installs a view of its own instead, and then writes nothing more."""
    log = logs[install.process]
    instead = log[install.place] | {"view": {"id": number, "members": [install.process]}}
    return logs | {install.process: [*log[: install.place], instead]}


def test_the_runs_are_correct_and_have_several_groups_joins_leaves_and_crashes(tmp_path: Path) -> None:
    """That is true of the simulated runs, and of the drawn ones."""
    for seeds in (SEEDS[::2], SEEDS[1::2]):
        kinds = Counter[str]()
        for logs in {str(each): each for each in map(correct_run, seeds)}.values():
            result = check_file(write(tmp_path / "t.jsonl", logs))
            assert result.holds, result.verdict
            assert result.counts.groups > 1
            kinds.update(line["event"] for log in logs.values() for line in log)
            kinds["entry"] += sum(each.number > 1 and each.source is None for each in installs_in(logs))
        assert all(kinds[kind] for kind in ("entry", "leave", "crash", "deliver", "safe"))


def test_the_cut_logs_of_a_correct_run_are_never_violated(tmp_path: Path) -> None:
    """Each log may lose its beginning, its end, a piece or all, and a header or a mark declares that."""
    for seed in SEEDS:
        result = checked(write(tmp_path / "t.jsonl", *cut(correct_run(seed), Random(seed))), seed)
        assert not result.violations, seed


def test_logs_that_are_cut_at_both_ends_without_a_declaration_are_never_violated(tmp_path: Path) -> None:
    """They are undecided at worst. Taken for complete, many are violated."""
    taken_literally = 0
    for seed in SEEDS:
        path = write(tmp_path / "t.jsonl", trimmed(correct_run(seed), Random(seed)))
        assert not checked(path, seed).violations, seed
        taken_literally += seed % 8 == 1 and not check_file(path, complete=True).accepted
    assert taken_literally


def test_what_a_bad_trace_shows_stays_violated_if_its_logs_are_called_incomplete(tmp_path: Path) -> None:
    """Those that hold need a crash to show what its process lacked, or a log to show that nothing came before it."""
    holding = Counter[str]()
    for path in sorted(traces_directory().glob("bad/*/*.jsonl")):
        header, _, events = path.read_text(encoding="utf-8").partition("\n")
        (tmp_path / "t.jsonl").write_text(f"{json.dumps(json.loads(header) | {'incomplete': True})}\n{events}")
        holding[path.parent.name] += check_file(tmp_path / "t.jsonl").holds
    assert +holding == {
        "agreement_on_successors": 1,
        "clean_failure_across_groups": 3,
        "delivery_integrity": 1,
        "failure_order": 5,
        "primary_component_membership": 3,
        "safe_indication": 6,
    }


def two_lists(logs: Logs, chance: Random) -> tuple[Logs, str, dict[str, range]] | None:
    """Give two installs of one number different members. Return the logs, the group, and the places of the two."""
    pairs = [
        (one, other)
        for one, other in permutations(installs_in(logs), 2)
        if (one.group, one.number) == (other.group, other.number)
    ]
    if not pairs:
        return None
    one, other = chance.choice(pairs)
    kept = {each.process: range(each.place, each.place + 1) for each in (one, other)}
    return alone(logs, other, other.number), one.group, kept


def two_successors(logs: Logs, chance: Random) -> tuple[Logs, str, dict[str, range]] | None:
    """Let two processes go from one view to different ones. Return the logs, the group, and the places of the moves."""
    moves = [each for each in installs_in(logs) if each.source is not None]
    pairs = [
        (one, other)
        for one, other in permutations(moves, 2)
        if (one.group, one.number) == (other.group, other.number)
        and logs[one.process][one.source]["view"] == logs[other.process][other.source]["view"]
    ]
    if not pairs:
        return None
    one, other = chance.choice(pairs)
    kept = {each.process: range(each.source, each.place + 1) for each in (one, other)}
    unused_number = max(each.number for each in installs_in(logs)) + 2
    return alone(logs, other, unused_number), one.group, kept


@pytest.mark.parametrize(
    ("split", "guarantee"), [(two_lists, "PrimaryComponentMembership"), (two_successors, "AgreementOnSuccessors")]
)
@pytest.mark.parametrize("is_declared", [True, False])
def test_a_split_brain_stays_violated(tmp_path: Path, split, guarantee: str, is_declared: bool) -> None:
    """The cuts are anywhere but in the two installs, or within the two moves."""
    for seed in SEEDS:
        chance = Random(seed)
        runs = map(correct_run, range(seed, seed + 100))  # a rare run has no two such installs
        logs, group, kept = next(filter(None, (split(each, chance) for each in runs)))
        left, incomplete = cut(logs, chance, kept)
        result = checked(write(tmp_path / "t.jsonl", left, incomplete if is_declared else ()), seed)
        assert result.verdict.startswith("violated"), seed
        assert (group, guarantee) in result.first_events, seed
