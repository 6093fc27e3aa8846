"""The one interface between the page and the protocols: a request as JSON, and its answer.

Two backends call ``answer``: the server of `vsync learn`, and Pyodide in a worker of the page. No request depends on an
earlier one.

    {"do": "play", "setting": {...}, "protocol": "right", "moves": [...]}  ->  a frame
    {"do": "shorten", ...the same, "given": 2}                             ->  the frame of fewer moves that fail
    {"do": "grade", "exercise": "causal", "code": "..."}                   ->  as ``graded``

A request that cannot be answered gives {"error": "..."}. Moves that cannot be made are skipped. Shortening leaves
the first `given` moves alone, with which a lab begins.
"""

from __future__ import annotations

import faulthandler
import json
import sys
from collections.abc import Callable
from typing import Any, Final

from vsync.errors import InputError
from vsync.learn.frames import frame_of
from vsync.learn.mistakes import mistake_in, planted, protocol
from vsync.learn.run import LessonRun, Setting
from vsync.learn.schedules import play, played, shrunk, violated_in

MOVES_MAX: Final = 300


def answer(request: str, on_run: Callable[[], object] = lambda: None) -> str:
    """The answer to a request. Grading calls ``on_run`` before each run, which shows that the code has not hung."""
    try:
        return json.dumps(_respond(json.loads(request), on_run))
    except InputError as error:
        return json.dumps({"error": str(error)})
    except Exception as error:  # a broken protocol may raise anything
        return json.dumps(
            {"error": f"The run cannot continue with this move ({type(error).__name__}: {error}). Try another."}
        )


def frame_after(setting: Setting, name: str, moves: list[str]) -> dict[str, Any]:
    """The frame after these moves with the protocol of this name."""
    run = LessonRun(setting, recording=True)
    with planted(protocol(name)):
        return frame_of(play(run, moves)) | {"mistake": mistake_in(name)}


def _respond(request: Any, on_run: Callable[[], object]) -> dict[str, Any]:
    match request:
        case {"do": "grade", "exercise": str(name), "code": str(code)}:
            from vsync.learn.grading import graded  # a page starts sooner without it

            return graded(name, code, on_run)
        case {"do": "play" | "shorten" as do, "setting": dict(given), "protocol": str(name), "moves": list(moves)}:
            if len(moves) > MOVES_MAX:
                raise InputError(f"a run may have at most {MOVES_MAX} moves: go back, or reset")
            setting, patch = Setting(**given), protocol(name)
            if do == "shorten" and (broken := {*violated_in(played(setting, patch, moves))}):
                start = moves[: request.get("given", 0)]
                own = moves[len(start) :]
                moves = start + shrunk(own, lambda some: broken <= {*violated_in(played(setting, patch, start + some))})
            return frame_after(setting, name, moves)
    raise InputError("unknown request: it must be to play, to shorten or to grade")


if __name__ == "__main__":
    # Each run gets so many seconds. faulthandler can end even code that never gives up the interpreter's lock.
    seconds, messages = float(sys.argv[1]), sys.stderr  # grading replaces sys.stderr
    print(answer(sys.stdin.read(), lambda: faulthandler.dump_traceback_later(seconds, file=messages, exit=True)))
