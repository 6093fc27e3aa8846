"""Each journal that a release has written opens. Its replay gives the recorded result, or has no verdict."""

import asyncio
import json
import runpy
import shutil
import tarfile
from collections import defaultdict
from functools import partial
from pathlib import Path

import pytest

from support.command_line import unwrapped
from support.old_programs import corrected_faults
from support.paths import DATA, of_each_release
from vsync import Node, run
from vsync.errors import InputError
from vsync.node.client.journal_format import entries_of, head_of
from vsync.node.values import calls
from vsync.testing import replay, search, simulate
from vsync.testing.journals import JournalReplay
from vsync.testing.local import free_addresses

FIRST_VERSIONS = ["0.1.0-2/shop", "0.2.0/mail", "0.3.0/registry", "0.3.0/till"]
"""The journals of versions 1 and 2."""
ARCHIVES = [
    *of_each_release("{}.tar.xz").values(),
    *of_each_release("journals/{}.tar.xz").values(),
    *sorted(DATA.glob("*/switches/*.tar.xz")),
]


def unpacked(archive, folder):
    with tarfile.open(archive) as files:
        files.extraction_filter = getattr(tarfile, "data_filter", None)
        files.extractall(folder)
    return folder


def name_of(path):
    return str(path.relative_to(DATA))


@pytest.mark.parametrize(
    "stored", ARCHIVES + [DATA / f"{name}.journal.gz" for name in (*FIRST_VERSIONS, "0.4.0/stock")], ids=name_of
)
def test_all_of_a_journal_is_listed(stored, tmp_path, vsync):
    journals = [stored] if head_of(stored) else sorted(filter(head_of, unpacked(stored, tmp_path).rglob("*")))
    assert journals
    for journal in journals:
        vsync("replay", journal, "--step", "--bodies", "--internal", "--json")
        (report,) = vsync.json["journals"]
        events = [
            each for each in entries_of(journal) if isinstance(each.what, calls.Messages | calls.View | calls.Join)
        ]
        assert events
        assert {each.seconds for each in events} <= {step["seconds"] for step in report["steps"]}


def result_in(journal, folder):
    """Replay a journal of `released_files`. Return its result, and the recorded one."""
    run = journal.parents[1]
    replayed = JournalReplay(runpy.run_path(str(folder / "program.py"))[run.name.partition("-")[0]], journal)
    replayed.run()
    return replayed.result, json.loads((run / "results.json").read_text()).get(journal.name)


def sights_in(journal, folder):
    """Replay a journal of `released_tools`. Return what the program sees, and what it saw."""
    seen, names = {}, runpy.run_path(str(folder / "program.py"))
    main, see = names[journal.parent.name.partition("-")[0]], names["into"](seen)
    replayed = JournalReplay(partial(main, see=lambda *values: replayed.player.is_over or see(*values)), journal)
    replayed.run()
    return seen, json.loads(journal.with_name("seen.json").read_text()).get(journal.name, {})


@pytest.mark.parametrize("archive", [each for each in ARCHIVES if each.parent.name != "switches"], ids=name_of)
def test_a_replay_gives_the_recorded_result_or_names_the_release(archive, tmp_path, vsync):
    release, has_all_tools = archive.name.removesuffix(".tar.xz"), archive.parent.name == "journals"
    codes = defaultdict(list)  # by Python
    for journal in sorted(unpacked(archive, tmp_path).glob("*/*/*.journal")):
        run = journal.parent if has_all_tools else journal.parents[1]
        code = vsync("replay", journal, "--main", f"{run.parent / 'program.py'}:{run.name.partition('-')[0]}")
        codes[run.parent].append(code)
        if code == 0:
            replayed, recorded = (sights_in if has_all_tools else result_in)(journal, run.parent)
            assert replayed == recorded, journal
        else:
            assert code == 2, vsync.out
            assert f"which vsync {release} has written" in unwrapped(vsync.out)
    assert codes
    assert all(0 in each for each in codes.values())


@pytest.mark.parametrize(
    ("archive", "name", "problem"),
    [
        ("0.9.0/switches/programs-0.9.0", "starts_a_task_at_a_signal", "departs from"),
        ("0.8.0/switches/services-0.8.0", "sends_just_before_it_stops", "departs from"),
        ("0.9.0/switches/programs-0.9.0", "asserts_in_a_plain_entry", "raises an error that is not in"),
    ],
    ids=["another reply", "the same calls with another result", "an assertion that went unnoticed"],
)
def test_a_journal_with_a_fault_of_its_release_gets_no_verdict(archive, name, problem, tmp_path, vsync):
    journal = unpacked(DATA / f"{archive}.tar.xz", tmp_path) / f"{name}.journal"
    assert vsync("replay", journal, "--main", f"{corrected_faults.__file__}:{name}", "--json") == 2
    assert f"the replay {problem} {journal}, which vsync {archive[:5]} has written" in vsync.json["error"]


def test_the_function_too_names_the_release_where_the_command_has_no_verdict(tmp_path, caplog):
    for archive in ("0.8.0/switches/services-0.8.0", "0.9.0/switches/programs-0.9.0"):
        unpacked(DATA / f"{archive}.tar.xz", tmp_path)
    replay(corrected_faults.sends_just_before_it_stops, tmp_path / "sends_just_before_it_stops.journal")
    assert "written by vsync 0.8.0" in caplog.records[-1].fields["advice"]
    with pytest.raises(AssertionError, match="overdrawn") as raised:
        replay(corrected_faults.asserts_in_a_plain_entry, tmp_path / "asserts_in_a_plain_entry.journal")
    assert "written by vsync 0.9.0" in raised.value.__notes__[-1]


FAILING = """\
import asyncio

async def check():
    assert False, "overdrawn"

async def in_main(node):
    async with node.join("g"):
        await check()

async def in_a_task(node):
    async with node.join("g"):
        asyncio.create_task(check())
        await asyncio.sleep(100)

async def passes(node):
    async with node.join("g") as group:
        await group.abcast(1)

async def fails_at_the_end(node):
    await passes(node)
    await asyncio.sleep(0)
    await check()

async def too_early(node):
    await check()
"""


@pytest.fixture
def failing(tmp_path, monkeypatch):
    """The programs above. Their journals get the release 0.12.0."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("vsync.node.client.journal.__version__", "0.12.0")
    monkeypatch.setattr("vsync.testing.failed_runs.TRACES", tmp_path / "saved")
    Path("app.py").write_text(FAILING)
    return runpy.run_path("app.py")


def test_an_error_that_has_ended_the_recorded_main_is_still_a_failure(failing, vsync):
    with pytest.raises(AssertionError, match="overdrawn"):
        simulate(failing["in_main"], nodes=1, journal="n.journal")
    assert vsync("replay", "n.journal", "--main", "app.py:in_main") == 1
    assert vsync("replay", "n.journal", "--main", "app.py:too_early") == 2


@pytest.mark.sockets
def test_an_error_after_the_last_call_of_a_main_that_has_returned_gets_no_verdict(failing, vsync):
    """The steps have shifted, so the replay does not miss the wait that follows a return."""
    (address,) = free_addresses(1)
    run(failing["passes"], address=address, cluster=[address], journal="n.journal")
    assert vsync("replay", "n.journal", "--main", "app.py:fails_at_the_end") == 2


def test_an_error_that_a_search_has_saved_is_still_a_failure(failing, vsync):
    """Without the search's trace, nothing shows that the recorded task has failed."""
    with pytest.raises(AssertionError, match="overdrawn"):
        search(failing["in_a_task"], runs=1)
    journal = min(Path().rglob("*.journal"))
    assert vsync("replay", journal.parent, "--main", "app.py:in_a_task") == 1
    assert vsync("replay", journal, "--main", "app.py:in_a_task") == 1
    assert vsync("replay", shutil.copy(journal, "."), "--main", "app.py:in_a_task") == 2


@pytest.mark.sockets
def test_a_journal_of_a_program_that_opens_its_node_itself_replays(failing, vsync):
    """Unlike `vsync.run`, it does not wait at its end until no other node needs this one."""

    async def record():
        (address,) = free_addresses(1)
        async with Node(address=address, cluster=[address], journal="n.journal") as node:
            await node.ready()
            await failing["passes"](node)

    asyncio.run(record())
    assert vsync("replay", "n.journal", "--main", "app.py:passes") == 0, vsync.out


@pytest.mark.parametrize("name", FIRST_VERSIONS)
def test_a_journal_of_version_1_or_2_is_not_replayed(name, failing, vsync):
    """It has neither the bodies of calls nor the order of tasks, so no replay could be compared with it."""
    journal = DATA / f"{name}.journal.gz"
    assert vsync("replay", journal, "--main", "app.py:too_early") == 2
    assert "written by vsync 0.3.0 or earlier" in unwrapped(vsync.err)
    with pytest.raises(InputError, match="replay it with that release"):
        replay(failing["too_early"], journal)
