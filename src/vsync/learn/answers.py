"""The one interface between the page and the protocols: a request as JSON, and its answer.

Two backends call ``answer``: the server of `vsync learn`, and Pyodide in a worker of the page. No request depends on an
earlier one.

    {"do": "play", "setting": {...}, "protocol": "right", "moves": [...]}  ->  a frame
    {"do": "shorten", ...the same}                                         ->  the frame of fewer moves that fail
    {"do": "grade", "exercise": "causal", "code": "..."}                   ->  as ``graded``

What cannot be answered gives {"error": "..."}. Moves that cannot be made are skipped.
"""

from __future__ import annotations

import json
import sys
from typing import Any, Final

from vsync.errors import InputError
from vsync.learn.frames import frame_of
from vsync.learn.mistakes import mistake_in, planted, protocol
from vsync.learn.run import LessonRun, Setting
from vsync.learn.schedules import play, played, shrunk, violated_in

MOVES_MAX: Final = 300


def answer(request: str) -> str:
    """The answer to a request."""
    try:
        return json.dumps(_respond(json.loads(request)))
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


def _respond(request: object) -> dict[str, Any]:
    match request:
        case {"do": "grade", "exercise": str(name), "code": str(code)}:
            from vsync.learn.grading import graded  # a page starts sooner without it

            return graded(name, code)
        case {"do": "play" | "shorten" as do, "setting": dict(given), "protocol": str(name), "moves": list(moves)}:
            if len(moves) > MOVES_MAX:
                raise InputError(f"a run may have at most {MOVES_MAX} moves: go back, or reset")
            setting, patch = Setting(**given), protocol(name)
            if do == "shorten" and (broken := {*violated_in(played(setting, patch, moves))}):
                moves = shrunk(moves, lambda some: broken <= {*violated_in(played(setting, patch, some))})
            return frame_after(setting, name, moves)
    raise InputError("unknown request: it must be to play, to shorten or to grade")


if __name__ == "__main__":
    print(answer(sys.stdin.read()))
