"""The cluster on the front page: one run, which continues with each crash that the reader chooses.

The real protocols play all choices beforehand, so the page needs no Python.
"""

from __future__ import annotations

from typing import Any, Final

from vsync.learn.frames import frame_of
from vsync.learn.mistakes import right
from vsync.learn.run import Setting
from vsync.learn.schedules import played

_SHOP: Final = Setting(shows=(), value=("stock 9", "sale -1", "return +1", "order -2", "supply +5"))
_WORK: Final = "A multicasts sale, settle, C multicasts return, settle"


def cluster() -> dict[str, Any]:
    """The first state. Each has a `frame`, `words` about it, and `crashes`: the next state for each victim."""
    crashes = {who: _after_one_crash(who, one, other) for who, one, other in ("ABC", "BAC", "CAB")}
    return _state(_WORK, "Three computers keep a shop's stock. Crash one of them.", crashes)


def _after_one_crash(who: str, one: str, other: str) -> dict[str, Any]:
    moves = f"{_WORK}, {who} multicasts order, arrive {who}>{one}, crash {who}, lose {who}>{other}, settle"
    crashes = {
        second: _state(
            f"{moves}, {second} multicasts supply, settle, crash {second}, settle",
            f"{second} has crashed, too. {last} cannot tell that from a broken network, so it installs no view alone.",
            {},
        )
        for second, last in ((one, other), (other, one))
    }
    words = f"{who} has crashed during an order, and one packet is lost. {one} and {other} still agree on the stock."
    return _state(moves, words, crashes)


def _state(moves: str, words: str, crashes: dict[str, Any]) -> dict[str, Any]:
    frame = frame_of(played(_SHOP, right, moves.split(", "), recording=True))
    drawn = {key: frame[key] for key in ("picture", "narrow_picture", "moves", "rows")}
    return {"frame": drawn, "words": words, "crashes": crashes}
