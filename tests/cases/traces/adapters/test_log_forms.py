"""`vsync import` reads logs as people have them, or names what it cannot read."""

from __future__ import annotations

import gzip
import io
import json
import random
import sys
import tarfile
from pathlib import Path

import pytest

from support import effort
from support.log_forms import FORMS, docker, each, merged, record
from vsync.check import check_file
from vsync.errors import InputError
from vsync.traces.adapters import events_of, validated
from vsync.traces.adapters.members import names_in

NOTES = ["view 0 a b", "send 1", "deliver a 1", "deliver b 1"]
PRINTED = {me: ["starting up", *(f"12:00:01 vsync: {note}" for note in [f"me {me}", *NOTES])] for me in "ab"}
APPLICATION_FORMS = {
    "a Java list": each(lambda line: line.replace("0 a b", "0 [a, b]")),
    "a Python list": each(lambda line: line.replace("0 a b", "0 ['a', 'b']")),
    "a view of JGroups": each(lambda line: line.replace("0 a b", "[a|0] (2) [a, b]")),
    "a view of JGroups after a merge": each(
        lambda line: line.replace("0 a b", "MergeView::[a|0] (2) [a, b], 2 subgroups: [a|2] (1) [a], [b|2] (1) [b]")
    ),
    "JSON": each(lambda line: json.dumps({"level": "info", "message": line, "thread": "main"})),
    "logfmt": each(lambda line: f"level=info msg={json.dumps(line)} thread=main"),
    "a level and a bar": each(lambda line: f"{'INFO ' if 'send' in line else 'DEBUG'} | {line}"),
    "a level and a class": each(lambda line: f"2026-03-01T12:00:00Z INFO Main[{len(line)}]: {line}"),
    "the sign as the tag of syslog": merged(lambda name, _, line: f"Mar 01 12:00:00 {name} {line[9:]}"),
    "a service that begins with a digit": merged(lambda name, _, line: f"2pc-{name}-1  | {line}"),
    "a duration and a bar": each(lambda line: f"{len(line)}ms | {line}"),
    "a date and a bar": each(lambda line: f"{len(line)}-Mar-26 | {line}"),
    "concatenated": lambda printed: {"all.log": b"".join(each(str)(printed).values())},
}


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def imported(files, **options):
    """Returns the events of each process, without their origins and times."""
    for name, data in files.items():
        Path(name).write_bytes(data.encode() if isinstance(data, str) else data)
    events = {}
    for event in validated(events_of("jgroups", sorted(files), **options)):
        events.setdefault(event["process"], []).append({k: v for k, v in event.items() if k not in ("origin", "time")})
    return events


@pytest.mark.parametrize("form", FORMS | APPLICATION_FORMS)
def test_each_form_gives_the_events_of_the_plain_log(form):
    """Nothing is added, lost or renamed."""
    plain = imported(each(str)(PRINTED))
    assert [len(own) for own in plain.values()] == [len(NOTES)] * 2
    assert imported((FORMS | APPLICATION_FORMS)[form](PRINTED)) == plain


def test_random_runs_are_read_alike_in_all_forms():
    """Their names are odd, and other lines stand between the notes."""
    for seed in effort.seeds(4, 20):
        rng = random.Random(seed)
        names = rng.sample(["n-1", "host:7800", "[::1]:7800", "é", "a(v=5)", "x/9", "o'neil"], 3)
        printed = {}
        for number, me in enumerate(names):
            notes = [f"me {me}", f"view {rng.randrange(9)} {' '.join(names)}"]
            notes += [rng.choice([f"send {n}", f"deliver {rng.choice(names)} {n}"]) for n in range(rng.randrange(15))]
            noise = ["\tat Main.run(Main.java:3)", "a | b", "{not JSON}", '{"log": 1}', "{", "100%"]
            lines = [[*rng.sample(noise, rng.randrange(2)), f"12:00 vsync: {note}"] for note in notes]
            printed[f"p{number}"] = [line for some in lines for line in some]
        plain = imported(each(str)(printed))
        for name, form in FORMS.items():
            assert imported(form(printed)) == plain, (seed, name)


@pytest.mark.parametrize("form", FORMS)
def test_a_log_that_is_cut_or_damaged_anywhere_is_read_or_refused(form):
    """A cut invents no event: those that are read are the beginning of the true ones."""
    rng, whole = random.Random(form), imported(files := FORMS[form](PRINTED))
    name = next((name for name in files if name.endswith(("all.log", "b.log"))), "")
    refusals = []
    for attempt in range(16):
        data, place = files[name], rng.randrange(len(files[name]) + 1)
        damage = (
            b"" if attempt % 2 else rng.choice([rng.randbytes(2), b"\n", b'"', b"\\ud800", b"{"]) + data[place + 1 :]
        )
        try:
            events = imported(files | {name: data[:place] + damage})
        except InputError as error:
            events, refusals = {}, [*refusals, str(error)]
        for process, own in () if damage else events.items():
            read = [event for event in own if event["event"] != "mark"]
            assert read == whole[process][: len(read)]
    assert all(".log" in each for each in refusals)


def tar(data: bytes) -> bytes:
    with tarfile.open(fileobj=(archive := io.BytesIO()), mode="w:gz") as writer:
        (info := tarfile.TarInfo("a.log")).size = len(data)
        writer.addfile(info, io.BytesIO(data))
    return archive.getvalue()


ME = "vsync: me a\n"
REFUSED = [
    (merged(lambda name, _, line: line)(PRINTED), r"all.log:6: b seems to repeat an event.*interleaved"),
    (merged(lambda name, _, line: f"<{name}> {line}")(PRINTED), "interleaved"),
    ({"a.log": "a-1 | vsync: me a\nb-1 | vsync: send 1\n"}, r"a.log:2: the log of b-1 does not begin"),
    ({"a.log.1": "vsync: send 1\n", "a.log": "vsync: send 2\n"}, r"a.log.1:1: .*name its older files"),
    ({"a.log.1": ME, "a.log.1.gz": gzip.compress(ME.encode())}, "the same part of a log"),
    ({"a.log": "Mar 01 12:00:00 h app[1]: [41B blob data]\n"}, r"a.log:1: .*--all"),
    ({"a.log": json.dumps(record(1, None)) + "\n"}, r"a.log:1: .*--all"),
    ({"a.log": docker(ME) + "\n" + docker("vsync: send 1\n")[:20] + "\n"}, r"a.log:2: .*JSON is damaged"),
    ({"a.log": ME + "vsync: view 0 a alp…\n"}, r"a.log:2: .*not a valid"),
    ({"a.log": ME + "vsync: view 0 [a, b\n"}, r"a.log:2: .*not a valid"),
    ({"a.log": ME + "vsync: view 0 a b12:00 vsync: send 1\n"}, r"a.log:2: .*not a valid"),
    ({"a.log": ME + "vsync: view 0 a a\n"}, r"a.log:2: .*appears twice"),
    ({"a.log": 'x,"vsync: me a"\n'}, r"a.log:1: .*not a valid"),
    ({"a.log": b"LPKSHHRH" + bytes(99)}, "journalctl --file"),
    ({"a.log": b"PK\x03\x04" + ME.encode()}, "ZIP"),
    ({"a.log": tar(ME.encode())}, "tar archive"),
    ({"a.log": gzip.compress(gzip.compress(ME.encode()))}, "compressed twice"),
    ({"a.log.gz": gzip.compress(ME.encode())[:-5]}, "a.log.gz: cannot read"),
]


@pytest.mark.parametrize(("files", "message"), REFUSED, ids=[message for _, message in REFUSED])
def test_what_cannot_be_read_is_named(files, message):
    """The message has the file, and the line if there is one."""
    with pytest.raises(InputError, match=message):
        imported(files)


def test_a_prefix_that_only_looks_like_a_container_needs_plain():
    """The refusal says so."""
    files = {"a.log": "main | vsync: me a\nworker | vsync: send 1\n"}
    with pytest.raises(InputError, match="--plain"):
        imported(files)
    assert len(imported(files, plain=True)["a"]) == 1


JOURNAL = "Mar 01 12:00:00 h app[1]: vsync: {}\n".format
GAPS = [
    {"a.log.3": ME + "vsync: send 1\n", "a.log.1": "vsync: send 3\n", "a.log": ""},
    {"a.log.2": ME + "vsync: send 1\n", "a.log": "vsync: send 3\n"},
    {"a.log": ME + "vsync: send 1\nSuppressed 7 messages from app.service\nvsync: send 3\n"},
    {"a.log.1": ME + "vsync: send 1\nvsync: send 2", "a.log": "0\nvsync: send 3\n"},
    {
        "a.log": JOURNAL("me a")
        + JOURNAL("send 1")
        + "Mar 01 12:00:30 h systemd-journald[9]: Suppressed 7 messages from app.service\n"
        + JOURNAL("send 3")
    },
]


@pytest.mark.parametrize("files", GAPS)
def test_what_a_collector_has_lost_is_a_gap(vsync, files):
    """The command says where."""
    assert [event.get("message") or event["label"] for event in imported(files)["a"]] == ["a:1", "gap", "a:3"]
    assert vsync("import", "jgroups", ".", "-o", "t.jsonl") == 2
    assert vsync("import", "jgroups", ".", "-o", "t.jsonl", "--allow", "gaps") == 0
    assert "lines are missing or cut off at a.log" in vsync.out


@pytest.mark.parametrize("prefix", ["", "a-1 | "])
def test_a_gap_before_the_first_view_of_spuser_is_one_too(prefix):
    """Its earlier views may be in the gap."""
    view = ["Received REGULAR membership for group g with 1 members, where I am member 0:", "\t#a#h", "grp id is 1 2 3"]
    Path("a.log.2").write_text("starting\n")
    Path("a.log").write_text("".join(f"{prefix}{line}\n" for line in [*view, "Due to the JOIN of #a#h"]))
    assert [event["event"] for event in validated(events_of("spread", ["a.log", "a.log.2"]))] == ["mark", "install"]


def test_a_duplicate_that_syslog_has_folded_is_still_one(vsync):
    """It says "message repeated" instead."""
    folded = "Mar 01 12:00:00 h app[1]: message repeated 2 times: [ vsync: deliver a 1]\n"
    Path("a.log").write_text("".join(map(JOURNAL, ["me a", "view 0 a", "send 1", "deliver a 1"])) + folded)
    assert vsync("import", "jgroups", "a.log", "-o", "t.jsonl") == 0
    assert [each.guarantee for each in check_file("t.jsonl").violations] == ["NoDuplication"]


def test_standard_input_is_read_and_unread_files_are_named(vsync, monkeypatch):
    """As in `docker compose logs | vsync import jgroups -`."""
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BytesIO(FORMS["compose"](PRINTED)["all.log"])))
    assert vsync("import", "jgroups", "-", "-o", "t.jsonl", "--complete") == vsync("check", "t.jsonl") == 0
    assert json.loads(Path("t.jsonl").read_text().splitlines()[0])["complete"] is True
    Path("a.log").write_text(ME)
    Path("b.out").write_text(ME)
    assert vsync("import", "jgroups", ".", "-o", "t.jsonl", "--json") == 0
    assert vsync.json["notes"] == ["Not read, because their names lack .log: b.out."]


@pytest.mark.parametrize("form", ["compose in colour", "Docker", "journald json", "logrotate"])
def test_spuser_is_read_in_these_forms_too(form):
    """Its messages have several lines."""
    said = ["received AGREED message from #a#h, of type 1, (endian 0) to 1 groups", "(2 bytes): hi"]
    view = "Received REGULAR membership for group g with 2 members, where I am member {}:".format
    rest = ["\t#a#h", "\t#b#h", "grp id is -1 5 1", "Due to the JOIN of #b#h", *said]
    kinds = []
    for files in (each(str), FORMS[form]):
        for name, data in (written := files({me: [view(rank), *rest] for rank, me in enumerate("ab")})).items():
            Path(name).write_bytes(data)
        kinds.append([(e["process"], e["event"], e.get("message")) for e in events_of("spread", sorted(written))])
    assert kinds[0] == kinds[1]
    assert len(kinds[0]) == 5


def test_lists_of_names_with_brackets_in_them():
    """Brackets around the list are dropped; those of an IPv6 address are not."""
    assert names_in("[[::1]:1, [::2]:1]") == names_in("[::1]:1 [::2]:1") == ["[::1]:1", "[::2]:1"]
    assert names_in("[a] [b]") == ["[a]", "[b]"]


def test_rotated_files_that_overlap_are_refused():
    """Otherwise the repeated line would be a second delivery."""
    lines = [f"{line}\n" for line in PRINTED["a"]]
    Path("a.log.1").write_text("".join([*lines[:5], "idle\n"]))
    Path("a.log").write_text("".join(["idle\n", *lines[5:]]))
    assert [event["event"] for event in events_of("jgroups", ["a.log", "a.log.1"])].count("deliver") == 2
    Path("a.log").write_text("".join(lines[4:]))
    with pytest.raises(InputError, match=r"a\.log:1 repeats a\.log\.1:5"):
        list(events_of("jgroups", ["a.log", "a.log.1"]))
