"""The one interface between the page and the protocols: a request as JSON, and its answer.

Two carriers call ``answer``: the server of `vsync learn`, and Pyodide in a worker of the page. No request depends on an
earlier one.

    {"do": "play", "setting": {...}, "protocol": "right", "moves": [...]}  ->  a frame
    {"do": "shorten", ...the same}                                         ->  the frame of fewer moves that fail
    {"do": "grade", "exercise": "causal", "code": "..."}                   ->  as ``graded``

What cannot be answered gives {"error": "..."}. Moves that cannot be made are passed over.
"""

from __future__ import annotations

import json
import sys
from typing import Any, Final

from vsync.errors import InputError
from vsync.learn.frames import frame_of
from vsync.learn.mistakes import planted, protocol
from vsync.learn.runs import broken_in, play, played, shortest
from vsync.learn.stage import Setting, Stage

MOVES_MAX: Final = 300


def answer(request: str) -> str:
    """The answer to a request."""
    try:
        return json.dumps(_answered(json.loads(request)))
    except InputError as error:
        return json.dumps({"error": str(error)})
    except Exception as error:  # a broken protocol may trip over itself
        return json.dumps(
            {"error": f"The run cannot go on with this move ({type(error).__name__}: {error}). Try another."}
        )


def frame_after(setting: Setting, name: str, moves: list[str]) -> dict[str, Any]:
    """The frame after these moves with the protocol of this name."""
    stage = Stage(setting, recording=True)
    with planted(protocol(name)):
        return frame_of(play(stage, moves))


def _answered(request: object) -> dict[str, Any]:
    match request:
        case {"do": "grade", "exercise": str(name), "code": str(code)}:
            from vsync.learn.grading import graded  # a page starts sooner without it

            return graded(name, code)
        case {"do": "play" | "shorten" as do, "setting": dict(given), "protocol": str(name), "moves": list(moves)}:
            if len(moves) > MOVES_MAX:
                raise InputError(f"expected at most {MOVES_MAX} moves; {len(moves)} came: go back, or reset")
            setting, patch = Setting(**given), protocol(name)
            if do == "shorten" and (broken := {*broken_in(played(setting, patch, moves))}):
                moves = shortest(moves, lambda some: broken <= {*broken_in(played(setting, patch, some))})
            return frame_after(setting, name, moves)
    raise InputError("expected a request to play, to shorten or to grade; something else came")


if __name__ == "__main__":
    print(answer(sys.stdin.read()))
