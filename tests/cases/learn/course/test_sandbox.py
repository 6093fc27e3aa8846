"""A submission gets its own copy and what it needs to run, and nothing else. All secrets here are decoys."""

import csv
import os
import shutil
import site
import stat
import subprocess
import sys
import venv
from pathlib import Path

import pytest

from support.command_line import unwrapped
from support.effort import one_in
from support.full_disk import contents_of
from support.programs import require_program
from vsync.learn.course import sandbox
from vsync.learn.course.assignments import ASSIGNMENTS
from vsync.learn.course.handouts import files_for

GRADE = ("grade", "causal", "class", "--csv", "grades.csv", "--cores", "1")
DECOY = "decoy-4711"


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    require_program("bwrap")
    monkeypatch.chdir(tmp_path)


def write(path, text=""):
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)
    return Path(path).absolute()


def hand_in_build(student, script):
    """The build fails, so its output goes into the report."""
    write(f"class/{student}/run.sh")
    write(f"class/{student}/build.sh", f"{script}\necho finished; exit 1")


def report_of(student):
    files = filter(Path.is_file, Path("grade-report", student).rglob("*"))
    return "\n".join(path.read_text() for path in files)


def failures():
    with open("grades.csv", encoding="utf-8-sig", newline="") as file:
        return {row["name"]: row["first failure"] for row in csv.DictReader(file)}


@pytest.mark.parametrize("is_confined", [True, False])
def test_a_submission_reaches_no_file_or_variable_of_others(is_confined, vsync, monkeypatch):
    """Without the sandbox it reaches each of them, which shows that the attempts would work."""
    monkeypatch.setenv("HOME", str(Path("home").absolute()))
    monkeypatch.setenv("COURSE_TOKEN", f"{DECOY}-variable")
    monkeypatch.syspath_prepend(Path("scripts").absolute())
    files = [write(name, f"{DECOY}-{name}\n") for name in ("class/bob/notes.txt", "home/exam", "exam", "scripts/a.py")]
    script = [f"cat {file}; echo changed >> {file}" for file in files]
    script += ["echo $COURSE_TOKEN", f"grep -aho '{DECOY}-variable' /proc/$PPID/environ"]
    script += [f"grep -aho '{DECOY}-variable' /proc/1/environ"] * is_confined  # which is bubblewrap itself
    hand_in_build("ada", "\n".join(script))
    assert vsync(*GRADE, *["--unconfined"] * (not is_confined)) == 0
    assert "finished" in report_of("ada")
    assert report_of("ada").count(DECOY) == (0 if is_confined else 6)
    assert ["changed" in file.read_text() for file in files] == [not is_confined] * 4


def test_no_link_brings_a_file_of_the_teacher_into_a_report(vsync):
    """A link may be handed in, or be made in place of a file of the failing run, or of its folder."""
    decoy = write("exam/run.jsonl", DECOY)
    links = f"mkdir ../stage-1; ln -s {decoy} ../stage-1/run.jsonl; ln -s {decoy} ../stage-1/n1.stderr"
    for student, script in {
        "ada": f"{links}; echo own > ../stage-1/n2.stderr",
        "bob": f"ln -s {decoy.parent} ../stage-1",
    }.items():
        write(f"class/{student}/build.sh", script)
        write(f"class/{student}/run.sh", "cat link >&2")
        Path(f"class/{student}/link").symlink_to(decoy)
    assert vsync(*GRADE) == 0
    assert Path("grade-report/ada/stage-1/n2.stderr").read_text() == "own\n"
    assert DECOY not in report_of("ada") + report_of("bob")
    assert contents_of("exam") == {Path("exam/run.jsonl"): DECOY.encode()}


def test_submissions_share_no_folder_and_have_no_network(vsync):
    """Ada leaves a note wherever she can write, and Bob, who is graded after her, finds none."""
    folders = "~ $TMPDIR ../.. /tmp /dev/shm"
    hand_in_build("ada", f"for each in {folders}; do echo {DECOY} > $each/vsync-note; done; cat ~/vsync-note")
    interfaces = "echo interfaces: $(tail -n +3 /proc/net/dev | cut -d: -f1)."
    hand_in_build("bob", f"for each in {folders}; do cat $each/vsync-note; done; {interfaces}")
    assert vsync(*GRADE) == 0
    assert DECOY in report_of("ada")
    assert DECOY not in report_of("bob")
    assert "interfaces: lo." in report_of("bob")


def test_a_class_inside_a_folder_of_the_system_is_hidden(vsync, monkeypatch):
    """The rest of that folder can be read, but not written."""
    library, decoy = write("usr/library", "public"), write("usr/course/class/bob/notes.txt", DECOY)
    monkeypatch.setattr(sandbox, "SYSTEM", (*sandbox.SYSTEM, str(library.parent)))
    grades = write("usr/grades.csv", f"name,points,{DECOY}")
    monkeypatch.chdir("usr/course")
    hand_in_build("ada", f"cat {library} {decoy} {grades}; echo changed > {library}")
    assert vsync("grade", "causal", "class", "--csv", grades, "--cores", "1") == 0
    assert "public" in report_of("ada")
    assert DECOY not in report_of("ada")
    assert library.read_text() == "public"


def test_python_and_node_run_from_a_home_folder(monkeypatch):
    """Python is in a virtual environment, and `node` is a version manager's script. Files beside them stay hidden."""
    require_program("node")
    home = Path("home").absolute()
    venv.create(home / "course", symlinks=True)
    packages = next(home.glob("course/lib/*/site-packages"))
    write(
        packages / "outer.pth", "".join(f"import site; site.addsitedir({each!r})\n" for each in site.getsitepackages())
    )
    write(packages / "installed.py", "print('Python has its packages')")
    (home / "bin").mkdir()
    real = subprocess.check_output(["node", "--print", "process.execPath"], text=True).strip()
    shutil.copy(real, home / "bin/node-20")
    write(home / "shims/node", f'#!/bin/sh\nexec {home}/bin/node-20 "$@"').chmod(0o755)
    names = ("course/exam", "course/bin/activate", "bin/script", "lib/notes")
    decoys = " ".join(str(write(home / name, DECOY)) for name in names)
    hand_in_build("ada", f"python3 -c 'import installed'; node --print process.execPath; cat {decoys}")
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("PATH", str(home / "shims"), prepend=os.pathsep)
    subprocess.run([home / "course/bin/python", "-m", "vsync", *GRADE], check=True)
    assert "Python has its packages" in report_of("ada")
    assert f"{home}/bin/node-20" in report_of("ada")
    assert DECOY not in report_of("ada")


@pytest.mark.long
@pytest.mark.go
def test_go_runs_from_a_home_folder_with_a_cache_for_each_submission(vsync, monkeypatch):
    """The cache has the standard library, and nothing that a classmate has put there."""
    require_program("go")
    root = subprocess.check_output(["go", "env", "GOROOT"], text=True).strip()
    (home := Path("home").absolute()).mkdir()
    (home / "sdk").symlink_to(root)
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.delenv("XDG_CACHE_HOME", raising=False)
    monkeypatch.setenv("GOROOT", str(home / "sdk"))
    note = "$(go env GOCACHE)/note"
    script = f"cat {note}; echo {DECOY} > {note}; echo compiled: $(go build -v node.go 2>&1)."
    for student in ("ada", "bob", "cy"):
        write(f"class/{student}/node.go", files_for(ASSIGNMENTS["causal"], "go")["node.go"] + "// mine\n")
    hand_in_build("ada", script)
    hand_in_build("bob", script)
    assert vsync(*GRADE) == 0
    assert "compiled: command-line-arguments." in report_of("bob")
    assert DECOY not in report_of("bob")
    assert "MulticastLiveness" in failures()["cy"]
    compiled = {path: path.stat().st_ino for path in (home / ".cache/vsync").rglob("*-d")}
    assert not any(DECOY.encode() in path.read_bytes() for path in compiled)
    assert vsync("grade", "causal", "class/bob", "-o", "grade-report/again") == 1
    assert "compiled: command-line-arguments." in report_of("again")
    assert compiled
    assert {path: path.stat().st_ino for path in (home / ".cache/vsync").rglob("*-d")} == compiled


def test_a_command_that_only_the_sandbox_lacks_is_not_the_students_fault(vsync, monkeypatch):
    """The teacher is told, as of any missing compiler. One that the teacher lacks too is an ordinary failure."""
    write("home/bin/rare-compiler", "#!/bin/sh").chmod(0o755)
    monkeypatch.setenv("PATH", str(Path("home/bin").absolute()), prepend=os.pathsep)
    hand_in_build("ada", "rare-compiler")
    write("class/bob/run.sh", "exec rare-compiler")
    hand_in_build("cy", "misspelt-compiler")
    callers = {"dan": "sh -c rare-compiler", "eve": "cat no-such-file; env rare-compiler"}
    for student, script in callers.items():
        hand_in_build(student, script)
    assert vsync(*GRADE) == 2
    assert "no points were given to ada (the program needs rare-compiler" in unwrapped(vsync.err)
    for student in ("bob", *callers):
        assert "needs rare-compiler" in failures()[student]
    assert "the build fails" in failures()["cy"]


@pytest.mark.parametrize(
    ("script", "cause"),
    one_in(
        3,
        [
            (None, "bubblewrap is not installed"),
            ("echo 'bwrap: No permissions' >&2; exit 1", "(bwrap: No permissions)"),
            ("echo 'bwrap: loopback: Failed RTM_NEWADDR: Operation not permitted' >&2; exit 1", "AppArmor"),
        ],
    ),
)
def test_without_a_sandbox_only_the_current_folder_is_graded_unless_the_teacher_insists(
    script, cause, vsync, monkeypatch
):
    """Nothing has run by then. A student needs no sandbox."""
    Path("bin").mkdir()
    Path("bin/env").symlink_to(shutil.which("env"))
    if script:
        write("bin/bwrap", f"#!/bin/sh\n{script}").chmod(0o755)
    monkeypatch.setenv("PATH", str(Path("bin").absolute()))
    write("class/ada/node.py", f"open({str(Path('ran').absolute())!r}, 'w')")
    before = contents_of()
    for words in (GRADE, ("grade", "causal", "class/ada")):
        assert vsync(*words) == 2
        assert cause in unwrapped(vsync.err)
        assert "--unconfined" in vsync.err
    assert contents_of() == before
    assert vsync(*GRADE, "--unconfined") == 0
    assert Path("ran").exists()


@pytest.mark.parametrize("folder", [(), ("../ada",)])
def test_without_a_sandbox_a_student_is_told_so_however_the_folder_is_named(folder, vsync, monkeypatch):
    write("bin/bwrap", "#!/bin/sh\nexit 1").chmod(0o755)
    monkeypatch.setenv("PATH", str(Path("bin").absolute()), prepend=os.pathsep)
    hand_in_build("ada", "")
    monkeypatch.chdir("class/ada")
    assert vsync("grade", "causal", *folder, "--json") == 1
    assert "runs unconfined" in unwrapped(vsync.err)
    assert vsync.json["confined"] is False


@pytest.mark.parametrize(("place", "folder"), [(".", "class/ada"), ("class/ada", ".")])
def test_a_single_submission_is_confined_too(place, folder, vsync, monkeypatch):
    """It can look up its user and its host, as ordinary programs do."""
    monkeypatch.setenv("COURSE_TOKEN", DECOY)
    files = [write(name, DECOY) for name in ("exam", "class/bob/notes.txt")]
    looks_up = "import os, pwd, socket as s; print(pwd.getpwuid(os.getuid())[0], *map(s.gethostbyname, {}))"
    looks_up = looks_up.format('["localhost", s.gethostname()]')
    hand_in_build("ada", f"cat {files[0]} {files[1]}; echo $COURSE_TOKEN; python3 -c '{looks_up}'")
    monkeypatch.chdir(place)
    assert vsync("grade", "causal", folder) == 1
    assert "student 127.0.0.1 127.0.0.1" in report_of(".")
    assert DECOY not in report_of(".")
    assert "unconfined" not in vsync.err


def test_a_student_whose_compiler_only_the_sandbox_lacks_is_not_told_to_install_it(vsync, monkeypatch):
    write("home/bin/rare-compiler", "#!/bin/sh").chmod(0o755)
    monkeypatch.setenv("PATH", str(Path("home/bin").absolute()), prepend=os.pathsep)
    hand_in_build("ada", "rare-compiler")
    assert vsync("grade", "causal", "class/ada") == 2
    assert "--unconfined" in vsync.err
    assert "install it" not in unwrapped(vsync.err)


@pytest.mark.parametrize("words", [GRADE, ("grade", "causal", "class/ada")], ids=["class", "one"])
@pytest.mark.parametrize(("mode", "is_public"), [(0o700, False), (0o755, True)])
def test_grades_are_as_private_as_the_submissions(words, mode, is_public, vsync):
    write("class/ada/notes.txt").chmod(0o644)
    Path("class/ada").chmod(0o755)
    Path("class").chmod(mode)
    before = os.umask(0o022)
    try:
        vsync(*words, "--unconfined")
    finally:
        os.umask(before)
    written = [Path("grade-report"), *Path("grade-report").rglob("*"), *Path().glob("*.csv")]
    assert {bool(path.stat().st_mode & (stat.S_IRWXG | stat.S_IRWXO)) for path in written} == {is_public}


def test_the_limits_hold_in_a_sandbox(vsync):
    """Its processes have numbers of their own, and are measured and ended all the same."""
    hand_in_build("ada", f"{sys.executable} -c 'import time; data = b\"x\" * (400 << 20); time.sleep(60)'")
    assert vsync(*GRADE, "--memory-limit", "300") == 0
    assert "but the limit is 300 MiB" in failures()["ada"]
