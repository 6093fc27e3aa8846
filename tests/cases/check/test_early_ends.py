"""One rule for a log that ends early: what is missing violates nothing, and what is known to be lost is undecided."""

import asyncio
import gzip
import json
import shutil
from functools import partial
from pathlib import Path
from random import Random
from unittest.mock import patch

import pytest

from support import effort
from support.cut_logs import chatter, checked, cut, evidence, planted
from support.short_logs import trace
from vsync.check import check_file
from vsync.check.guarantees.properties import GUARANTEES
from vsync.check.results import TlcCheckResult
from vsync.errors import InputError
from vsync.modelcheck.validation.agreement import SpecCheckResult
from vsync.modelcheck.validation.protocol import ProtocolResult
from vsync.testing import History, simulate
from vsync.traces.ends import end_mark
from vsync.traces.recorder import Recorder

CUTS = effort.seeds(8, 40)
END = b'"end of log"'


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def run_of_nodes(folder: Path, **settings) -> dict[str, bytes]:
    """Run three nodes, of which one crashes and returns. Return their traces; their recordings are in `folder`."""
    logs = {}

    async def crash_and_restart(cluster) -> None:
        logs["folder"] = cluster._folder
        await cluster.ready()
        await asyncio.sleep(0.5)
        cluster.crash(3)
        await asyncio.sleep(1)
        cluster.start(3)

    def keep(_) -> None:
        logs["files"] = {path.name: path.read_bytes() for path in sorted(logs["folder"].glob("*.jsonl"))}

    simulate(chatter, seed=1, faults=crash_and_restart, seconds=4, record=folder, on_trace=keep, **settings)
    return logs["files"]


@pytest.fixture(scope="module")
def run(tmp_path_factory) -> tuple[dict[str, bytes], Path]:
    folder = tmp_path_factory.mktemp("recordings")
    return run_of_nodes(folder), folder


def killed(data: bytes) -> bytes:
    """Return a trace as a kill would have left it: without the crashes at its end, and without its end mark."""
    return b"".join(line for line in data.splitlines(keepends=True) if b'"crash"' not in line and END not in line)


def save(logs: dict[str, bytes]) -> None:
    for name, data in logs.items():
        Path(name).write_bytes(data)


# -- Traces of nodes


def test_a_closed_run_holds_without_a_remark(run, tmp_path) -> None:
    """The run that the other tests cut has every kind of multicast. Its end marks count as no events."""
    result, text = checked(run[0], tmp_path), b"".join(run[0].values())
    assert (result.holds, result.notes, result.ends_early) == (True, (), ())
    assert all(word in text for word in (b'"cbcast"', b'"abcast"', b'"uniform"', b'"gbcast"', b'"to"', b'"leave"'))
    assert result.counts.events == text.count(b'"event"') - len(run[0])


def test_a_killed_cluster_passes_and_its_logs_are_named(vsync, run) -> None:
    """Unless the user knows that they lack nothing."""
    save({name: killed(data) if name == "1.jsonl" else data for name, data in run[0].items()})
    assert vsync("check", ".") == 0
    assert "1.jsonl has no end mark" in vsync.out
    save({name: killed(data) for name, data in run[0].items()})
    assert vsync("check", ".", "--json") == 0
    assert vsync.json["files"][0]["judgement"]["ends_early"] == [*run[0]]


@pytest.mark.parametrize("rotate_bytes", [0, 6000])
def test_a_correct_run_is_not_violated_wherever_its_logs_are_cut(run, tmp_path, rotate_bytes) -> None:
    """Each log, and each part, is cut at a byte of its own."""
    logs = run_of_nodes(tmp_path, rotate_bytes=rotate_bytes, rotate_files=0) if rotate_bytes else run[0]
    for seed in CUTS:
        chance = Random(seed)
        result = checked({name: cut(data, chance) for name, data in logs.items()}, tmp_path)
        assert not result.violations, seed
        assert result.ends_early


def test_a_violation_before_the_cuts_is_still_found(run, tmp_path) -> None:
    """The logs are cut anywhere after the events that show it."""
    found = set()
    for seed in CUTS:
        chance = Random(seed)
        logs = planted(run[0], chance)
        if (whole := checked(logs, tmp_path)).violations:
            sizes = evidence(logs, whole)
            result = checked({name: cut(data, chance, sizes[name]) for name, data in logs.items()}, tmp_path)
            assert result.violations, (seed, whole.violations[0])
            found.add(whole.violations[0].guarantee)
    assert len(found) >= 3


@pytest.mark.parametrize(
    ("lose", "phrase"),
    [
        (lambda data: killed(data)[:-9], "the last line of 2.jsonl is cut off"),
        (lambda data: gzip.compress(data)[:-300], "the compressed data of 2.jsonl is cut off"),
        (lambda data: data.replace(END, b'"continued in the next part"'), "the next part of 2.jsonl is missing"),
    ],
)
def test_a_known_loss_is_undecided_unless_allowed(vsync, run, lose, phrase) -> None:
    """The merged trace gets the same verdict, from the command and from Python."""
    save({**run[0], "2.jsonl": lose(run[0]["2.jsonl"])})
    assert vsync("check", "--merge", *run[0], "-o", "all", "--complete") == 2
    assert phrase in " ".join(vsync.out.split())
    assert check_file("all").unused == {"cut-off": phrase}
    assert check_file("all", allow=["cut-off"]).holds


@pytest.mark.parametrize("size", [0, 20])
def test_a_log_that_is_cut_in_its_header_still_belongs_to_its_run(vsync, run, size) -> None:
    """So the messages of its clients, which are in no view, do not look invented."""
    save({**run[0], "2.jsonl": run[0]["2.jsonl"][:size]})
    assert vsync("check", ".", "--allow", "cut-off", "--allow", "missing-logs") == 0
    assert "2.jsonl is cut off in its header" in " ".join(vsync.out.split())


def test_a_process_that_was_killed_before_its_first_event_is_no_missing_log(tmp_path) -> None:
    """But one of a node that has no log at all is."""
    view = {"event": "install", "process": "1.1.1", "view": {"id": 1, "members": ["1.1.1", "2.1.1"]}}

    def log(site: str, *events) -> bytes:
        header = {"format": "vsync-trace", "version": 1, "marks_end": True, "configuration": {"site": site}}
        return "".join(json.dumps(line) + "\n" for line in (header, *events)).encode()

    assert checked({"a": log("1.1", view), "b": log("2.1")}, tmp_path).holds
    assert [*checked({"a": log("1.1", view), "b": log("3.1")}, tmp_path).unused] == ["missing-logs"]


def yield_only(verdict, *arguments, **options):
    """Stands in for TLC's check of one trace."""
    yield 0, verdict


def test_a_step_that_tlc_rejects_after_the_end_of_another_log_is_undecided(vsync, monkeypatch) -> None:
    """It may receive a packet whose sending is missing. A step before that end cannot."""
    for name, clocks in ("a", [1, 4]), ("b", [3, 5]):
        steps = [{"action": "Flush!Forward", "site": name, "clock": clock} for clock in clocks]
        Path(trace(f"{name} 1:ab", name, marks_end=True)).write_text(
            Path(name).read_text() + "".join(json.dumps(step) + "\n" for step in steps)
        )
    for line, options, code in (7, [], 1), (8, [], 2), (8, ["--complete"], 1):
        rejected = ProtocolResult(accepted=False, module="Flush", steps=1, line=line, reason="it is not enabled")
        verdict = SpecCheckResult(service=TlcCheckResult(first_events={}), protocol=rejected)
        monkeypatch.setattr("vsync.cli.traces.check.checked_by_spec", partial(yield_only, verdict))
        assert vsync("check", "--merge", "--spec", "a", "b", *options) == code


# -- Logs of other systems


UNSENT = "p 1:pq !a a b | q 1:pq a"


def test_logs_without_end_marks_are_undecided_until_they_are_declared_cut_or_complete(vsync) -> None:
    """A promise without its mark says the same as the option, and --complete overrules it."""
    trace(UNSENT)
    for command in "check", "explain", "show":
        assert vsync(command, "t.jsonl") == 2
        assert "--complete makes this a violation. If they are cut, pass --ends-early." in " ".join(vsync.out.split())
        assert vsync(command, "t.jsonl", "--complete") == 1
        assert vsync(command, "t.jsonl", "--ends-early") == 0
    assert check_file("t.jsonl", ends_early=True).holds
    assert check_file(trace(UNSENT, marks_end=True)).holds
    assert not check_file("t.jsonl", complete=True).accepted
    with pytest.raises(InputError, match="cannot both"):
        check_file("t.jsonl", complete=True, ends_early=True)


def test_a_process_may_have_lost_its_last_lines_although_its_crash_is_logged() -> None:
    """A supervisor logs the crash, while the process loses what it has buffered."""
    lines = [
        {"event": "deliver", "process": "q", "message": "m", "sender": "p"},
        {"event": "safe", "process": "q", "message": "a"},
    ]
    for line, holds in zip(lines, (True, False), strict=True):
        path = Path(trace("p 1:pq x | q 1:pq !a a"))
        path.write_text(path.read_text() + json.dumps(line) + "\n")
        assert not check_file(path).accepted
        result = check_file(path, ends_early=True)
        assert (result.accepted, result.holds) == (True, holds)


@pytest.mark.parametrize(
    ("sender", "part", "header", "holds"),
    [
        ("p", {}, {}, False),
        ("earlier", {"keeps_all": True}, {}, False),
        ("earlier", {}, {}, True),  # rotation may have removed the log of an earlier start
        ("p", {"part": 2}, {}, True),
        ("p", {}, {"marks_end": None}, True),  # nothing shows that the log is whole
    ],
)
@pytest.mark.parametrize("is_joined", [False, True])
def test_rotation_excuses_only_what_it_may_have_removed(tmp_path, sender, part, header, holds, is_joined) -> None:
    """Each part is declared incomplete, but a log that has all its parts and its end mark lacks nothing."""
    rotated = {"rotated": {"log": "p", "part": 1} | part}
    header = {"run": "r", "marks_end": True, "incomplete": True, "configuration": rotated} | header
    path = Path(trace("p 1:pq !a a | q 1:pq a", "p.jsonl", **header))
    lines = [{"event": "deliver", "process": "q", "message": "m", "sender": sender}, end_mark()]
    path.write_text(path.read_text() + "".join(json.dumps(line) + "\n" for line in lines))
    if is_joined:
        trace("c !b>p", "c.jsonl", run="r")
    assert check_file(tmp_path).holds == holds


@pytest.mark.parametrize(
    ("parts", "allow"),
    [
        ({"p 2:pq !b b": 3, "q 2:pq a b": 1}, []),
        ({"p 3:pqr !b b": 3, "q 2:pq a 3:pqr b": 1, "r 3:pqr b": 1}, []),
        ({"q 2:pq a !b b": 1}, ["missing-logs"]),
        ({"q 2:q a !b b": 1}, []),
    ],
)
def test_a_whole_log_has_no_gap_because_rotation_has_removed_parts_of_another(parts, allow) -> None:
    """The earlier views, and the multicast that q delivers first, were in what p has removed."""
    for log, part in parts.items():
        rotated = {"rotated": {"log": log[0], "part": part}}
        path = Path(trace(log, f"{log[0]}.jsonl", run="r", marks_end=True, incomplete=True, configuration=rotated))
        path.write_text(path.read_text().replace('"a"', '"a", "sender": "p"') + json.dumps(end_mark()) + "\n")
    assert check_file(".", allow=allow).holds


@pytest.mark.parametrize("is_rotated", [False, True])
def test_logs_seem_to_begin_late_whether_or_not_they_are_rotated(is_rotated) -> None:
    """That the node may remove old files makes the check no stricter."""
    for log in "q 2:pqr a !b b 3:qr", "r 2:pqr a b 3:qr":
        part = {"incomplete": True, "configuration": {"rotated": {"log": log[0], "part": 1}}} if is_rotated else {}
        path = Path(trace(log, f"{log[0]}.jsonl", run="r", marks_end=True, **part))
        path.write_text(path.read_text() + json.dumps(end_mark()) + "\n")
    assert check_file(".", allow=["missing-logs", "gaps"]).holds


@pytest.mark.parametrize("is_rotated", [False, True])
@pytest.mark.parametrize(("sender", "begins_late"), [("p", False), ("q", True)])
def test_a_message_of_a_member_without_a_log_shows_no_late_start(is_rotated, sender, begins_late) -> None:
    """The joiner q first delivers a message of p. Only a further one whose sender has a log shows that lines lack."""
    rotated = {"log": "q", "part": 1, "keeps_all": True}
    part = {"incomplete": True, "configuration": {"rotated": rotated}} if is_rotated else {}
    path = Path(trace("q 2:pq a c !b b", "q.jsonl", run="r", marks_end=True, **part))
    text = path.read_text().replace('"a"', '"a", "sender": "p"').replace('"c"', f'"c", "sender": "{sender}"')
    path.write_text(text + json.dumps(end_mark()) + "\n")
    assert not check_file(path).holds
    assert check_file(path, allow=["missing-logs"]).holds is not begins_late
    assert check_file(path, allow=["missing-logs", "gaps"]).holds


MULTICAST = {"event": "multicast", "group": "g", "message": "c"}


def delivery(sender: str, group: str | None = None) -> dict:
    return {"event": "deliver", "group": group, "message": "b", "sender": sender}


@pytest.mark.parametrize(
    ("header", "events_of_q", "begins_late"),
    [
        ({}, [delivery("r"), MULTICAST], True),
        ({}, [delivery("r", "known"), MULTICAST], True),
        ({"records": ["install", "multicast", "deliver"]}, [delivery("r")], True),
        ({"records": ["install", "deliver"]}, [delivery("p", "unknown")], True),
        ({}, [delivery("p"), MULTICAST], False),
        ({}, [delivery("r")], False),  # the system may record no multicasts
        ({"without": ["DeliveryIntegrity"]}, [delivery("r"), MULTICAST], False),
        ({"records": ["install", "deliver"], "profile": "fifo"}, [delivery("p", "unknown")], False),
    ],
)
def test_any_delivery_that_no_missing_log_explains_shows_a_late_start(header, events_of_q, begins_late) -> None:
    """The logs begin with a message of p, whose log is missing. Then q lacks a multicast or a view outside of g."""
    start = [
        {"event": "install", "group": "known", "view": {"id": 1, "members": [*"pqr"]}},
        {"event": "install", "group": "g", "view": {"id": 5, "members": [*"pqr"]}},
        {"event": "deliver", "group": "g", "message": "a", "sender": "p"},
    ]
    lines = [{"format": "vsync-trace", "version": 1, **header}]
    lines += [event | {"process": "q"} for event in start + events_of_q]
    lines += [event | {"process": "r"} for event in start]
    Path("t.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    result = check_file("t.jsonl", allow=["missing-logs"])
    assert not result.violations
    assert result.holds is not begins_late
    assert check_file("t.jsonl", allow=["missing-logs", "gaps"]).holds


@pytest.mark.parametrize("header", [{}, {"incomplete": ["q"]}])
@pytest.mark.parametrize("sender", ["p", "stranger"])
def test_a_missing_log_explains_a_delivery_although_only_views_after_a_gap_name_its_process(header, sender):
    """The log of q begins late, that of p is missing, and a client gets a reply. No view is left before the gaps."""
    lines = [
        {"format": "vsync-trace", "version": 1, **header},
        {"event": "install", "process": "q", "group": "g", "view": {"id": 5, "members": [*"pq"]}},
        {"event": "deliver", "process": "q", "group": "g", "message": "a", "sender": "p"},
        {"event": "multicast", "process": "client", "message": "request", "to": ["p"]},
        {"event": "deliver", "process": "client", "message": "reply", "sender": sender},
    ]
    Path("t.jsonl").write_text("".join(json.dumps(line) + "\n" for line in lines))
    assert check_file("t.jsonl", allow=["missing-logs", "gaps"]).holds


def test_a_recorder_marks_its_end_when_it_is_closed_or_its_process_fails() -> None:
    """Until then, a missing multicast may be yet to come."""
    for name, end in ("closed", Recorder.close), ("failed", Recorder.crash):
        with Recorder(name, "p") as log:
            log.install(1, ["p"])
            log.multicast("a")
            log.deliver("b")
            assert check_file(name).holds
            end(log)
            assert [each.guarantee for each in check_file(name).violations] == ["DeliveryIntegrity"]
        assert Path(name).read_bytes().count(END) == 1


def test_a_merged_trace_marks_its_end_too(vsync) -> None:
    """It has one log after the other, so a cut removes multicasts whose deliveries stay."""
    assert vsync("check", "--merge", trace("p 1:pq !a a b", "p"), trace("q 1:pq !b", "q"), "-o", "all") == 0
    assert not check_file("all").ends_early
    Path("all").write_bytes(b"".join(Path("all").read_bytes().splitlines(keepends=True)[:-2]))
    assert check_file("all").holds


@pytest.mark.parametrize(
    ("logs", "header", "verdict"),
    [
        # A reply to p alone, whose multicast comes after a gap.
        ("p 1:pqr m 2:pq | q 1:pqr 2:pq | r 1:pqr gap !m>p", {}, "holds"),
        ("p 1:pqr m 2:pq | q 1:pqr 2:pq | r 1:pqr gap !m", {}, "violated: VirtualSynchrony"),
        # Nothing says to whom m was addressed.
        ("p 1:pqr !a a m 2:pq | q 1:pqr a 2:pq | r 1:pqr", {}, "undecided: VirtualSynchrony"),
        ("p 1:pqr !a a m 2:pq | q 1:pqr a 2:pq", {"marks_end": False}, "undecided: VirtualSynchrony"),
        ("p 1:pqr !a>p a m 2:pq | q 1:pqr 2:pq", {"marks_end": False}, "undecided: VirtualSynchrony"),
        ("p 1:pqr !a a m 2:pq | q 1:pqr 2:pq | r 1:pqr", {}, "violated: VirtualSynchrony"),
        ("p 1:pqr m 2:pq | q 1:pqr 2:pq | r 1:pqr", {"records": ["deliver"]}, "violated: VirtualSynchrony"),
        ("p 1:pqr m 2:pq | q 1:pqr 2:pq | r 1:pqr", {}, "undecided: VirtualSynchrony"),  # r may continue with !m>p
        # The system may deliver m in a later view, and p may have done so after its log ends.
        ("p 1:p !a a !m 2:p", {"without": ["SendingViewDelivery"]}, "holds"),
        ("p 1:p !a a !m 2:p x", {"without": ["SendingViewDelivery"]}, "violated: Atomicity"),
        ("p 1:p !a a !m 2:p", {}, "violated: Atomicity"),
        ("p 1:pq !a a !m 2:pq x | q 1:pq a 2:pq", {"profile": "same-view", "promises": ["Atomicity"]}, "holds"),
        # The log of q does not begin late, although it begins with a message without a multicast.
        ("p !z>p | q 2:pq m !a a", {}, "holds"),
    ],
)
def test_what_the_missing_end_may_explain(logs, header, verdict) -> None:
    """Nothing is violated that some continuation of the logs would make legal, and everything else is."""
    result = check_file(trace(logs, **{"marks_end": True, **header}), allow=["gaps"] * ("gap" in logs))
    assert result.verdict.startswith(verdict)


@patch.dict(GUARANTEES)  # loading a guarantee registers it
def test_a_custom_guarantee_sees_no_effect_without_its_cause() -> None:
    """It does see what is independent of the missing multicast."""
    Path("causes.py").write_text(
        "def known(events):\n"
        "    sent = {each.message for each in events if each.kind == 'multicast'}\n"
        "    for each in events:\n"
        "        if each.kind == 'deliver' and (each.message not in sent or each.message == 'bad'):\n"
        "            yield 'it is unknown', each\n"
    )
    logs = "p m !a | q a | r !b b"
    assert not check_file(trace(logs), ["causes:known"]).accepted
    result = check_file(trace(logs), ["causes:known"], ends_early=True)
    assert result.holds
    assert "have not seen 3 of the events" in result.notes[-1]
    assert not check_file(trace(f"{logs} !bad bad"), ["causes:known"], ends_early=True).accepted


@patch.dict(GUARANTEES)
def test_a_custom_guarantee_sees_all_deliveries_of_a_system_that_records_no_multicasts() -> None:
    """No multicast is missing from such a log, however early it ends."""
    Path("any_delivery.py").write_text("def rule(events):\n    return [('it delivers', each) for each in events[1:]]\n")
    path = Path(trace("p 1:p", records=["install", "deliver"], marks_end=True))
    path.write_text(path.read_text() + '{"event": "deliver", "process": "p", "message": "m", "sender": "c"}\n')
    assert not check_file(path, ["any_delivery:rule"]).accepted


# -- Recordings and histories


def test_recordings_may_be_cut_anywhere(vsync, run) -> None:
    """The replay does not depart, and neither it nor its trace passes for whole."""
    for seed in CUTS[::4]:
        chance = Random(seed)
        for path in run[1].glob("*.recording"):
            Path(path.name).write_bytes(cut(path.read_bytes(), chance, kept=1000))
        assert vsync("replay", ".", "--allow", "cut-off", "-o", "derived", "--json") == 0, seed
        assert vsync.json["ends_early"]
        result = check_file("derived")
        assert result.accepted, seed
        assert not result.holds


def test_the_recording_of_a_killed_node_passes_and_is_named(vsync, run) -> None:
    """It lacks only its end mark."""
    path = Path(shutil.copy(run[1] / "site-3.1.recording", "."))
    assert vsync("replay", path) == 0
    assert "end mark" not in vsync.out
    data = path.read_bytes()
    path.write_bytes(data[: data.rindex(b"trace.marked") - 19])  # the length, the CRC, the array and the clock
    assert vsync("replay", path) == 0
    assert "site-3.1.recording has no end mark" in vsync.out


def concurrent_history(path: str, *, is_stale: bool) -> tuple[bytes, int]:
    """Return the history of two writers of a register, and how many bytes it has up to a read that may be stale."""
    one, two = History(path), History(path)
    for value in range(1, 20):
        write = one.invoke("a", "write", value)
        two.record("b", "read", result=value)
        write.ok()
        if value == 5:
            two.record("b", "read", result=value - is_stale)
            size = Path(path).stat().st_size
    one.close()
    assert History.load(path).ends_early
    two.close()
    two.close()
    assert not History.load(path).ends_early
    return Path(path).read_bytes(), size


@pytest.mark.parametrize("is_stale", [False, True])
def test_a_history_may_be_cut_anywhere(vsync, is_stale) -> None:
    """Between two records it passes, and within one it is undecided. A stale read before the cut is found."""
    data, size = concurrent_history("whole", is_stale=is_stale)
    for seed in CUTS:
        Path("cut").write_bytes(part := cut(data[:-1], Random(seed), kept=size))
        is_between_records = data.startswith(part) and b"\n" in data[len(part) - 1 : len(part) + 1]
        code = vsync("check", "--model", "register", "cut")
        if is_stale:
            assert code == 1, seed
        else:
            assert code == (0 if is_between_records else 2), seed
            assert vsync("check", "--model", "register", "cut", "--allow", "cut-off") == 0
        assert "cut has no end mark" in vsync.out
