"""`vsync grade` reads submissions as students hand them in, survives bad ones, and writes text as text."""

import csv
import os
import re
import shlex
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import attrs
import pytest

from support.command_line import CommandLine, is_running, needs_proc
from support.effort import one_in
from support.programs import require_program
from vsync.conform import protocol
from vsync.conform.moves import Multicast, Scenario
from vsync.learn.course import copies
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.class_folders import looks_like_a_class, read_class, unpack_class
from vsync.learn.course.fixed_runs import first_fixed_failure
from vsync.learn.course.grading import Grade
from vsync.learn.course.handouts import files_for
from vsync.learn.course.spreadsheet import as_csv, as_text
from vsync.learn.course.stages import Extreme, StageResult
from vsync.learn.course.submissions import NODE, BadSubmission, made_runnable, program_of, unpack

BEST_EFFORT = """
import json, sys
def say(dest, **body): print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
for line in map(json.loads, sys.stdin):
    body = line["body"]
    if body["type"] == "init":
        me, members = body["node_id"], body["node_ids"]
        say("c1", type="features", features=["reset"]); say("c1", type="init_ok")
        continue
    if body["type"] == "multicast":
        say("c1", type="multicast_ok", message=body["message"])
        for member in members: say(member, type="data", message=body["message"])
    else:
        say("c1", type="deliver", message=body["message"], sender=line["src"])
    say("c1", type="done")
"""


@pytest.fixture
def vsync(capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return CommandLine(capsys)


def write(path, text=""):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_bytes(text.encode())


def submissions_in(folder, *outputs):
    return read_class(folder, NODE, *outputs).submissions


def write_zip(path, files):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED) as archive:
        for name, text in files.items():
            archive.writestr(name, text)


def test_a_class_is_graded_whatever_its_programs_do(vsync, tmp_path):
    require_program("bwrap")
    write_zip("class/Zoë, 李.zip", {"work/node.py": BEST_EFFORT, "__MACOSX/work/._node.py": ""})
    write("class/=1+1.py", "while True: print('x' * 1000)")
    write("class/007/run.sh", "./missing\r\n")
    write("class/build/run.sh")
    write("class/build/build.sh", "echo no compiler; exit 3")
    write("class/empty/notes.txt")
    write("class/seven.7z")
    write("class/.DS_Store")
    before = sorted(Path("class").rglob("*"))
    assert vsync("grade", "causal", "class", "--csv", "grades.csv", "--seed", "7", "--cores", "2") == 0
    with open("grades.csv", encoding="utf-8-sig", newline="") as file:
        rows = {row["name"]: row for row in csv.DictReader(file)}
    assert {name: row["points"] for name, row in rows.items()} == {
        "007": "0",
        "'=1+1": "0",
        "build": "0",
        "empty": "0",
        "seven": "0",
        "Zoë, 李": "10",
    }
    assert rows["Zoë, 李"]["first failure"].startswith("stage 2: ")
    assert "did not start" in rows["007"]["first failure"]
    assert "there is no program among notes.txt" in rows["empty"]["first failure"]
    assert "no compiler" in Path("grade-report/build/report.txt").read_text()
    assert "Causal is broken" in Path("grade-report/Zoë, 李/report.txt").read_text(encoding="utf-8")
    assert Path("grade-report/Zoë, 李/stage-4/run.html").is_file()
    assert sorted(Path("class").rglob("*")) == before


@needs_proc
def test_a_build_that_hangs_is_ended_with_its_children(vsync, tmp_path):
    write("run.sh")
    write("build.sh", f"sleep 60 & echo $! > {tmp_path}/pid; wait")
    assert vsync("grade", "causal", "--time-limit", "5", "--unconfined") == 1
    assert "the build takes more than 5 s" in vsync.out
    assert not is_running(int(Path("pid").read_text()))


@pytest.mark.long
@needs_proc
def test_a_build_may_leave_a_job_in_the_background(vsync, tmp_path):
    """The job keeps the output of the build open, and has a process group of its own."""
    write("node.py", BEST_EFFORT)
    write("run.sh", f"exec '{sys.executable}' node.py")
    write("build.sh", f"set -m; sleep 90 & echo $! > {tmp_path}/pid")
    assert vsync("grade", "causal", "--stage", "1", "--time-limit", "45", "--unconfined") == 0
    assert not is_running(int(Path("pid").read_text()))


def test_the_output_of_a_build_survives_a_redirection_to_dev_stderr(vsync):
    write("run.sh")
    write("build.sh", "echo missing semicolon; echo giving up > /dev/stderr; exit 1")
    assert vsync("grade", "causal", "--unconfined") == 1
    assert "missing semicolon" in vsync.out
    assert "giving up" in vsync.out


@pytest.mark.parametrize("script", one_in(2, ["exec yes", "yes || exit"]))
def test_a_build_that_floods_its_output_is_told_the_limit(vsync, script):
    write("run.sh")
    write("build.sh", script)
    assert vsync("grade", "causal", "--unconfined") == 1
    assert "the build writes more than 256 MiB" in vsync.out


def test_a_store_that_takes_too_much_memory_fails(vsync):
    write("store.py", "import time\ndata = b'x' * (300 << 20)\ntime.sleep(60)")
    assert vsync("grade", "store", "--memory-limit", "250", "--unconfined") == 1
    assert "but the limit is 250 MiB" in vsync.out


@pytest.mark.long
def test_a_node_may_use_the_memory_that_the_teacher_allows(vsync):
    """That is more than the default limit of `vsync conform`."""
    write("node.py", "import sys, time\nsys.stdin.readline()\ndata = b'x' * (1100 << 20)\ntime.sleep(0.6)\nsys.exit(7)")
    assert vsync("grade", "causal", "--stage", "1", "--memory-limit", "4096", "--unconfined") == 1
    assert "exited with code 7" in vsync.out


def test_submissions_are_found_in_all_their_forms(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_zip("class/a/handed in.ZIP", {"causal\\node.py": "a", "../node.py": "outside"})
    write("class/b/deep/down/node.py", "b")
    write("class/b/deep/down/old/node.py", "older")
    write("class/c.py", "c")
    write_zip("class/c.zip", {"/node.py": "the other c"})
    shutil.make_archive("class/d", "gztar", "class/b/deep/down/old")
    write("class/grades.csv")
    found = submissions_in(Path("class"), Path("class/grades.csv"))
    texts = {name: unpack(path, Path("copies", name), NODE).main.read_text() for name, path in found.items()}
    assert texts == {"a": "a", "b": "b", "c.py": "c", "c.zip": "the other c", "d": "older"}
    assert not Path("copies/node.py").exists()


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="other systems refuse such names")
def test_names_that_are_not_utf8_are_graded(vsync):
    """That holds for a student, for a file, and for the folder of the reports. No two students get one name."""
    write("class/caf\udce9/\udcfcbung/node.py")
    write("class/café/r\udce9sum\udce9.txt")
    assert vsync("grade", "causal", "class", "--csv", "grades.csv", "--unconfined", "--cores", "1", "--json") == 0
    assert [grade["name"] for grade in vsync.json["grades"]] == ["café", "café (2)"]
    assert "résumé.txt" in vsync.json["grades"][0]["problem"]
    assert vsync("grade", "causal", "class/caf\udce9", "-o", "\udce9", "--unconfined") == 1
    assert "did not start" in vsync.out


@pytest.mark.parametrize("encoding", ["utf-8", "cp437"])
def test_names_in_a_zip_file_are_read_as_utf8_if_they_can_be(encoding, tmp_path):
    """macOS writes UTF-8 without the flag that says so. Other names without that flag are in the format's code page."""
    name = "José".encode(encoding)
    write_zip(archive := tmp_path / "class.zip", {f"{'?' * len(name)}/node.py": "", "李/node.py": ""})
    archive.write_bytes(archive.read_bytes().replace(b"?" * len(name) + b"/", name + b"/"))
    assert [*submissions_in(unpack_class(archive, tmp_path / "class"))] == ["José", "李"]


STARTER = files_for(ASSIGNMENTS["causal"], "python")["node.py"]


@pytest.mark.parametrize(("is_inside", "name"), one_in(3, [(True, "node.py"), (False, "node.py"), (True, "mine.py")]))
def test_the_command_in_a_report_repeats_the_run(is_inside, name, vsync, tmp_path, monkeypatch):
    """It works in the folder of the submission. A report that was made elsewhere says what to copy there."""
    write(f"ada/{name}", STARTER + "# mine\n" * (name != "node.py"))
    monkeypatch.chdir("ada" if is_inside else ".")
    assert vsync("grade", "causal", "." if is_inside else "ada", "--stage", "1", "--unconfined") == 1
    advice, _, command = Path("grade-report/report.txt").read_text().splitlines()[-1].partition(": vsync ")
    if not is_inside:
        assert "copy stage-1 into the folder of the program" in advice
        shutil.copytree("grade-report/stage-1", "ada/stage-1")
    monkeypatch.chdir(tmp_path / "ada")
    assert vsync(*shlex.split(command)) == 1
    assert "MulticastLiveness" in vsync.out


@pytest.mark.parametrize(
    ("files", "program"),
    [
        ({"causal.py": "mine"}, "causal.py"),
        ({"Node.py": "mine", "links.py": "init_ok"}, "Node.py"),
        ({"node (1).py": "mine init_ok", "node.py": STARTER.replace("\n", "\r\n"), "test.py": ""}, "node (1).py"),
        ({"node.py": STARTER, "a.py": "mine init_ok", "test_a.py": "init_ok", "tests/b.py": "init_ok"}, "a.py"),
        ({"node.py": STARTER, "a.py": "mine, from node import Node"}, "a.py"),
        ({"my_test.py": "mine init_ok", "links.py": ""}, "my_test.py"),
        ({"node.py": STARTER, "node.js": "mine"}, "node.js"),
        ({"node.py": STARTER, "work/node.py": "mine"}, "work/node.py"),
        ({"node.py": STARTER, "node.cjs": "mine", "scripts/run.sh": ""}, "node.cjs"),
    ],
)
def test_the_solution_is_found_under_any_name_and_beside_a_starter(files, program, tmp_path):
    """It keeps its path, and the copy has all files as they were."""
    write_zip(tmp_path / "ada.zip", files)
    assert unpack(tmp_path / "ada.zip", tmp_path / "copy", NODE).main == tmp_path / "copy" / program
    copied = filter(Path.is_file, (tmp_path / "copy").rglob("*"))
    assert {str(path.relative_to(tmp_path / "copy")): path.read_bytes().decode() for path in copied} == files


@pytest.mark.parametrize(
    ("loose", "zipped", "graded"),
    [
        ({"mine.py": "new init_ok"}, {"mine.py": "old init_ok"}, "mine.py"),
        ({"work/mine.py": "new init_ok"}, {"node.py": "old init_ok"}, "work/mine.py"),
        ({"mine.py": "new"}, {"mine.py": "old init_ok"}, "mine.py"),
        ({"node.py": STARTER, "plot.py": ""}, {"node.py": "new"}, "node.py in a.zip"),
    ],
)
def test_an_archive_counts_only_if_no_program_is_beside_it(loose, zipped, graded, tmp_path):
    write_zip(tmp_path / "ada/a.zip", zipped)
    for name, text in loose.items():
        write(tmp_path / "ada" / name, text)
    copy = unpack(tmp_path / "ada", tmp_path / "copy", NODE)
    assert copy.main.read_text().startswith("new")
    assert copy.origin == graded


@pytest.mark.parametrize("assignment", ["causal", "store"])
def test_the_graded_file_is_named_as_the_student_knows_it(assignment, vsync):
    write_zip("ada/week.zip", {"work/mine.py": "raise SystemExit(7)"})
    assert vsync("grade", assignment, "ada", "--stage", "1", "--json", "--unconfined") == 1
    assert vsync.json["grades"][0]["file"] == "work/mine.py in week.zip"
    assert "for work/mine.py in week.zip" in Path("grade-report/report.txt").read_text()


def test_a_script_is_found_below_a_starter(tmp_path):
    write_zip(tmp_path / "ada.zip", {"node.py": STARTER, "work/run.sh": "", "work/mine.py": "init_ok"})
    assert unpack(tmp_path / "ada.zip", tmp_path / "copy", NODE).origin == "work/run.sh in ada.zip"


@pytest.mark.parametrize("top", ["", "Week 1/"])
def test_a_download_has_one_submission_for_each_student(top, tmp_path, monkeypatch):
    monkeypatch.setattr(copies, "BYTES_MAX", 1_000)
    prefixes = {
        "Ada L_17": "Ada L_17_assignsubmission_file_",
        "Bo_18": "Bo_18_assignsubmission_file_/",
        "cy_19": "cy_LATE_19_5551_",
        "Week 1_di": "Week 1_di_attempt_2025-03-01-10-00-59_",
    }
    files = {f"{top}{prefix}{name}": who for who, prefix in prefixes.items() for name in ("node.py", "links.py")}
    files |= {f"{top}{name}": "ed" for name in ("ed.py", "ed.pdf")} | {f"{top}Al/node.py": "x" * 2_000}
    write_zip(tmp_path / "class.zip", files | {f"{top}Bo_18_assignsubmission_onlinetext_/onlinetext.html": ""})
    found = submissions_in(unpack_class(tmp_path / "class.zip", tmp_path / "class"))
    with pytest.raises(BadSubmission, match="more than"):
        unpack(found.pop("Al"), tmp_path / "Al", NODE)
    mains = {name: unpack(each, tmp_path / name, NODE).main for name, each in found.items()}
    assert {name: main.read_text() for name, main in mains.items()} == {name: name for name in (*prefixes, "ed")}
    assert all(mains[name].with_name("links.py").is_file() for name in prefixes)


@pytest.mark.parametrize("form", ["tar", "zip"])
def test_an_archive_keeps_its_files_executable(form, tmp_path):
    """That holds for a student's archive, and for that of a class."""
    write(tmp_path / "class/ada/run.sh", "exec ./prog")
    (tmp_path / "class/ada/prog").touch(0o755)
    archive = Path(shutil.make_archive(tmp_path / "all", form, tmp_path / "class"))
    for number, source in enumerate([archive, unpack_class(archive, tmp_path / "extracted") / "ada"]):
        folder = unpack(source, tmp_path / str(number), NODE).main.parent
        assert [path.name for path in folder.iterdir() if path.stat().st_mode & 0o100] == ["prog"]


@pytest.mark.parametrize("older", ["node.py", "run.sh"])
def test_the_latest_attempt_with_a_program_is_graded(older, tmp_path):
    for day, name, text in [(1, older, "older"), (2, "node.py", "newer"), (3, "report.pdf", "")]:
        write(tmp_path / f"class/W_di_attempt_2025-03-0{day}-10-00-00_{name}", text)
    roster = read_class(tmp_path / "class", NODE)
    assert unpack(roster.submissions["W_di"], tmp_path / "copy", NODE).main.read_text() == "newer"
    assert [path.read_text() for path in roster.ignored] == ["older"]


def test_a_file_from_canvas_needs_no_extension(tmp_path):
    """But folders with such names are not from Canvas, and stay apart."""
    for name in ("dan_1_2_run.sh", "dan_1_3_Makefile", "dan_1_4_prog-1", "w_1_2_ada/node.py", "w_1_2_bo/node.py"):
        write(tmp_path / name)
    found = submissions_in(tmp_path)
    assert [*found] == ["dan_1", "w_1_2_ada", "w_1_2_bo"]
    assert {*found["dan_1"]} == {"run.sh", "Makefile", "prog"}


@pytest.mark.parametrize(
    ("names", "are_one"),
    [
        (("hw_1_01_ada.py", "hw_1_02_bo.py"), False),
        (("hw_1_01_node.py", "hw_1_02_node.py"), False),
        (("hw_1_01_ada.zip", "hw_1_02_bo.zip"), False),
        (("ada_12_34_node.py", "ada_12_35_older.py"), True),
        (("ada_12_34_a.py", "ada_12_35_b.py", "ada_12_36_run.sh"), True),
    ],
)
def test_programs_that_are_only_named_as_canvas_would_are_graded_apart(names, are_one, tmp_path):
    """Files are one student's only if they make one program, so nobody is left without a grade."""
    for name in names:
        write(tmp_path / name, "say(type='init_ok')")
    assert [*submissions_in(tmp_path)] == (["ada_12"] if are_one else [*names])


@pytest.mark.long
def test_a_missing_compiler_costs_only_the_rows_that_need_it(vsync, monkeypatch):
    monkeypatch.setattr(shutil, "which", lambda command: None)
    write_zip("class.zip", {"ada.py": "raise SystemExit(7)", "zoe.go": "package main"})
    assert vsync("grade", "causal", "class.zip", "--csv", "grades.csv", "--cores", "1", "--unconfined") == 2
    assert "zoe (the program needs Go" in " ".join(vsync.err.split())
    ada, zoe = Path("grades.csv").read_text().splitlines()[1:]
    assert ("exited with code 7" in ada, "needs Go" in zoe) == (True, True)


@pytest.mark.long
def test_a_student_is_not_advised_to_use_an_option_that_grading_lacks(vsync):
    write("node.py", BEST_EFFORT.replace('say("c1", type="done")', ""))
    assert vsync("grade", "causal", "--stage", "1", "--unconfined") == 1
    assert "did not write done" in vsync.out
    assert "real-time" not in vsync.out


def test_scripts_from_windows_run(tmp_path):
    write(tmp_path / "run.sh", "\ufeffexec ./node\r\n")
    assert program_of(made_runnable(tmp_path / "run.sh", NODE)).run == ("bash", "run.sh")
    assert (tmp_path / "run.sh").read_bytes() == b"exec ./node\n"


@pytest.mark.parametrize(
    ("make", "error"),
    [
        (lambda: write("in/a.zip", "no archive"), "cannot be read"),
        (lambda: write_zip("in/a.zip", {"node.py": "0" * 2_000_000}), "more than"),
        (lambda: (write("in/a/node.py"), write("in/b/node.py")), r"several folders \(a, b\)"),
        (
            lambda: (write("in/node.py", STARTER), write("in/a.py", "init_ok"), write("in/b.py", "init_ok")),
            "a.py, b.py",
        ),
        (
            lambda: (write("in/node.py", STARTER), write_zip("in/a.zip", {"a.py": ""}), write("in/b.zip")),
            "a.zip, b.zip",
        ),
        (lambda: (write("other.py"), os.mkdir("in"), os.symlink("../other.py", "in/node.py")), "no program"),
    ],
)
def test_an_unusable_submission_is_told_why(make, error, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(copies, "BYTES_MAX", 1 << 20)
    make()
    with pytest.raises(BadSubmission, match=error):
        unpack(Path("in"), Path("copy"), NODE)


def test_names_stay_text_in_a_spreadsheet():
    converted = ["=1+1", "+1", "-1", "@A1", "1.5", "1e5", "3-4", "TRUE", "March 1"]
    assert [*map(as_text, converted)] == [f"'{name}" for name in converted]
    assert as_text("\t=1\r\n") == "' '=1  "
    assert as_text("J\udcfcrgen") == "Jürgen"
    kept = ["Ada", "May", "Zoë", "李", "O'Neil", "s123", "Anne-Marie", "ada@example.org", "Week 1 - Ada", ""]
    assert [*map(as_text, kept)] == kept


@pytest.mark.parametrize("separator", ";,\t |:")
@pytest.mark.parametrize("quoting", [csv.QUOTE_MINIMAL, csv.QUOTE_NONE])
def test_no_text_of_a_student_starts_a_formula_whichever_separator_is_taken(separator, quoting):
    """That holds for a name and for a failure, also if the spreadsheet trims spaces and quotes."""
    befores = ["", "a;", "a; ", 'a;"', 'a","', "a ", "a\t", "a\n", "a|", "a:", "a =;"]
    texts = [f"{before}{sign}{after};" for before in befores for sign in "=+-@" for after in ("1+1", " SUM(A1)")]
    causal = ASSIGNMENTS["causal"]
    grades = [
        Grade(name=text, assignment=causal, stages={}, seconds=0, problem=StageResult("failed", text)) for text in texts
    ]
    lines = as_csv(causal, grades, 0).decode("utf-8-sig").splitlines()
    cells = [cell.strip(' "') for row in csv.reader(lines, delimiter=separator, quoting=quoting) for cell in row]
    assert [cell for cell in cells if re.match("[=+@-].", cell)] == []


def test_a_student_number_is_written_as_it_is():
    """A grade book matches rows by it."""
    assert [*map(as_text, ["20231234", "00123"])] == ["20231234", "00123"]


@pytest.mark.parametrize(
    ("words", "error"),
    [
        (["causal", "nowhere"], "does not exist"),
        (["causal", "--stage", "9"], "stages 1 to 6"),
        (["causal", "--cores", "2"], "requires --csv"),
        (["causal", "--csv", "grades.csv"], "has no submissions"),
        (["causal", "--csv", "nowhere/grades.csv"], "a folder that exists"),
    ],
)
def test_wrong_arguments_are_refused(words, error, vsync):
    assert vsync("grade", *words) == 2
    assert error in vsync.err
    assert [*Path().iterdir()] == []


@pytest.mark.parametrize(
    ("folder", "file"),
    [
        ("class.zip", "class.zip"),
        ("class.zip", "link.csv"),
        ("class", "class.zip"),
        ("class", "class/ada.txt"),
        ("class", "class/bob/data.csv"),
        ("class", "elsewhere/notes.txt"),
    ],
)
def test_the_grades_do_not_overwrite_submissions(folder, file, vsync):
    write_zip("class.zip", {"ada.txt": "work"})
    for path in ("class/ada.txt", "class/bob/data.csv", "elsewhere/notes.txt"):
        write(path, "work")
    os.symlink("class.zip", "link.csv")
    os.symlink("../elsewhere", "class/eve")
    before = Path(file).read_bytes()
    assert vsync("grade", "causal", folder, "--csv", file, "--cores", "1") == 2
    assert "would overwrite" in " ".join(vsync.err.split())
    assert Path(file).read_bytes() == before


@pytest.mark.parametrize(
    ("file", "text"), [("class/grades.csv", ""), ("class/grades.csv", "name;points;of"), ("grades.csv", "anything")]
)
def test_a_class_can_be_graded_again_into_the_same_file(file, text, vsync):
    """A spreadsheet may have saved the file in its own way."""
    write("class/ada.txt")
    write(file, text)
    for _ in range(2):
        assert vsync("grade", "causal", "class", "--csv", file, "--unconfined", "--cores", "1") == 0


@pytest.mark.parametrize(
    "words",
    [
        "class --csv grades.csv -o class",
        "class --csv grades.csv -o class/bo",
        "class --csv grades.csv -o class/bo/feedback",
        "class --csv grades.csv -o link",
        "class.zip --csv grades.csv -o class",
        "class/ada -o class/ada",
    ],
)
def test_the_reports_do_not_change_submissions(words, vsync):
    write("class/ada/report.txt", "answers")
    write("class/bo/answers.pdf")
    shutil.make_archive("class", "zip", "class")
    os.symlink("class", "link")
    before = sorted(Path().rglob("*"))
    assert vsync("grade", "causal", *words.split()) == 2
    assert "--output" in vsync.err
    assert sorted(Path().rglob("*")) == before
    assert Path("class/ada/report.txt").read_text() == "answers"


def test_grading_again_removes_only_the_files_of_the_grader(vsync):
    """The reports may have a folder of their own inside the class."""
    words = ("grade", "causal", "class", "--csv", "grades.csv", "-o", "class/out", "--unconfined")
    write("class/ada.txt")
    assert vsync(*words) == 0
    for name in ("stage-1/run.jsonl", "stage-1/notes.md", "stage-2/run.jsonl", "stage-2/n1.stderr"):
        write(f"class/out/ada/{name}")
    assert vsync(*words) == 0
    assert {path.name for path in Path("class/out/ada").rglob("*")} == {"report.txt", "stage-1", "notes.md"}


@pytest.mark.parametrize(
    ("statement", "passes"),
    one_in(
        3,
        [
            ("sys.stdin.read()", False),
            ("while True: say('n2', type='data')", False),
            ("print('\\n' * 20_000)", True),
            ("say(me, type='data', padding=' ' * 2_000_000)", True),
            ("say('n2', type='data', padding=' ' * 20_000)", True),
        ],
    ),
)
def test_an_extreme_run_excuses_traffic_but_no_hang(statement, passes, tmp_path, monkeypatch):
    """The limits on traffic are those of a step, a line and a run."""
    monkeypatch.setattr(protocol, "RUN_BYTES_MAX", 10_000)
    write(tmp_path / "node.py", BEST_EFFORT.replace("for member in", f"{statement}\n        for member in"))
    extreme = Extreme(Scenario(2, (Multicast("n1"),)), "")
    test = attrs.evolve(ASSIGNMENTS["causal"].stages[0].test, fixed=(), aimed=(), timed=(), extreme=(extreme,))
    if not passes:
        test = attrs.evolve(test, settings=attrs.evolve(test.settings, step_seconds=2))
    assert (first_fixed_failure([sys.executable, str(tmp_path / "node.py")], test) is None) == passes


def test_a_class_without_csv_is_told_how_to_grade_it(vsync):
    """No program runs, since it would have no sandbox. Ada's is nearest to the top, and so would be chosen."""
    for folder in ("ada", "bo/week1"):
        write(f"class/{folder}/node.py", f"open({str(Path('ran').absolute())!r}, 'w')")
    assert vsync("grade", "causal", "class") == 2
    assert "vsync grade causal class --csv grades.csv" in " ".join(vsync.err.split())
    assert [*Path().iterdir()] == [Path("class")]
    write_zip("class.zip", {"ada.py": BEST_EFFORT, "bo/node.py": BEST_EFFORT})
    write("class/ada/backup.py", BEST_EFFORT)
    assert looks_like_a_class(Path("class.zip"), NODE, Path("reports"))
    assert not looks_like_a_class(Path("class/ada"), NODE, Path("reports"))


@pytest.mark.parametrize("name", ASSIGNMENTS)
def test_the_folder_of_an_assignment_is_no_class(name, vsync):
    """The student has moved the program, and has packed it to hand it in."""
    kind = ASSIGNMENTS[name].kind
    assert vsync("assignment", name, "-o", "mine") == 0
    (starter,) = Path("mine").glob("*.py")
    write(f"mine/src/{starter.name}", "mine")
    write_zip("mine/ada.zip", {starter.name: "mine"})
    starter.unlink()
    assert not looks_like_a_class(Path("mine"), kind, Path("reports"))


@pytest.mark.long
def test_a_run_that_costs_too_much_is_repeated_by_its_stage(vsync):
    """`vsync replay` would pass it."""
    write("node.py", BEST_EFFORT.replace('type="data",', 'type="data", padding=" " * 500,'))
    assert vsync("grade", "causal", "--stage", "6", "--unconfined") == 1
    assert "costs too much" in vsync.out
    assert "of the program: vsync grade causal --stage 6\n" in vsync.out


@pytest.mark.parametrize(
    ("name", "runs_as"),
    [("ada.js", "ada.js"), ("ada.cjs", "ada.cjs"), ("re.py", "node.py"), ("a_test.go", "node.go"), ("A.GO", "node.go")],
)
def test_a_file_keeps_its_name_unless_its_language_refuses_that(name, runs_as, tmp_path):
    write(tmp_path / name)
    assert made_runnable(unpack(tmp_path / name, tmp_path / "copy", NODE).main, NODE).name == runs_as


@pytest.mark.parametrize("starter", [{}, {"node.py": STARTER}])
@pytest.mark.parametrize("name", ["node", "mine"])
def test_a_helper_may_import_the_program_by_its_own_name_or_the_usual_one(name, starter, tmp_path):
    mine = "ANSWER = 'init_ok'\nif __name__ == '__main__': import links"
    write_zip(tmp_path / "ada.zip", starter | {"mine.py": mine, "links.py": f"from {name} import ANSWER"})
    main = made_runnable(unpack(tmp_path / "ada.zip", tmp_path / "copy", NODE).main, NODE)
    subprocess.run(program_of(main).run, cwd=main.parent, check=True)


def test_a_program_that_does_not_answer_by_itself_keeps_the_starter(tmp_path):
    write_zip(tmp_path / "ada.zip", {"node.py": STARTER, "mine.py": "from node import Node"})
    main = made_runnable(unpack(tmp_path / "ada.zip", tmp_path / "copy", NODE).main, NODE)
    subprocess.run(program_of(main).run, cwd=main.parent, check=True)


@pytest.mark.parametrize("other", ["go.mod", "notes.txt"])
def test_an_untouched_starter_is_not_built_with_a_solution_in_go(other, tmp_path, monkeypatch):
    """Both have a function `main`."""
    monkeypatch.setattr(shutil, "which", str)
    write(tmp_path / "node.go", files_for(ASSIGNMENTS["causal"], "go")["node.go"])
    for name in ("main.go", "links.go", "links_test.go", other):
        write(tmp_path / name)
    assert program_of(tmp_path / "main.go").build[4:] == ("./links.go", "./main.go")


@pytest.mark.long
@pytest.mark.parametrize("name", ["src/node.py", "my work/mine.py"])
def test_the_command_for_a_program_in_a_subfolder_works_where_it_is_shown(name, vsync):
    write("node.py", STARTER)
    write(name, BEST_EFFORT.replace("for member in members", "for member in members * 2"))
    assert vsync("grade", "causal", "--stage", "1", "--unconfined") == 1
    (typed,) = re.findall("^To repeat it: (.*)", vsync.out, re.MULTILINE)
    script = f'vsync() {{ "$0" -m vsync "$@"; }}; {typed}'
    assert (
        "as recorded" in subprocess.run(["bash", "-c", script, sys.executable], capture_output=True, text=True).stdout
    )
