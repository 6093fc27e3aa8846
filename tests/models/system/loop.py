"""The loop: Hypothesis makes runs of the system's model, and TLC checks some of them against the specification.

The two find different mistakes. An oracle notices one only in a run in which it does harm, but is cheap. TLC notices
the first step that differs from the specification, harmful or not, but takes many times as long for a run. So all runs
go to the oracles, and TLC gets those that together have the most variety.

The runs are numbered (`numbered_runs`). Left to itself, Hypothesis follows each new run with several variations of it,
so a brief search would see only a few kinds of network and mixes of rules.
"""

from __future__ import annotations

import contextlib
import itertools
import re
import shutil
import sys
import tempfile
import traceback
from collections import Counter
from collections.abc import Callable, Sequence
from pathlib import Path
from random import Random
from typing import Final

from attrs import frozen

from models.search.broken import Broken
from models.search.numbered_runs import run_numbered
from models.system import shrinking
from models.system.environment import Environment
from models.system.recording import Run
from models.system.saved_runs import described
from models.system.site_model import STEPS, SystemSearch
from models.system.situations import AT_THREE_SITES, Situation
from models.system.workload import SECRET
from vsync.conform.isolation import without_local_constants
from vsync.errors import VsyncError
from vsync.files.shell import command
from vsync.modelcheck.validation.agreement import SpecCheckResult, check_by_spec
from vsync.sim.environment import moves
from vsync.sim.replaying.move_words import describe_move

ESSENTIALS: Final = frozenset({*AT_THREE_SITES.values(), "join_group", "crash_site"})
"""What the runs for TLC should have between them, after their groups are set up."""
MOVES_SHOWN: Final = 80
LINE_MAX: Final = 500
TLC_PAYLOAD_MAX: Final = 100_000
"""A run with more bytes of messages than this does not go to TLC, since its trace repeats them in many steps."""


@frozen(kw_only=True)
class Validation:
    """TLC's verdicts on some runs. ``problems`` has a sentence for each that it has not accepted whole."""

    results: Sequence[SpecCheckResult]
    problems: Sequence[str]

    @property
    def steps(self) -> int:
        """How many steps TLC has checked."""
        return sum(each.protocol.steps for each in self.results if each.protocol)


class Counterexample(AssertionError):
    """The report on a failing run."""


def search(
    first: int, count: int, folder: Path, *, shrink: bool = True, say: Callable[[str], None] = print
) -> list[Run]:
    """Make runs from this number on, and return them.

    If one fails, it is saved in the folder. With ``shrink``, ``say`` is told at once, and then a ``Counterexample``
    is raised. Otherwise its own error is.
    """
    __tracebackhide__ = True
    runs = []
    for number in range(first, first + count):
        environment, error = one_run(number)
        if error:
            path = environment.run.write(folder.absolute() / f"system-{number}.jsonl", has_failed=True)
            if shrink:
                why = _unpadded(described(error))
                say(f"run {number} of the system fails with {why}\nShrinking that run, which takes up to a minute.")
                error = Counterexample(report(environment.run, error, path))
            error.add_note(f"To repeat the run: vsync replay {command(path)}")
            raise error
        runs.append(environment.run)
    return runs


def report(found: Run, error: Exception, path: Path) -> str:
    """Shrink a failing run, save it, and describe it. The first wrong step is often long before the harm."""
    run, error, is_finished = shrinking.shrink(found, error)
    run.write(path, has_failed=True)
    try:
        verdict = (
            _objection(check_by_spec([path], cores=1)[0], str(path))
            or "An oracle fails, though TLC finds no wrong step."
        )
    except VsyncError as obstacle:
        verdict = f"TLC has not checked this run: {obstacle}"
    made = run.after_setup
    lines = [verdict, "", f"The run fails with {described(error)}", ""]
    lines += [] if isinstance(error, Broken) else [*map(str.rstrip, traceback.format_tb(error.__traceback__, -4)), ""]
    lines += [] if is_finished else ["The shrinking has not finished, so a smaller run may fail too."]
    lines += [f"Configuration: {dict(run.configuration)}"] if run.configuration else []
    setup = [move for _, move in run.made[: len(run.made) - len(made)]]
    lines += [
        "Setup:",
        *(f"  {describe_move(move)}" for move in setup if isinstance(move, moves.Bootstrap | moves.JoinGroup)),
    ]
    lines += [f"Then {len(made)} moves, shrunk from {len(found.after_setup)}:", *["  ..."] * (len(made) > MOVES_SHOWN)]
    lines += [f"  {_unpadded(text):.{LINE_MAX}}" for text in _told(run)[len(setup) :][-MOVES_SHOWN:]]
    return _unpadded("\n".join(lines))


def _unpadded(text: str) -> str:
    return re.sub(r"\.{20,}", lambda padding: f"<{len(padding[0])} more bytes>", text)


def _told(run: Run) -> list[str]:
    """Describe each move. Only making them again shows what was in the packets."""
    texts = [describe_move(move) for _, move in run.made]
    environment = Environment(run.configuration, Random(0), only=None)
    with contextlib.suppress(Exception):  # the run's own failure
        for place, (at_ms, move) in enumerate(run.made):
            if isinstance(move, moves.Arrive):
                texts[place] += f": {environment.world.network.channels[move.source, move.destination][0]}"
            elif isinstance(move, moves.JoinGroup) and move.credentials != SECRET:
                texts[place] += " with wrong credentials"
            environment.repeat([(at_ms, move)], rests=())
    return texts


class _Finished(BaseException):
    """Ends a search without Hypothesis making its last run again."""


def one_run(number: int) -> tuple[Environment, Exception | None]:
    """Make the run with this number. Return its environment, and the error if it has failed."""
    environments: list[Environment] = []
    errors: list[Exception] = []
    begun = itertools.count()

    class System(SystemSearch):
        def __init__(self) -> None:
            super().__init__()
            # Hypothesis begins each search with its simplest run, which takes no number.
            self.over = self.is_simplest = next(begun) == 0

        def explain(self, error: Exception) -> None:
            errors.append(error)

        def teardown(self) -> None:
            if isinstance(raised := sys.exception(), Exception) and not self.over:
                errors.append(raised)  # from a precondition
            elif isinstance(raised, KeyboardInterrupt):
                return
            if not self.is_simplest and self.rules_called:
                with contextlib.suppress(Exception):  # `explain` has noted it
                    super().teardown()
                environments.append(self.environment)
                raise _Finished

    with without_local_constants(), contextlib.suppress(_Finished):
        run_numbered(System, first=number, runs=2, steps=STEPS)
    return environments[0], errors[0] if errors else None


def reached(runs: Sequence[Run]) -> Counter[Situation]:
    """Count the runs that have reached each situation."""
    return Counter(situation for run in runs for situation in run.situations)


def most_varied(runs: Sequence[Run], count: int) -> list[Run]:
    """Choose runs one by one, each time that which adds the most essentials, and then most of what is rare."""
    traits = {run: _traits(run) for run in runs if _payload_bytes(run) <= TLC_PAYLOAD_MAX}
    had: Counter[str] = Counter()
    chosen: list[Run] = []

    def worth(run: Run) -> tuple[int, float]:
        added = ESSENTIALS.intersection(traits[run]) - had.keys()
        return len(added), sum(1 / (1 + had[x]) ** 3 for x in traits[run]) / _cost(run)

    while traits and len(chosen) < count:
        best = max(traits, key=worth)
        had.update(traits.pop(best))
        chosen.append(best)
    return chosen


def lacking(runs: Sequence[Run]) -> frozenset[str]:
    """Return the essentials that none of these runs has."""
    return ESSENTIALS.difference(*map(_traits, runs))


def validate(runs: Sequence[Run], folder: Path, *, cores: int | None = 1) -> Validation:
    """Have TLC check these runs, in batches. Those that it does not accept are saved in the folder."""
    problems = []
    with tempfile.TemporaryDirectory(prefix="vsync-") as scratch:
        paths = [run.write(Path(scratch, f"rejected-{number}.jsonl")) for number, run in enumerate(runs, 1)]
        results = check_by_spec(paths, cores=cores) if paths else []
        for path, result in zip(paths, results, strict=True):
            if objection := _objection(result, str(folder / path.name)):
                folder.mkdir(parents=True, exist_ok=True)
                saved = command(shutil.copy(path, folder))
                problems.append(
                    f"{objection}\nTo repeat it: vsync check --spec {saved}\nTo see the run: vsync replay {saved}"
                )
    return Validation(results=results, problems=problems)


def _objection(result: SpecCheckResult, file: str) -> str:
    if result.rejection:
        return "\n".join(result.told(file))
    if not result.accepted:
        return f"TLC finds {', '.join(sorted({name for _, name in result.service.first_events}))} violated"
    if result.protocol is None or result.protocol.unchecked:
        return f"TLC has not checked all steps. {result.unusable}".strip()
    return ""


def _traits(run: Run) -> list[str]:
    kinds = {move.kind if isinstance(move, moves.Multicast) else moves.move_name(move) for _, move in run.after_setup}
    return sorted({*run.situations, *kinds, *(f"{key} {value}" for key, value in run.configuration.items())})


def _cost(run: Run) -> int:
    """About how long TLC takes for a run. The steps of links and failure detectors are many, and slow to check."""
    return 300 + len(run.made) * (3 if run.configuration.get("all_steps") else 1)


def _payload_bytes(run: Run) -> int:
    return sum(len(str(move.payload)) for _, move in run.made if isinstance(move, moves.Multicast))
