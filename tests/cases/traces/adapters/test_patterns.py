"""A pattern file maps the lines of any system's logs to events."""

from __future__ import annotations

import contextlib
import json
import random
from pathlib import Path

import pytest

from support import effort
from support.log_forms import FORMS, each
from support.random_histories import by_process
from support.unfinished_histories import unfinished
from vsync.errors import InputError
from vsync.traces.adapters import patterns, validated
from vsync.traces.adapters.pattern_file import parse_patterns
from vsync.traces.adapters.patterns import PatternImport
from vsync.traces.writer import event_fields

HEAD = 'format = "vsync-patterns"\nversion = 1\n'


def rule(event: str, pattern: str, **fields: str) -> str:
    return f"[[rule]]\nevent = '{event}'\npattern = '{pattern}'\n" + "".join(
        f"{k} = '{v}'\n" for k, v in fields.items()
    )


VIEW = rule("install", r"view (?P<view>\S+): (?P<members>.*)")
SEND = rule("multicast", r"sent (?P<n>\d+)", message="{process}:{n}", primitive="abcast")
GOT = rule("deliver", r"got (?P<n>\d+) from (?P<sender>\w+)", message="{sender}:{n}")
START = rule("start", r"I am (?P<process>\w+)")
RULES = VIEW + SEND + GOT
OF_GROUPS = HEAD + "first_view = 0\n" + START + "".join([
    rule("install", r"(?P<group>\w) has view (?P<view>\d+) (?P<members>.*)"),
    rule("multicast", r"(?P<primitive>\w+) (?P<message>\w+) to (?P<group>\w)"),
    rule("deliver", r"got (?P<message>\w+) in (?P<group>\w)"),
    rule("safe", r"all have (?P<message>\w+) in (?P<group>\w)"),
    rule("leave", r"left (?P<group>\w)"),
    rule("crash", "panic"),
])  # fmt: skip


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def imported(text: str, files) -> list[dict]:
    for name, data in files.items():
        Path(name).write_bytes(data.encode() if isinstance(data, str) else data)
    events = validated(PatternImport(parse_patterns(text, "p.toml")).events_of(sorted(files)))
    return [{key: value for key, value in event.items() if key not in ("origin", "time")} for event in events]


def printed(event) -> str:
    match event.kind:
        case "install":
            return f"{event.group} has view {event.view.id - 1} {[*event.view.members]}"
        case "multicast":
            return f"{event.primitive} {event.message} to {event.group}"
        case "deliver":
            return f"got {event.message} in {event.group}"
        case "safe":
            return f"all have {event.message} in {event.group}"
        case "leave":
            return f"left {event.group}"
    assert event.kind == "crash"
    return "panic"


@pytest.mark.parametrize(("seed", "form"), [*enumerate(FORMS)])
def test_a_random_run_that_is_printed_is_read_back(seed, form):
    """That holds in each form of logs."""
    events = by_process(unfinished(seed), "pqrs")
    lines = {event.process: [f"I am {event.process}", "listening"] for event in events}
    for event in events:
        lines[event.process].append(printed(event))
    read = sorted(imported(OF_GROUPS, FORMS[form](lines)), key=lambda event: event["process"])
    read = [{key: value for key, value in event.items() if value != "cbcast"} for event in read]
    assert read == json.loads(json.dumps([*map(event_fields, events)]))


def test_the_command_says_what_it_skipped_and_the_verdict_names_the_lines(vsync):
    """Each process is named after its file."""
    Path("p.toml").write_text(HEAD + RULES + rule("crash", "panic"), encoding="utf-16")
    for name, other in ("ab", "ba"):
        Path(f"{name}.log").write_text(f"hello\n\nview 1: [a, b]\nsent 1\ngot 1 from {name}\ngot 1 from {other}\n")
    Path("sure.toml").write_text(HEAD + "must_match = 'view|sent|got'\n" + RULES)
    assert vsync("import", "sure.toml", "a.log", "b.log", "-o", "t.jsonl") == 0
    assert vsync("import", "p.toml", "a.log", "b.log", "-o", "t.jsonl", "--allow", "skipped-lines") == 0
    assert vsync("import", "p.toml", "a.log", "b.log", "--complete", "-o", "t.jsonl", "--json") == 2
    assert vsync.json["unused"] == {"skipped-lines": "no rule matches 2 lines, from a.log:1 on"}
    assert vsync.json["notes"] == ["No line matches rule 4 (crash)."]
    assert vsync("check", "t.jsonl") == 1
    assert "b.log:6" in vsync.out
    assert vsync("import", "p.toml", "a.log", "-o", "p.toml") == vsync("import", "q.toml", "a.log", "-o", "u") == 2
    for setting in ("profile = 'fast'\n", "without = ['Fifo']\n", "promises = ['os:getcwd']\n"):
        Path("p.toml").write_text(HEAD + setting + RULES)
        assert vsync("import", "p.toml", "a.log", "-o", "u.jsonl") == 2
        assert "p.toml: unknown" in vsync.err


BAD_FILES = [
    (RULES, "not a pattern file"),
    (HEAD.replace("1", "2") + RULES, "unsupported version 2"),
    (HEAD + '[[rule]]\npattern = "\\d"', "not valid TOML.*single quotes"),
    (HEAD.replace("1", "'1'") + RULES, "version is '1': it must be an integer"),
    (HEAD + "process_name = '.+-1'\n" + RULES, "process_name must have one group"),
    (HEAD, "no rule makes an event"),
    (HEAD + "first_veiw = 0\n" + RULES, "Did you mean 'first_view'"),
    (HEAD + "first_view = '0'\n" + RULES, "must be an integer"),
    (HEAD + "without = 'FIFO'\n" + RULES, "must be a list of strings"),
    (HEAD + RULES + "profile = 'fifo'\n", "rule 3 .*move it above the first rule"),
    (HEAD + "[rule]\nevent = 'crash'\n", r"begin each rule with \[\[rule\]\]"),
    (HEAD + "[[rule]]\nevent = 'crash'\n", "rule 1 needs both"),
    (HEAD + VIEW + rule("delivered", "x"), "rule 2: unknown event 'delivered'. Did you mean 'deliver'"),
    (HEAD + rule("deliver", "got (x"), r"rule 1 \(deliver\): .* not a regular expression"),
    (HEAD + rule("deliver", "got (?<message>x)"), r"\(\?P<name>"),
    (HEAD + rule("deliver", "got (?P<message>[[:digit:]]+)"), "not a regular expression"),
    (HEAD + rule("deliver", "got"), "has no message: capture it"),
    (HEAD + rule("deliver", "(?P<message>.) (?P<sendr>.)"), "no field uses the group 'sendr'. Did you mean 'sender'"),
    (HEAD + rule("deliver", "(?P<number>.)", message="{numbr}"), "no group 'numbr'. Did you mean 'number'"),
    (HEAD + rule("crash", "x", group="g"), "unknown field 'group'"),
    (HEAD + rule("multicast", "(?P<message>.)", primitive="total"), "unknown primitive 'total'"),
]


@pytest.mark.parametrize(("text", "message"), BAD_FILES, ids=[message for _, message in BAD_FILES])
def test_a_mistake_in_a_pattern_file_is_named(text, message):
    """The message has the file, the rule, and what to do."""
    with pytest.raises(InputError, match=f"p.toml: .*{message}"):
        parse_patterns(text, "p.toml")


BAD_LOGS = [
    (RULES, "view 1: x y\n", "a.log:1: the process is taken to be 'a'"),
    (RULES, "view one: a\n", "a.log:1: rule 1 .* is not a number"),
    (RULES, "view 0: a\n", "a.log:1: .*first_view = 0"),
    (RULES, "view 1: [a, b] (was\n", "a.log:1: rule 1 .*not a list of names"),
    (RULES, "nothing\n", "a.log: no line is an event"),
    (START + RULES, "sent 1\n", "a.log:1: no process has started"),
    (START + RULES, "I am a\nI am b\nview 1: a b\nview 1: a b\n", "a.log:4: .*interleaved"),
    ("must_match = 'got'\n" + RULES, "sent 1\ngot 1 via a\n", "a.log:2: no rule of p.toml matches 'got 1 via a'"),
    (SEND + rule("deliver", r"got (?P<message>\d)"), "sent 1\ngot 1\n", "no delivery has the name of a multicast"),
    (RULES + rule("crash", "panic"), "x\npanic\nsent 1\n", "a.log:3: .*after its crash at a.log:2"),
    (rule("deliver", r"got (?P<message>\d)?"), "got x\n", 'a.log:1: "message" is missing'),
    (SEND + GOT.replace("{sender}", "a").replace(r"\w", r"\S"), "sent 1\ngot 1 from a.\n", "compare 'a.' with 'a'"),
    (RULES, "sent 1\ngot 1 from a got 1 from b\n", r"a.log:2: rule 3 \(deliver\) is found twice"),
    ("process_name = '(n.)'\n" + RULES, "sent 1\n", "a.log:1: process_name of p.toml finds no name in 'a.log'"),
]


@pytest.mark.parametrize(("rules", "log", "message"), BAD_LOGS, ids=[message for *_, message in BAD_LOGS])
def test_rules_that_do_not_fit_the_log_are_refused(rules, log, message):
    """Otherwise the checker would report a correct system."""
    with pytest.raises(InputError, match=message):
        imported(HEAD + rules, {"a.log": log})


@pytest.mark.parametrize(
    ("expression", "file", "prefix"),
    [
        ("(.+)-1$", "all.log", "{}-1  | "),
        (r"^(\S+) ", "all.log", "Mar 01 12:00:00 {} app[812]: "),
        (r"(\w+)/app", "{}/app.log.1", ""),
    ],
)
def test_process_name_finds_the_process_in_the_name_of_its_stream_or_file(expression, file, prefix):
    """The lines themselves do not say whose they are."""
    files = {}
    for name in "ab":
        Path(name).mkdir()
        files[file.format(name)] = files.get(file.format(name), "") + prefix.format(name) + "view 1: a b\n"
    with pytest.raises(InputError, match="set process_name"):
        imported(HEAD + RULES, files)
    events = imported(f"{HEAD}process_name = '{expression}'\n{RULES}", files)
    assert [event["process"] for event in events] == ["a", "b"]


TIMED = HEAD + rule("multicast", r"(?P<time>\S+) (?P<process>\w) sent (?P<message>\d)")


def sent_at(*times: str) -> str:
    return "".join(f"{time} a sent {n}\n" for n, time in enumerate(times))


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"a.log": sent_at("1"), "a.log~": sent_at("1")}, "a.log~:1: a also has events in another log, from a.log:1"),
        ({"a.log": sent_at("12:03", "12:02", "12:02", "12:01")}, "a.log:1: the timestamps of a run backwards"),
        ({"a.log.1": sent_at("2026-03-01"), "a.log.2": sent_at("2026-03-02")}, "a.log.1 ends before a.log.2 begins"),
    ],
)
def test_lines_out_of_their_order_are_refused(files, message):
    """Otherwise the checker would report a correct system."""
    with pytest.raises(InputError, match=message):
        imported(TIMED, files)


@pytest.mark.parametrize(
    "files",
    [
        {"a.log.1": sent_at("23:59"), "a.log": sent_at("00:00", "00:00")},
        {"a.log": sent_at("12:03", "12:02", "12:04", "12:01")},
        {"a.log": sent_at("9", "10", "100", "1000"), "supervisor.log": "a has died\n"},
        {"a.log.2": sent_at("2026-03-01"), "a.log.1": sent_at("2026-03-02")},
    ],
)
def test_midnight_a_clock_that_is_set_and_the_log_of_a_supervisor_are_read(files):
    """None of them shows that lines are out of order."""
    events = imported(TIMED + rule("crash", r"(?P<process>\w) has died"), files)
    assert len(events) == "".join(files.values()).count("\n")


@pytest.mark.parametrize("logs", [("a.log", "watch.log"), ("watch.log", "a.log")])
def test_a_gap_in_the_log_of_a_supervisor_may_be_anywhere(vsync, logs):
    """The order of the files does not matter, even if the process has crashed."""
    Path("p.toml").write_text(HEAD + RULES + rule("crash", "panic") + rule("gap", r"throttled (?P<process>\w)"))
    Path("a.log").write_text("view 1: a\nsent 1\nsent 2\ngot 2 from a\nview 2: a\npanic\n")
    Path("watch.log").write_text("throttled a\n")
    assert vsync("import", "p.toml", *logs, "--allow", "gaps", "-o", "t.jsonl") == 0
    assert vsync("check", "t.jsonl") == 2
    assert vsync("check", "t.jsonl", "--allow", "gaps") == 0


def test_a_log_that_is_named_twice_counts_once(vsync):
    """As in `vsync import p.toml . a.log`."""
    Path("p.toml").write_text(HEAD + RULES)
    Path("a.log").write_text("sent 1\n")
    assert vsync("import", "p.toml", ".", "a.log", "-o", "t.jsonl") == 0
    assert "1 event from 1 log," in vsync.out


def test_a_pattern_that_backtracks_is_stopped(monkeypatch):
    """The message names the rule and the line."""
    monkeypatch.setattr(patterns, "BATCH_SECONDS_MAX", 0.05)
    with pytest.raises(InputError, match=r"a.log:2: rule 4 \(crash\) of p.toml takes more than"):
        imported(HEAD + RULES + rule("crash", "(a+)+$"), {"a.log": f"sent 1\n{'a' * 80}!\n"})


def test_a_damaged_pattern_file_works_or_is_refused():
    """Nothing but an InputError is raised."""
    rng, text = (
        random.Random(effort.seed()),
        HEAD + "first_view = 1\nmust_match = 'got'\nwithout = ['FIFO']\n" + START + RULES,
    )
    files = each(str)({"a": ["I am a", "view 1: a", "sent 1", "got 1 from a"]})
    pieces = ["", "'", "{", "}", "(", "?", "1", "\n", "[", "]", "true", "[1]", "{process}", "\\", "view", "=", "#"]
    worked, tries = 0, effort.runs(200, 1000)
    for _ in range(tries):
        place = rng.randrange(len(text))
        with contextlib.suppress(InputError):
            imported(text[:place] + rng.choice(pieces) + text[place + rng.randrange(4) :], files)
            worked += 1
    assert 0.02 < worked / tries < 0.95  # about one in twenty still works


@pytest.mark.parametrize(
    ("rules", "files", "expected"),
    [
        (RULES, {"a.log.2": "starting\n", "a.log": "sent 1\nsent 2\n"}, ["mark", "multicast", "multicast"]),
        (RULES, {"a.log": "Suppressed 5 messages from a.service\nsent 1\n"}, ["mark", "multicast"]),
        (START + RULES, {"a.log.2": "starting\n", "a.log": "I am a\nsent 1\n"}, ["multicast"]),
    ],
)
def test_a_gap_before_the_first_event_of_a_process_counts_unless_it_starts_later(rules, files, expected):
    """Its earlier events may be in the gap. That says nothing about the next log."""
    events = imported(HEAD + rules, files | {"b.log": "I am b\nsent 1\n"})
    assert [event["event"] for event in events] == [*expected, "multicast"]


def test_a_rotated_file_that_copies_the_beginning_of_the_next_is_refused_however_long():
    copy = "10:00:00 view 1: a\n" + "idle\n" * 1500
    with pytest.raises(InputError, match="rotated files overlap"):
        imported(HEAD + VIEW, {"a.log.1": copy, "a.log": copy + "10:00:01 view 2: a\n"})


def test_a_line_that_is_cut_off_in_the_log_of_a_supervisor_is_noticed(vsync):
    Path("p.toml").write_text(HEAD + rule("crash", r"killed (?P<process>\w+)"))
    Path("s.log").write_text("killed a\nkilled b")
    assert vsync("import", "p.toml", "s.log", "-o", "t.jsonl") == 2
    assert "the last line of s.log is cut off" in vsync.out


@pytest.mark.parametrize(("log", "warns"), [("a.log", False), ("all.log", True)])
def test_a_gap_of_a_process_that_is_only_the_name_of_a_file_is_pointed_out(vsync, log, warns):
    """It excuses nothing at the process that has lost the lines."""
    Path("p.toml").write_text(TIMED + rule("gap", "dropped"))
    Path(log).write_text(sent_at("1") + "dropped\n")
    assert vsync("import", "p.toml", log, "-o", "t.jsonl", "--allow", "gaps") == 0
    assert ("capture (?P<process>" in vsync.out) == warns


@pytest.mark.parametrize("prefix", ["Jan  2 10:00:00 h rsyslogd[5]", "2026-01-02T10:00:00.1+00:00 h rsyslogd"])
@pytest.mark.parametrize(
    "notice",
    [
        "imjournal: 3 messages lost",
        "imjournal from <h:app>: begin to drop messages",
        "imuxsock[pid 7]: 3 messages lost",
        "imuxsock lost 3 messages from pid 7",
    ],
)
def test_lines_that_rsyslog_has_dropped_are_a_gap(prefix, notice):
    """That holds for each of its inputs, and for both of its file formats."""
    events = imported(HEAD + RULES, {"a.log": f"sent 1\n{prefix}: {notice} due to rate-limiting\nsent 5\n"})
    assert [event.get("label") for event in events] == [None, "gap", None]


def test_no_gap_hides_a_multicast_if_no_rule_could_have_found_one(vsync):
    """Here b has lost m, whatever is missing from the log of c."""
    Path("p.toml").write_text(HEAD + VIEW + rule("deliver", "got (?P<message>.+)") + rule("gap", "dropped"))
    logs = {"a.log": "got m\n", "b.log": "", "c.log": "dropped\n"}
    for name, between in logs.items():
        Path(name).write_text(f"view 1: a b c\n{between}view 2: a b c\n")
    vsync("import", "p.toml", *logs, "-o", "run.jsonl")
    assert vsync("check", "run.jsonl") == 1, vsync.out


def test_a_rule_that_matches_nothing_does_not_meet_a_requirement(vsync):
    Path("p.toml").write_text(HEAD + VIEW + GOT)
    for name in "ab":
        Path(f"{name}.log").write_text("view 1: a b\nview 2: a b\n")
    assert vsync("import", "p.toml", "a.log", "b.log", "-o", "run.jsonl") == 0
    assert vsync("check", "run.jsonl", "--require", "VirtualSynchrony") == 2, vsync.out
