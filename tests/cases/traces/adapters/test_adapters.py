"""The logs of Corosync, JGroups and Spread are converted to traces."""

from __future__ import annotations

import gzip
import os
from itertools import permutations
from pathlib import Path

import pytest

from vsync.check.checker import check_file
from vsync.files.locate import traces_directory
from vsync.traces.adapters.notes import events_of

RECORDINGS = Path(os.environ.get("VSYNC_RECORDINGS") or traces_directory() / "foreign")
"""To test logs that you have recorded yourself, put them into a folder like `traces/foreign`, and name that."""


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def by_a_plain_loop(folder: Path) -> dict[str, bool]:
    """Which guarantees the raw logs break. This uses nothing of vsync."""
    sent, got, view_of, moves, past = set(), {}, {}, {}, {}
    for log in folder.glob("*.log"):
        view, views, since, seen = None, [], set(), {}
        for what, *words in (line.split()[2:] for line in log.read_text().splitlines()):
            if what == "me":
                got[me := words[0]] = []
            elif what == "send":
                sent.add((me, int(words[0])))
                past[me, int(words[0])] = dict(seen)
            elif what == "deliver":
                got[me].append(message := (words[0], int(words[1])))
                since.add(message)
                seen[words[0]] = message[1]
                view_of.setdefault(message, set()).add(view)
            else:
                views.append(frozenset(words))
                before, view = view, (views[-1], views.count(views[-1]))
                moves.setdefault((before, view), []).append(since if before else set())
                since = set()
    broken = dict.fromkeys(("FIFO", "Causal"), False)
    for messages in got.values():
        last, needed = {}, {}
        for sender, number in messages:
            broken["FIFO"] |= number < last.get(sender, 0)
            broken["Causal"] |= number <= needed.get(sender, 0)
            last[sender] = number
            needed |= {who: max(n, needed.get(who, 0)) for who, n in past[sender, number].items()}
    shared = {(p, q): [*filter({*got[q]}.__contains__, got[p])] for p, q in permutations(got, 2)}
    return broken | {
        "DeliveryIntegrity": not view_of.keys() <= sent,
        "NoDuplication": any(len({*each}) < len(each) for each in got.values()),
        "InitialViewEvent": any(None in each for each in view_of.values()),
        "SameViewDelivery": any(len(each) > 1 for each in view_of.values()),
        "VirtualSynchrony": any(each != sets[0] for sets in moves.values() for each in sets),
        "StrongTotalOrder": "corosync" in folder.parts and any(shared[p, q] != shared[q, p] for p, q in shared),
    }


@pytest.mark.parametrize("fault", ["steady", "killed", "join", "partition"])
@pytest.mark.parametrize("system", ["corosync", "jgroups"])
def test_real_recordings_are_checked_as_by_a_plain_loop(vsync, system: str, fault: str) -> None:
    """Each system keeps its own profile. JGroups does not always keep that of Corosync."""
    assert vsync("import", system, RECORDINGS / system / fault, "-o", "t.jsonl") == vsync("check", "t.jsonl") == 0
    found = {name for _, name in check_file("t.jsonl", profile="same-view").first_events}
    expected = by_a_plain_loop(RECORDINGS / system / fault)
    assert {name: name in found for name in expected} == expected


def test_two_lines_swapped_in_a_real_log_are_found_where_they_stand(vsync) -> None:
    """The sentence has file, line and time. The logs are packed, and have the line ends of Windows."""
    for log in (RECORDINGS / "corosync" / "steady").glob("*.log"):
        lines = log.read_text().splitlines()
        if log.stem == "2":
            one, two = ([k for k, line in enumerate(lines) if f"deliver {node}/" in line][-2] for node in "13")
            lines[one], lines[two], where = lines[two], lines[one], f"2.log.gz:{one + 1}, {lines[two].split()[0]}]"
        Path(f"{log.name}.gz").write_bytes(gzip.compress("\r\n".join([*lines, ""]).encode("utf-8-sig")))
    assert vsync("import", "corosync", ".", "-o", "t.jsonl") == 0
    assert "StrongTotalOrder" in {each.guarantee for each in check_file("t.jsonl").violations}
    assert any(where in each.sentence for each in check_file("t.jsonl").violations)


def test_what_spuser_prints(vsync) -> None:
    """Two clients are partitioned and merge, and only the first notices. Then they deliver in two orders."""

    def view(number: int, members: str, me: str) -> str:
        listed = "".join(f"\t#{each}#host\n" for each in members)
        return (
            f"User> \n====\nReceived REGULAR membership for group g with {len(members)} members, where I am member "
            f"{members.index(me)}:\n{listed}grp id is -1 {number} 1\nDue to NETWORK change with 2 VS sets\n"
            f"LOCAL VS set 0 has 1 members:\n\t#{me}#host\n"
        )

    said = "received AGREED message from #a#host, of type 1, (endian 0) to 1 groups \n(2 bytes): {}\n\n".format
    signal = "received TRANSITIONAL membership for group g\n"
    Path("a.log").write_text(view(5, "ab", "a") + signal + view(6, "a", "a") + view(7, "ab", "a") + said(1) + said(2))
    for order, broken in (("12", []), ("21", ["StrongTotalOrder"])):
        Path("b.log").write_text(view(5, "ab", "b") + view(7, "ab", "b") + "".join(map(said, order)))
        assert vsync("import", "spread", ".", "-o", "t.jsonl") == 0
        assert [each.guarantee for each in check_file("t.jsonl").violations] == broken
    for lost in said(3).replace("AGREED", "UNRELIABLE"), said(3).partition("(2")[0]:
        Path("b.log").write_text(view(5, "ab", "b") + lost)
        assert vsync("import", "spread", ".", "-o", "t.jsonl", "--json") == 2
        assert "1 line, from b.log:10 on" in vsync.json["unused"]["skipped-lines"]
    assert vsync("import", "corosync", ".", "-o", "none.jsonl") == 2
    assert not Path("none.jsonl").exists()


def test_a_log_that_is_cut_in_a_time_stamp_is_torn(tmp_path):
    (log := tmp_path / "a.log").write_text("12:00 vsync: me a\n12:01 vsync: view 0 a\n12:")
    assert [*events_of([str(log)], numbered=True, primitive="cbcast")][-1].get("label") == "torn"


NOTES = ["vsync: me a", "vsync: view 0 a", "vsync: send 1", "vsync: deliver a 1"]


def write_log(name: str, lines: list[str], form: str = "%s") -> None:
    Path(name).write_text("".join(form % line + "\n" for line in lines))


def test_a_refused_import_writes_nothing_to_a_pipe(vsync):
    """The next command would pass the beginning of the trace."""
    write_log("a.log", NOTES)
    assert vsync("import", "jgroups", "a.log", "-o", "-") == 0
    assert "end of log" in vsync.out
    write_log("a.log", [*NOTES, "vsync: snd 2"])
    assert vsync("import", "jgroups", "a.log", "-o", "-") == 2
    assert not vsync.out


@pytest.mark.parametrize(("between", "code"), [([], 1), (["cron[2]: tick"], 0), (["-- MARK --"], 0)])
def test_a_duplicate_that_syslogd_has_only_counted_is_found(vsync, between, code):
    lines = [*(f"app[1]: {note}" for note in NOTES), *between, "last message repeated 2 times"]
    write_log("a.log", lines, "Jan  1 10:00:00 north %s")
    assert vsync("import", "jgroups", "a.log", "-o", "t.jsonl") == 0
    assert vsync("check", "t.jsonl") == code


@pytest.mark.parametrize(("system", "view"), [("jgroups", "view 2"), ("corosync", "view")])
def test_a_restart_in_a_missing_file_is_not_blamed_on_the_old_process(vsync, system, view):
    write_log("a.log.2", ["vsync: me 1/7"])
    for member, code in ("1/7", 0), ("1/8", 2):
        write_log("a.log", [f"{view} {member}", "send 1", f"deliver {member} 1"], "vsync: %s")
        assert vsync("import", system, "a.log", "a.log.2", "-o", "t.jsonl", "--allow", "gaps") == code
    assert "may have restarted" in vsync.err


def test_a_note_in_json_may_follow_the_time_that_docker_adds(vsync):
    write_log("a.log", NOTES, '2026-01-01T10:00:00.1Z {"msg": "%s"}')
    assert vsync("import", "jgroups", "a.log", "-o", "t.jsonl") == vsync("check", "t.jsonl") == 0
