"""What a restore makes of backups and data directories, which these tests write without nodes.

Spec: DurabilityDecisions (Restored).
"""

import asyncio
import contextlib
import os
import threading
import time
from pathlib import Path

import pytest
from msgspec.structs import replace

from support.node_clusters import until
from vsync import Refused, StorageError, tools
from vsync.node.durability.marks import Content, Mark, position, restarted
from vsync.node.storage import persistent_state
from vsync.node.storage.database import RESTORING, Database
from vsync.node.values.watermark_names import ERA, REMOVED_NODE, RESTORED, STARTS, TOKENS, VALUE_MAX, VIEW
from vsync.testing.virtual_loop import VirtualLoop
from vsync.tools.durability import restoring
from vsync.tools.durability.restoring import UNTIMED_TOKENS
from vsync.tools.logs import backup_format
from vsync.tools.logs.backup_format import BackupReader, Begin, Chunk, Complete, End, RecordWriter
from vsync.tools.logs.log import Batch, LogFile
from vsync.tools.logs.log_copies import log_path, logs_in, write_log

NOW = 1_800_000_000_000_000
"""The wall clock, in microseconds."""


@pytest.fixture(autouse=True)
def _in_a_new_folder_at_a_fixed_time(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(time, "time_ns", lambda: NOW * 1000)


def without_syncs(work):
    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        return runner.run(work)


def restore(*sources, **options):
    return without_syncs(tools.restore(sources, "new", **options))


def mark(view: int, updates: int = 1) -> Mark:
    return Mark(1, view, updates, nodes=("a",), holders=("a",))


def backup(name: str, marks: dict[str, Mark], watermarks=None, clock=NOW - 1) -> str:
    """Each service has one item, whose content is the name of the source."""
    services = [[Begin(service, each), Chunk("x", name.encode()), Complete()] for service, each in marks.items()]
    return records(name, *services, [End([*marks], watermarks or {}, clock)])


def records(name: str, *services: list) -> str:
    with open(name, "wb") as file:
        file.write(backup_format.HEADER)
        for service in services:
            writer = RecordWriter(file)
            for record in service:
                writer.write(record)
    return name


def directory(name: str, marks: dict[str, Mark], watermarks=None) -> str:
    async def write():
        os.mkdir(name)
        for service, each in marks.items():
            write_log(log_path(name, service), Batch(each, {"x": [name.encode()]} if each.starts else None))
        if watermarks is not None:
            persistent_state.store_restored(Path(name), watermarks)

    without_syncs(write())
    return name


def restored_logs() -> dict[str, Batch]:
    async def read(path):
        with contextlib.closing(LogFile(path)) as file:
            return file.read()

    return {service: without_syncs(read(path)) for service, path in logs_in(Path("new")).items()}


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("source", [backup, directory])
def test_each_service_is_restored_from_its_most_advanced_copy(source):
    restore(
        source("first", {"s": mark(2, 5), "t": mark(2, 5), "u": mark(1)}),
        source("second", {"s": mark(2, 4), "t": mark(2, 6), "v": mark(1)}),
    )
    origins = {service: log.checkpoint["x"] for service, log in restored_logs().items()}
    assert origins == {"s": [b"first"], "t": [b"second"], "u": [b"first"], "v": [b"second"]}


def test_the_new_directory_has_the_greatest_watermarks_and_logs_that_reach_them():
    """The watermarks of a backup may be ahead of it. An empty log is left out, and no lock is left."""
    ahead = {"own": 1, "other": 9, VIEW + "s": position(mark(3)), STARTS + "s": 2, STARTS + "t": 4}
    contents = restore(
        backup("first", {"s": mark(2, 5)}, ahead),
        directory("second", {"empty": Mark(), "t": mark(4)}, {"own": 2, "other": 3, VIEW + "t": position(mark(4))}),
    )
    assert contents.services == {"s": 5, "t": 1}
    stored, logs = persistent_state.watermarks_in(Path(directory("copy", {}, contents.watermarks))), restored_logs()
    assert (stored["own"], stored["other"], stored[RESTORED]) == (2, 9, NOW)
    assert logs["s"].checkpoint == {"x": [b"first"]}
    assert (stored[STARTS + "s"], stored[STARTS + "t"]) == (3, 4)
    assert (logs["s"].mark.starts, logs["t"].mark.starts) == (3, 1)
    for service, log in logs.items():
        assert log.mark.is_restored
        assert stored[VIEW + service] == position(log.mark)
        assert stored[ERA + service] > stored[STARTS + service]
    assert persistent_state.watermarks_in(Path("new")) == stored


def test_a_node_that_was_removed_from_the_old_cluster_may_enter_the_new_one():
    assert REMOVED_NODE + "a" not in restore(backup("backup", {}, {REMOVED_NODE + "a": 1})).watermarks


def test_of_two_copies_that_go_equally_far_the_first_is_used_and_one_source_needs_no_list():
    restore(backup("first", {"s": mark(1)}), directory("second", {"s": mark(1)}))
    assert restored_logs()["s"].checkpoint == {"x": [b"first"]}
    assert without_syncs(tools.restore("second", "other")).services == {"s": 1}


@pytest.mark.parametrize("source", [backup, directory])
def test_a_restore_that_is_cancelled_waits_for_the_copies_of_a_directory_but_not_for_a_pipe(source, monkeypatch):
    """The source is closed in its own thread, when the read has returned."""
    began, may_go_on, closed = threading.Event(), threading.Event(), []

    def slowly(self, scratch):
        try:
            began.set()
            may_go_on.wait(4)
            yield "s", Batch()
        finally:
            time.sleep(0.01)
            closed.append(threading.current_thread().name)

    async def main():
        task = asyncio.create_task(tools.restore(path, "new"))
        await asyncio.to_thread(began.wait, 4)
        task.cancel()
        await asyncio.sleep(0.05)
        assert task.done() == (source is backup)
        may_go_on.set()
        await asyncio.wait([task])
        assert closed or source is backup
        await until(lambda: closed, 4)

    path, kept = source("old", {"s": mark(1)}), []
    monkeypatch.setattr(restoring._Source, "services", lambda *all: kept.append(slowly(*all)) or kept[0])
    asyncio.run(main())
    assert closed == ["vsync files"]


def test_a_restored_directory_has_no_locks_and_no_unmerged_files(monkeypatch):
    """Without its lock, a state shows that no node has opened it."""
    source = backup("backup", {"s": mark(1), "t": mark(1)})
    store = persistent_state.store_restored
    with monkeypatch.context() as patch:
        patch.setattr(
            persistent_state, "store_restored", lambda to, values: (store(to, values), (to / "x-wal").touch())
        )
        with pytest.raises(StorageError, match="incomplete"):
            restore(source)
    restore(source)
    assert {name.rpartition(".")[2] for name in os.listdir("new")} == {"sqlite", "sqlite-progress"}


@pytest.mark.guarantee("FencingInv")
@pytest.mark.parametrize(
    ("tokens", "clock", "bound"),
    [(5, NOW - 100, NOW), (2 * NOW, NOW - 100, 2 * NOW + 100), (5, NOW, NOW + UNTIMED_TOKENS), (5, 2 * NOW, 2 * NOW)],
)
def test_tokens_skip_all_that_the_old_cluster_can_have_issued(tokens, clock, bound):
    """It issues less than one in a microsecond, beginning at its watermark or its clock."""
    sources = backup("first", {}, {TOKENS: 1}, clock=1), backup("second", {}, {TOKENS: tokens}, clock)
    assert restore(*sources).watermarks[TOKENS] >= bound


def test_the_age_of_a_directory_is_that_of_its_state_and_a_restore_is_later_than_the_last():
    source = directory("old", {}, {TOKENS: 2 * NOW, RESTORED: 2 * NOW})
    os.utime(Path(source, persistent_state.FILE), ns=(0, (NOW - 100) * 1000))
    assert restore(source).watermarks == {TOKENS: 2 * NOW + 100, RESTORED: 2 * NOW + 1}


def test_the_minimum_token_is_kept_if_it_is_in_range():
    source = backup("backup", {})
    for token in (-1, VALUE_MAX // 2):
        with pytest.raises(Refused, match="out of range"):
            restore(source, min_token=token)
    with pytest.raises(Refused, match="nothing to restore"):
        restore()
    assert restore(source, min_token=VALUE_MAX // 2 - 1).watermarks[TOKENS] == VALUE_MAX // 2 - 1


def lose_progress():
    for service in "st":
        os.remove(f"second/{service}.log.sqlite-progress")


def lose_write_ahead_log():
    """A file that was never closed has all its content there."""
    database = Database(Path("open.sqlite"), "any", 1)
    Path("second/t.log.sqlite").write_bytes(Path("open.sqlite").read_bytes())
    os.remove("second/t.log.sqlite-progress")
    database.close()


DOUBTS = {
    "'t' has gone farther": (3, lambda: None),
    "may lack its end": (2, lose_progress),
    "t.log.sqlite-wal, which is missing": (2, lose_write_ahead_log),
}


def doubtful_sources(view: int, damage) -> tuple[str, str]:
    watermarks = {VIEW + "s": position(mark(2)), VIEW + "t": position(mark(view))}
    sources = directory("first", {}, {"own": 1}), directory("second", {"s": mark(2), "t": mark(2)}, watermarks)
    damage()
    return sources


@pytest.mark.guarantee("DurableInv")
@pytest.mark.parametrize("reason", DOUBTS)
def test_logs_that_may_be_behind_are_not_restored_without_consent(reason):
    with pytest.raises(Refused):
        restore(*doubtful_sources(*DOUBTS[reason]))


@pytest.mark.parametrize("reason", DOUBTS)
def test_the_refusal_says_what_may_be_missing_and_consent_overrides_it(reason):
    sources = doubtful_sources(*DOUBTS[reason])
    with pytest.raises(Refused, match=reason):
        restore(*sources)
    assert restore(*sources, accept_loss=True).services["s"] == 1


@pytest.mark.parametrize(
    ("log", "is_opened", "has_advice"), [(mark(1), False, True), (mark(1), True, False), (Mark(1, 1), False, False)]
)
def test_sources_from_before_and_after_a_restore_are_refused(log, is_opened, has_advice):
    """A restored directory whose state no node has opened may have served another cluster, for its logs only."""
    before, after = backup("before", {}, {"own": 1}), directory("after", {"s": log}, {RESTORED: 5})
    if not is_opened:
        for lock in Path(after).glob("*-lock"):
            lock.unlink()
    with pytest.raises(Refused, match="before is from before a restore and after from after") as refusal:
        restore(before, after, directory("logs", {"t": mark(1)}))
    assert ("has used after only for its logs" in str(refusal.value)) == has_advice
    assert "has used logs" not in str(refusal.value)
    assert restore(after, "logs").services.keys() == {"s", "t"}


def test_a_directory_that_is_damaged_or_half_restored_is_refused():
    Path(directory("damaged", {"s": mark(1)}), "s.log.sqlite").write_bytes(b"?" * 5000)
    Path(directory("half", {"s": mark(1)}), RESTORING).touch()
    reasons = {"damaged": "leave damaged out", "half": "has not finished", directory("empty", {}): "not a data"}
    for source, reason in reasons.items():
        with pytest.raises(StorageError, match=reason):
            restore(source)
        assert not os.path.exists("new")


@pytest.mark.parametrize("accept_loss", [False, True])
def test_a_log_that_does_not_continue_the_backup_does_not_replace_it(accept_loss):
    saved, other = Mark(1, 1, 9, starter="a"), Mark(1, 2, 0, starter="b")
    source = backup("backup", {"s": saved})
    for name, log in {"started": other, "restarted": restarted(other, 2, "c", sufficed=True)}.items():
        with pytest.raises(Refused, match="different histories"):
            restore(source, directory(name, {"s": log}), accept_loss=accept_loss)
    assert restore(source, directory("continued", {"s": restarted(saved, 2, "c")})).services == {"s": 9}


def test_another_history_is_skipped_if_it_is_empty_or_with_consent_if_it_is_not_longer():
    best = backup("best", {"t": Mark(1, 2, 5, starter="a")})
    other = backup("other", {"s": mark(1), "t": Mark(1, 1, 5, starter="b")})
    with pytest.raises(Refused, match=r"'t' may have different histories in other .* and in best"):
        restore(other, best)
    assert restore(other, best, accept_loss=True).services == {"s": 1, "t": 5}
    empty = backup("empty", {"t": Mark(1, 1, 0, starter="b")})
    assert without_syncs(tools.restore([empty, best], "second")).services == {"t": 5}


def test_updates_that_a_forced_quorum_gave_up_are_not_skipped_unasked():
    forced = directory("forced", {"s": replace(restarted(mark(2, 5), 100, "a forced quorum", sufficed=True), era=100)})
    evicted = directory("evicted", {"s": mark(3, 900)})
    with pytest.raises(Refused, match="different histories"):
        restore(forced, evicted)
    assert restore(forced, evicted, accept_loss=True).services == {"s": 5}
    assert without_syncs(tools.restore([forced, backup("earlier", {"s": mark(2, 4)})], "other")).services == {"s": 5}


@pytest.mark.parametrize("last_view", [2, 3])
def test_a_pending_tool_stays_pending_also_if_the_view_changed_during_the_backup(last_view):
    content = Content(tools=("item old",), unused=("x",))
    restore(backup("backup", {"s": replace(mark(2), content=content)}, {VIEW + "s": position(mark(last_view))}))
    assert restored_logs()["s"].mark.content == content


def test_a_log_that_was_set_aside_is_not_skipped_unless_another_replaces_it():
    Path(directory("old", {"s": Mark()}), "s.log.sqlite.damaged").touch()
    with pytest.raises(Refused, match="set aside"):
        restore("old", accept_loss=True)
    assert restore("old", directory("other", {"s": mark(1)})).services == {"s": 1}


def test_each_log_that_was_set_aside_counts_and_a_backup_replaces_it_only_with_consent():
    old = directory("old", {})
    for service in "st":
        Path(old, f"{service}.log.sqlite.damaged").touch()
    partial, whole = backup("partial", {"s": mark(1)}), backup("whole", {"s": mark(1), "t": mark(1)})
    with pytest.raises(Refused, match="'t' was set aside"):
        restore(partial, old, accept_loss=True)
    with pytest.raises(Refused, match="'s' was set aside"):
        restore(whole, old)
    assert restore(whole, old, accept_loss=True).services == {"s": 1, "t": 1}


def test_a_backup_may_be_followed_by_padding_but_not_by_another():
    path = Path(backup("backup", {"s": mark(1)}))
    data = path.read_bytes()
    path.write_bytes(2 * data)
    with pytest.raises(StorageError, match="several backups"):
        restore(path)
    path.write_bytes(data + bytes(512))
    assert restore(path).services == {"s": 1}


BEGIN = Begin("s", mark(1))


@pytest.mark.parametrize(
    ("services", "reason"),
    [
        ([[BEGIN, Chunk("x", b""), End(["s"], {}, 0)]], "a service is incomplete"),
        ([[BEGIN, Complete()], [End(["s", "t"], {}, 0)]], "a service is missing"),
        ([[Chunk("x", b"")]], "a service is missing"),
        ([[BEGIN, Complete()]], "its end is missing"),
    ],
)
def test_a_backup_whose_records_are_intact_but_out_of_place_is_refused(services, reason):
    with pytest.raises(StorageError, match=reason):
        restore(records("backup", *services))


@pytest.mark.parametrize(("old", "new"), [(b"content", b"contest"), (b'"version": 1', b'"version": 2'), (b"{", b"[")])
def test_a_backup_with_a_changed_byte_or_a_later_version_is_refused(old, new):
    path = Path(backup("content", {"s": mark(1)}))
    path.write_bytes(path.read_bytes().replace(old, new))
    with pytest.raises(StorageError, match=r"checksum is wrong|version 2|is not a backup"):
        restore(path)


def test_a_backup_is_read_in_pieces_and_its_names_as_far_as_it_goes(monkeypatch):
    monkeypatch.setattr(backup_format, "PIECE_BYTES", 3)
    path = Path(backup("backup", {"s": mark(1), "t": mark(1)}))
    assert dict(BackupReader(path).services())["t"] == Batch(mark(1), {"x": [b"backup"]})
    path.write_bytes(data := path.read_bytes()[:-1])
    assert BackupReader(path).names() == ["s", "t"]
    with pytest.raises(StorageError, match="its end is missing"):
        restore(path)
    for other in (data.replace(b'"version": 1', b'"version": 2'), data.replace(b"vsync", b"other")):
        path.write_bytes(other)
        assert BackupReader(path).names() == []


def test_a_disk_that_was_put_back_and_started_does_not_replace_a_later_backup():
    put_back = directory("put back", {"s": restarted(mark(1, 2), 2, "b", sufficed=True)})
    with pytest.raises(Refused, match="different histories"):
        restore(put_back, backup("backup", {"s": mark(1, 9)}))
    assert restore(put_back, directory("unacknowledged", {"s": mark(1, 3)})).services == {"s": 2}


def test_the_other_side_of_a_forced_quorum_is_not_skipped_for_having_fewer_updates():
    forced = directory("forced", {"s": replace(restarted(mark(4, 20), 100, "a forced quorum", sufficed=True), era=100)})
    with pytest.raises(Refused, match="different histories"):
        restore(forced, directory("continued", {"s": Mark(1, 4, 9, nodes=("b", "c"))}))
    assert restore(forced, directory("failed", {"s": Mark(1, 3, 1, nodes=("a", "b", "c"))})).services == {"s": 20}


@pytest.mark.parametrize("starter", ["a forced quorum", "a member that has restarted since"])
@pytest.mark.parametrize("updates", [9, 30])
def test_the_other_side_of_a_forced_quorum_is_not_skipped_for_having_fewer_views(starter, updates):
    """A view with all holders is from before the partition, so the survivor has what was acknowledged in it."""
    forced = directory("forced", {"s": replace(restarted(mark(5, 20), 100, starter, sufficed=True), era=100)})
    common = Mark(1, 3, updates, nodes=("a", "b", "c"), holders=("a", "b", "c"))
    with pytest.raises(Refused, match="different histories"):
        restore(forced, directory("continued", {"s": replace(common, view=4, nodes=("b", "c"))}))
    assert restore(forced, directory("failed", {"s": common})).services == {"s": 20}


def test_only_a_log_of_the_start_that_a_forced_quorum_has_ended_may_be_of_its_other_side():
    """A view of an earlier start may lack a holder that was just down."""
    earlier = Mark(1, 2, 3, nodes=("a", "b"), holders=("a", "b", "c"))
    ended = replace(restarted(earlier, 2, "a", sufficed=True), view=4, updates=20, nodes=("a",))
    forced = directory("forced", {"s": replace(restarted(ended, 100, "a forced quorum"), era=100)})
    with pytest.raises(Refused, match="different histories"):
        restore(forced, directory("continued", {"s": replace(ended, updates=9, nodes=("b", "c"))}))
    assert restore(forced, directory("earlier", {"s": earlier})).services == {"s": 20}
