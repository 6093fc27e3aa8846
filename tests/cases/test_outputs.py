"""No command loses or exposes a file of its user."""

import gzip
import os
import shlex
import shutil
import stat
import sys
from pathlib import Path

import pytest

from support.command_line import HEADER, unwrapped
from support.effort import one_in
from support.full_disk import contents_of, files_limited_to
from vsync import tools
from vsync.errors import InputError
from vsync.files.locate import traces_directory
from vsync.files.whole_files import write_whole
from vsync.modelcheck.catalog.toml_files import update_tables
from vsync.sim.campaign import kept_trace
from vsync.testing import simulate

pytestmark = pytest.mark.skipif(os.name != "posix", reason="needs the modes of Unix")

INIT_OK = '{"src": "%s", "dest": "c1", "body": {"type": "init_ok"}}'
STARTS_AND_EXITS = f"import json; print({INIT_OK!r} % json.loads(input())['dest'], flush=True); input()"
FAILING_PROGRAM = shlex.join(["--", sys.executable, "-S", "-c", STARTS_AND_EXITS])
STORY = next((traces_directory() / "scenarios").rglob("*.story"))
PATTERNS = """
format = "vsync-patterns"
version = 1
[[rule]]
pattern = '(?P<process>\\w+) view (?P<view>\\d+) (?P<members>\\S+)'
event = "install"
"""


def log_of(process):
    return HEADER + f'{{"event":"install","process":"{process}","view":{{"id":1,"members":["a","b"]}}}}\n'


@pytest.fixture(autouse=True)
def logs(tmp_path, monkeypatch):
    """Work in a folder with the logs and the trace of a correct run, and a log that delivers a message twice."""
    monkeypatch.chdir(tmp_path)
    before = os.umask(0o022)
    Path("logs").mkdir()
    for process in "ab":
        Path(f"logs/{process}.jsonl").write_text(log_of(process))
        Path(f"logs/{process}.log").write_text(f"{process} view 1 a,b\n")
    events = ['{"event":"multicast","process":"a","message":"m"}\n'] + 2 * [
        '{"event":"deliver","process":"a","message":"m"}\n'
    ]
    Path("twice.jsonl").write_text(log_of("a") + "".join(events))
    Path("run").mkdir()
    Path("run/a.jsonl").write_text(log_of("a") + log_of("b").removeprefix(HEADER))
    Path("patterns.toml").write_text(PATTERNS)
    shutil.copy(STORY, "my.story")
    yield
    os.umask(before)


def mode_of(path):
    return stat.S_IMODE(os.stat(path).st_mode)


UNNAMED = [
    ("show run/a.jsonl", "a.html"),
    ("scenario my.story -o out", "out/my.jsonl"),
    ("scenario my.story --write-golden", "my.jsonl"),
    ("assignment causal -o out", "out/README.md"),
    ("learn --copy out", "out/README.md"),
    ("models MCFlush --export out", "out/Flush.tla"),
    *((f"conform --level fifo -o out {FAILING_PROGRAM}", f"out/{name}") for name in ("run.jsonl", "run.html")),
]


@pytest.mark.parametrize(
    ("words", "file"), one_in(8, UNNAMED), ids=[f"{words.split()[0]} {file}" for words, file in UNNAMED]
)
def test_a_file_that_nobody_has_named_is_replaced_only_if_vsync_wrote_it(words, file, vsync):
    """The user's file stops the command before it has changed anything. The command's own files do not."""
    Path("out").mkdir()
    Path(file).write_text(log_of("a") if file.endswith(".jsonl") else "my own")
    before = contents_of()
    assert vsync(*shlex.split(words)) == 2
    assert f"{file} already exists" in unwrapped(vsync.err)
    assert contents_of() == before
    Path(file).unlink()
    for _ in range(2):
        assert vsync(*shlex.split(words)) != 2, vsync.err


@pytest.mark.long
def test_a_failing_run_is_replaced_after_its_trace_was_moved_away(vsync):
    """The user keeps that for a test. A trace of the user's own in its place stays."""
    words = shlex.split(f"conform --level fifo -o out {FAILING_PROGRAM}")
    assert vsync(*words) == 1
    Path("out/run.jsonl").rename("kept.jsonl")
    assert vsync(*words) == 1, vsync.err
    Path("out/run.jsonl").write_text(log_of("a"))
    assert vsync(*words) == 2


def test_a_page_is_replaced_by_that_of_another_trace(vsync):
    """So it is recognized as ours, and not only as equal."""
    assert vsync("show", "run/a.jsonl") == 0
    shutil.copy("twice.jsonl", "a.jsonl")
    assert vsync("show", "a.jsonl") == 1
    assert "Violated" in Path("a.html").read_text()


def test_a_merged_trace_is_told_from_a_log_by_its_header(vsync):
    """A merged trace may begin with any line, and the events of an imported log have origins too."""
    Path("logs/a.jsonl").write_text(log_of("a").replace(HEADER, HEADER + "\n"))
    for _ in range(2):
        assert vsync("check", "--merge", "logs", "-o", "all.jsonl") != 2, vsync.err
    assert vsync("import", "patterns.toml", "logs/a.log", "-o", "a.jsonl") != 2, vsync.err
    before = contents_of()
    assert vsync("check", "--merge", "-o", "a.jsonl", "logs/b.jsonl") == 2
    assert contents_of() == before


def test_a_slide_is_replaced_unless_the_teacher_has_made_it(vsync):
    """An editor of pictures saves a file in its own form."""
    assert vsync("learn", "--copy", "all") == 0
    first = min(path for path in Path("all").iterdir() if path.is_dir())
    shutil.copytree(first, Path("one", first.name))
    assert vsync("learn", "--lessons", "one", "--slides", "slides") == 0
    slide = min(Path("slides").iterdir())
    slide.write_text(slide.read_text() + "<!-- of an earlier lesson -->")
    assert vsync("learn", "--lessons", "one", "--slides", "slides") == 0
    slide.write_text("<svg>my own</svg>")
    assert vsync("learn", "--lessons", "one", "--slides", "slides") == 2
    assert slide.read_text() == "<svg>my own</svg>"


@pytest.mark.long
@pytest.mark.java
@pytest.mark.parametrize(
    ("model", "code", "suffixes"),
    [
        ("Count.cfg", 1, [".txt"]),
        ("MCSiteViews_MinorityCommits", 0, [".html", ".jsonl", ".txt"]),
    ],
)
def test_a_counterexample_replaces_an_earlier_one_but_no_notes_of_that_name(model, code, suffixes, vsync):
    """The earlier files differ from the new ones, as after an edit of the model."""
    Path("Count.tla").write_text(
        "---- MODULE Count ----\nVARIABLE x\nInit == x = 0\nNext == x' = 1\nLow == x = 0\n===="
    )
    Path("Count.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Low\n")
    words = ("models", model, "--counterexamples", "out", "--cores", "1")
    assert vsync(*words) == code
    files = sorted(Path("out").iterdir())
    assert [file.suffix for file in files] == suffixes
    for file in files:
        file.write_bytes(file.read_bytes() + b"earlier")
    assert vsync(*words) == code
    assert not any(file.read_bytes().endswith(b"earlier") for file in files)
    files[-1].write_text(f"{files[-1].stem} is wrong: my notes")
    assert vsync(*words) == 2
    assert files[-1].read_text().endswith("my notes")


@pytest.mark.parametrize("name", ["seed-7.jsonl", "seed-7.log"])
def test_a_campaign_keeps_no_run_in_place_of_a_file_of_the_user(name):
    """The timeline has no mark of its own, and so counts as ours only beside our trace."""
    Path(name).write_text(log_of("a"))
    with pytest.raises(InputError, match=f"{name} already exists"):
        kept_trace(Path(), 7)


@pytest.mark.parametrize(
    "words",
    [
        "check --junit logs/a.jsonl logs/b.jsonl",
        "check --junit a.jsonl.gz logs/b.jsonl",
        "check --junit a.txt logs/b.jsonl",
        "check --junit link.html logs/b.jsonl",
        "check --junit a.journal logs/b.jsonl",
        "check --merge -o logs/a.jsonl logs/b.jsonl",
        "import patterns.toml -o logs/a.log logs/b.log",
        "show logs/b.jsonl -o link.html",
        f"conform --level fifo --junit logs/a.jsonl {FAILING_PROGRAM}",
    ],
)
def test_a_log_is_not_overwritten_even_if_it_is_named(words, vsync):
    """A shell makes such commands of `--junit logs/*.jsonl`. The log may have any name, or be compressed."""
    Path("a.jsonl.gz").write_bytes(gzip.compress(log_of("a").encode()))
    Path("a.txt").write_text(log_of("a"))
    Path("a.journal").write_text("vsync journal 1")
    Path("link.html").symlink_to("logs/a.jsonl")
    before = contents_of()
    assert vsync(*shlex.split(words)) == 2
    assert "would overwrite" in unwrapped(vsync.err)
    assert contents_of() == before


DERIVED = [
    ("show run/a.jsonl -o out.html", "run/a.jsonl"),
    ("show run/a.jsonl -o out.svg", "run/a.jsonl"),
    ("check --merge logs/a.jsonl logs/b.jsonl -o out.jsonl", "logs/b.jsonl"),
    ("import patterns.toml logs/a.log logs/b.log -o out.jsonl", "logs/b.log"),
    ("explain twice.jsonl --minimise -o out.jsonl", "twice.jsonl"),
]


@pytest.mark.parametrize(("words", "source"), [*DERIVED, ("show run/a.jsonl -o out.html", "run")])
def test_an_output_is_as_private_as_its_source(words, source, vsync):
    """That also holds where it replaces one that all could read, and where only the source's folder is private."""
    output = words.split()[-1]
    assert vsync(*words.split()) != 2, vsync.err
    assert mode_of(output) == 0o644
    os.chmod(source, mode_of(source) & 0o750)
    assert vsync(*words.split()) != 2, vsync.err
    assert mode_of(output) == 0o600


def test_the_page_of_a_journal_is_private(vsync):
    """It has the keys and values of the application."""

    async def main(node):
        service = tools.Service(node, "vault")
        secrets = tools.Map(service, "secrets", str)
        async with service:
            await secrets.put("pin", "canary-1234")

    simulate(main, nodes=1, journal="app.journal")
    vsync("replay", *Path().glob("app*.journal"), "--bodies", "--page", "run.html")
    assert "canary" in Path("run.html").read_text()
    assert mode_of("run.html") == 0o600


@pytest.mark.parametrize("words", [*(words for words, _ in DERIVED), "check logs/a.jsonl --junit out.xml"])
def test_a_replaced_output_keeps_its_mode(words, vsync):
    """The same command can be run again."""
    output = words.split()[-1]
    vsync(*words.split())
    os.chmod(output, 0o640)
    before = os.stat(output).st_ino
    vsync(*words.split())
    assert os.stat(output).st_ino != before
    assert mode_of(output) == 0o640


@pytest.mark.skipif(os.name != "posix" or os.geteuid() != 0, reason="only root can give a file to any group")
def test_a_replaced_file_keeps_its_owner_and_group():
    """Otherwise the same mode would let other people read it."""
    os.chown("twice.jsonl", 1234, 5678)
    write_whole(Path("twice.jsonl"), "new")
    assert os.stat("twice.jsonl").st_uid == 1234
    assert os.stat("twice.jsonl").st_gid == 5678


@pytest.mark.parametrize(
    ("words", "size"),
    [
        ("models MCFlush --export out/new", 5_000),
        ("assignment causal -o out/new", 8_000),
        ("learn --copy out/new", 5_000),
        ("conform --init go --level log -o out/new", 1_000),
        ("import patterns.toml logs/a.log logs/b.log -o out.jsonl", 50),
        ("show run/a.jsonl -o out.html", 5_000),
        ("scenario handover -o out/new/", 1_000),
        ("key out.key", 50),
    ],
)
def test_a_write_that_fails_names_its_file_and_leaves_nothing(words, size, vsync):
    """Neither a part of a file stays, nor those files that have fitted, nor a new folder."""
    before = contents_of()
    with files_limited_to(size):
        assert vsync(*words.split()) == 2
    assert vsync.err.startswith(f"vsync: {words.split()[-1]}")
    assert "cannot write the file (File too large): free some space" in unwrapped(vsync.err)
    assert contents_of() == before


def test_a_pin_that_cannot_be_written_names_its_file_and_changes_nothing():
    """The remedy is that for a full disk."""
    Path("models.toml").write_text("[Small]\n" + "# a comment\n" * 100)
    before = contents_of()
    with files_limited_to(500), pytest.raises(InputError, match=r"models\.toml: .*File too large.*free some space"):
        update_tables(Path("models.toml"), {"Small": {"states": 7}})
    assert contents_of() == before
