"""One rule says what fails a run, whatever the program does with its tasks, and each run ends."""

import asyncio
import contextlib
import tempfile
from pathlib import Path

from hypothesis import example, given, settings
from hypothesis import strategies as st

from support import effort
from support.task_programs import PROGRAMS, Diary, source_of
from vsync.testing import Undecided, replay, simulate

SECONDS = 0.6
FAULTS = st.tuples(st.sampled_from(["none", "crash", "stop"]), st.sampled_from([0.03, 0.13, 0.23, 0.33]))
SLOW_TO_FAIL = ("group", [[("call",)], [("fail",)], [("finally", [("sleep", 0.1)], [("sleep", 9)])]])


def fails(run, kind) -> bool:
    has_failed = False
    try:
        run()
    except* kind:
        has_failed = True
    return has_failed


def main_of(source: str, path: Path, diary: Diary):
    path.write_text(source)  # the simulator reads it, to see whether an interrupted exception would be caught
    names = {"__name__": "program", "diary": diary}
    exec(compile(source, path, "exec"), names)
    return names["main"]


def simulated(program, kind, fault, replaces_hooks: bool, folder: Path, **options) -> tuple[bool, Diary]:
    """Return whether the run fails, and its diary."""
    clusters, (name, seconds) = [], fault

    async def faults(cluster) -> None:
        clusters.append(cluster)
        await asyncio.sleep(seconds)
        if name == "crash":
            cluster.crash(1)
        elif name == "stop":
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(cluster.stop(1), 0.2)

    diary = Diary(lambda: 1 in clusters[0].nodes)
    source = source_of(program, kind.__name__, replaces_hooks=replaces_hooks)
    main = main_of(source, folder / f"{kind.__name__}.py", diary)

    def run() -> None:
        # A stop may interrupt a ``KeyError``. Of that twin run, only the diary counts.
        with contextlib.suppress(Undecided) if kind is KeyError else contextlib.nullcontext():
            simulate(main, nodes=1, faults=faults, seconds=SECONDS, on_trace=len, **options)

    return fails(run, kind), diary


@settings(max_examples=effort.runs(60, 2000))
@given(PROGRAMS, FAULTS, st.booleans())
@example([("group", [[("sleep", 9)], [("finally", [("sleep", 9)], [("fail",)])]])], ("stop", 0.13), False)
@example([("group", [[("retry", [("sleep", 9)], "BaseException")], [("fail",)]])], ("none", 0.03), False)
@example([("finally", [("catch", [("finally", [("sleep", 9)], [("fail",)])])], [("fail",)])], ("none", 0.03), False)
@example([("group", [[("finally", [("sleep", 9)], [("fail",)])], [("sleep", 0.1)]])], ("none", 0.03), False)
@example([("timeout", [("sleep", 0.1)], 0.05), ("sleep", 0.1), ("fail",)], ("stop", 0.13), False)
@example([("catch", [("group", [[("sleep", 9)], [SLOW_TO_FAIL]])])], ("none", 0.03), False)
def test_a_run_and_its_replay_fail_if_and_only_if_an_assertion_is_not_retrieved(program, fault, replaces_hooks) -> None:
    """Under a crash, a stop or no fault, and also with the application's own task factory and exception handler."""
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        _, diary = simulated(program, KeyError, fault, replaces_hooks, folder)
        has_failed, _ = simulated(program, AssertionError, fault, replaces_hooks, folder, journal=folder / "journal")
        assert has_failed == diary.fails_run()
        main = main_of((folder / "AssertionError.py").read_text(), folder / "replayed.py", Diary())
        assert fails(lambda: replay(main, folder / "journal"), AssertionError) == has_failed
