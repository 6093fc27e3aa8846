"""The table of an assignment's stages, as its handout and the manual show it."""

from __future__ import annotations

from vsync.learn.course.stages import Assignment, Budget, Search, StoreRuns


def stage_table(assignment: Assignment) -> str:
    """Return a Markdown table with the points of each stage, the stages that it needs, and its test."""
    rows = (
        f"| {number}. {stage.title} | {stage.points} | {' and '.join(map(str, stage.after))} | {_test_of(stage.test)} |"
        for number, stage in enumerate(assignment.stages, start=1)
    )
    return "\n".join(["| Stage | Points | Needs | Test |", "| --- | --- | --- | --- |", *rows])


def _test_of(test: Search | Budget | StoreRuns) -> str:
    if isinstance(test, Budget):
        limits = {
            "{} packets": test.packets,
            "{} bytes in a packet": test.packet_bytes,
            "{} bytes in all" + (f" from {test.from_ms} ms on" if test.from_ms else ""): test.total_bytes,
            "{} % of the packets from one node": test.percent,
            **{f"{{}} ms until all deliver a message by {kind.upper()}": ms for kind, ms in test.delivery_ms},
        }
        most = "; ".join(words.format(f"{limit:,}") for words, limit in limits.items() if limit)
        return f"at most {most}{'; silence in the end' if test.then else ''}"
    if isinstance(test, StoreRuns) and test.state_bytes:
        return f"at most {test.state_bytes:,} bytes"
    faults = test.faults if isinstance(test, StoreRuns) else test.settings.possible_faults()
    count = 1 if isinstance(test, StoreRuns) else len(test.fixed) + len(test.aimed) + len(test.extreme)
    scripted = f"{count} scripted run{'' if count == 1 else 's'}"
    runs = f"{scripted} and {test.runs} random" if test.runs else scripted
    return f"{runs}; {'faults: ' + ', '.join(dict.fromkeys(faults)) if faults else 'no faults'}"
