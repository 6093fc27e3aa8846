"""The group on the front page, which runs by itself until the reader disturbs it.

It is a run like any other. The page first makes the moves of a handover. Then it starts again, makes the moves that
let packets arrive, and lets the members multicast in turn.
"""

from __future__ import annotations

from typing import Any, Final

import attrs

from vsync.learn.frames import frame_of
from vsync.learn.mistakes import RIGHT, right
from vsync.learn.run import Setting
from vsync.learn.schedules import played

_SETTING: Final = Setting(
    allows=("crash", "suspect", "restart", "join", "timers"),
    sends=("* multicasts *", "* abcasts *"),
    shows=("flushes",),
)
_START: Final = ("A multicasts m1",)
_HANDOVER: Final = (*_START, "arrive A>B", "crash A", "lose A>C", "B suspects A", "settle")


def live_group() -> dict[str, Any]:
    """The group as a step of a lesson. Pages that are opened from disk have no Python, and play `recorded` instead."""
    start, recorded = (frame_of(played(_SETTING, right, moves, recording=True)) for moves in (_START, _HANDOVER))
    setting = attrs.asdict(_SETTING)
    return {"protocol": RIGHT, "setting": setting, "frame": start, "recorded": recorded, "controls": ["hold"]}
