"""If the log of a healthy server is refused or breaks a rule, the message names a remedy, and that remedy works."""

from pathlib import Path

import pytest

from cases.traces.adapters.test_patterns import HEAD, VIEW, rule
from support.command_line import unwrapped


@pytest.fixture
def check(vsync, tmp_path, monkeypatch):
    """A function that imports logs and checks the trace. It returns the last exit code, and all that was said."""
    monkeypatch.chdir(tmp_path)

    def check(logs, *, patterns="", importing="", checking=""):
        Path("p.toml").write_text(HEAD + patterns + VIEW)
        for name, lines in logs.items():
            Path(f"{name}.log").write_text(lines.replace("; ", "\n") + "\n")
        code = vsync("import", "p.toml", *(f"{name}.log" for name in logs), "-o", "t.jsonl", *importing.split())
        said = vsync.out + vsync.err
        code = code or vsync("check", "t.jsonl", *checking.split())
        return code, unwrapped(said + vsync.out)

    return check


SKIP = "skip_repeated_views = true"
SYSLOG = "2026-01-05T10:00:00+00:00 north corosync[800]: "
HABITS = {
    "a view for each component": ({"a": "view 1: a; view 1: a; view 2: a; view 2: a"}, SKIP, {"patterns": SKIP + "\n"}),
    "members by name": (
        {"b": "view 1: b; view 2: a b", "a": "view 2: a b"},
        "--without RankByAge",
        {"checking": "--without RankByAge"},
    ),
    "its own name first": (
        {"b": "view 1: b; view 2: b a", "a": "view 2: a b"},
        "--without RankAgreement --without RankByAge",
        {"checking": "--without RankAgreement --without RankByAge"},
    ),
    "the same name after a restart": (
        {"a": "view 1: a b; view 2: a; view 3: a b", "b": "view 1: a b; view 3: a b"},
        "--profile same-view",
        {"checking": "--profile same-view"},
    ),
    "hexadecimal numbers": (
        {"a": "view 9: a; view d: a; view 11: a"},
        'view = "0x{view}"',
        {"patterns": VIEW + 'view = "0x{view}"\n'},
    ),
    "views with names": (
        {"a": "view red: a"},
        "capture no view",
        {"patterns": rule("install", r"view \S+: (?P<members>.*)"), "checking": "--profile same-view"},
    ),
    "other lines": ({"a": "listening; view 1: a"}, "must_match", {"patterns": "must_match = 'view'\n"}),
    "two runs": ({"a": "view 1: a; view 2: a; view 1: a"}, "import each part", {"logs": {"a": "view 1: a; view 2: a"}}),
    "members by port": ({"error": "view 1: db1:3306"}, "db1:3306.log", {"logs": {"db1:3306": "view 1: db1:3306"}}),
    "a journal": ({"1": SYSLOG + "view 1: 1"}, "--plain", {"importing": "--plain"}),
    "the view after its leave": (
        {"a": "view 1: a b; view 2: a", "b": "view 1: a b; left, view 2: a"},
        'event = "leave"',
        {"patterns": rule("leave", "left")},
    ),
}


@pytest.mark.parametrize(("logs", "advice", "remedy"), HABITS.values(), ids=HABITS)
def test_the_remedy_for_a_way_of_logging_is_named_and_works(check, logs, advice, remedy):
    code, said = check(logs)
    assert code != 0
    assert advice in said
    code, said = check(**{"logs": logs} | remedy)
    assert code == 0, said


def test_views_alone_show_a_split_brain_and_the_import_says_that_they_show_no_more(check):
    code, said = check({"a": "view 1: a b; view 2: a", "b": "view 1: a b; view 2: b"})
    assert code == 1
    assert "PrimaryComponentMembership" in said
    assert "views, but no messages" in said


def test_the_remedy_for_a_restart_says_what_it_hides(check):
    assert "also allows a split brain" in check(HABITS["the same name after a restart"][0])[1]


def test_a_skipped_view_is_not_blamed_on_the_member_that_has_installed_all(check):
    """Without its first install, that member would seem to come from no view."""
    _, said = check(HABITS["the same name after a restart"][0], checking="--without AgreementOnSuccessors")
    assert "b installs view 3" in said
    assert "from no view" not in said


def test_the_check_knows_the_mark_of_skipped_lines(check, vsync):
    check({"a": "listening; view 1: a"})
    assert vsync("check", "t.jsonl") == 2
    assert "The import has skipped lines" in vsync.out
    assert "unknown kinds" not in vsync.out


@pytest.mark.parametrize("log", ["view 1: a; view 1: a b", "view 1: a; view 2: a; view 1: a"])
def test_only_the_same_view_in_a_row_is_skipped(check, log):
    assert "violated: LocalMonotonicity" in check({"a": log}, patterns=SKIP + "\n")[1]


@pytest.mark.parametrize("system", ["corosync", "jgroups", "spread"])
def test_an_importer_that_gets_the_log_of_the_server_itself_points_to_pattern_files(vsync, tmp_path, system):
    (log := tmp_path / "server.log").write_text("[QUORUM] Members[2]: 1 2\n")
    assert vsync("import", system, log, "-o", tmp_path / "t.jsonl") == 2
    assert "pattern file" in unwrapped(vsync.err)


RULES = VIEW + rule("multicast", r"sent (?P<message>\w+)") + rule("deliver", r"got (?P<message>\w+)")


def run_import(vsync, logs, *options, patterns=""):
    Path("p.toml").write_text(HEAD + patterns + RULES)
    for name, data in logs.items():
        Path(name).write_bytes(data.encode("latin-1"))
    return vsync("import", "p.toml", *logs, "-o", "t.jsonl", *options)


@pytest.fixture
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.usefixtures("in_a_folder")
def test_a_letter_of_latin_1_does_not_end_a_word(vsync):
    assert run_import(vsync, {"a.log": "view 1: a\nsent Müller\nsent Möller\ngot Müller\ngot Möller\n"}) == 0
    assert vsync("check", "t.jsonl") == 0
    assert "Möller" in Path("t.jsonl").read_text("utf-8")


@pytest.mark.usefixtures("in_a_folder")
@pytest.mark.parametrize(
    "patterns", ["must_match = 'view'\n", rule("ignore", "heartbeat")], ids=["must_match", "ignore"]
)
def test_rotated_files_overlap_only_in_lines_that_matter(vsync, patterns):
    beat, first, second = "12:00:01 heartbeat\n", "12:00:01 view 1: a\n", "12:00:03 view 2: a\n"
    assert run_import(vsync, {"a.log.1": first + beat, "a.log": beat + second}, patterns=patterns) == 0
    assert run_import(vsync, {"a.log.1": beat, "a.log": beat + first}, patterns=patterns) == 0
    assert run_import(vsync, {"a.log.1": beat + first, "a.log": beat + first + second}, patterns=patterns) == 2
    assert "a.log:2 repeats a.log.1:2" in vsync.err


@pytest.mark.usefixtures("in_a_folder")
def test_a_torn_last_line_is_a_cut_off_log_and_no_gap(vsync):
    """The lost end of a's log may have had the multicast of y."""
    logs = {"a.log": "view 1: a b\nsent x\ngot x\nsen", "b.log": "view 1: a b\ngot x\ngot y\n"}
    assert run_import(vsync, logs) == 2
    assert "the last line of a.log is cut off; --allow cut-off accepts that" in unwrapped(vsync.out)
    assert run_import(vsync, logs, "--allow", "cut-off") == 0
    assert vsync("check", "t.jsonl") == 2
    assert "--allow cut-off" in unwrapped(vsync.out)
    assert vsync("check", "t.jsonl", "--allow", "cut-off") == 0
    assert '"gap"' not in Path("t.jsonl").read_text()
    assert run_import(vsync, logs, "--incomplete") == 0
    assert vsync("check", "t.jsonl") == 0


@pytest.mark.usefixtures("in_a_folder")
def test_a_torn_line_before_the_next_file_is_a_gap(vsync):
    assert run_import(vsync, {"a.log.1": "view 1: a\nsen", "a.log": "got x\n"}, "--allow", "cut-off") == 2
    assert "--allow gaps" in unwrapped(vsync.out)
