"""A simulated disk outside the group, for the lessons on fencing tokens.

It refuses a write whose token is lower than the highest token that it has seen.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import attrs

from vsync.check.show.mechanism import Fate, Inside, Mechanism, Move, Note, Packet
from vsync.sim.replaying.narrator import Narrator

DISK: Final = "disk"


@attrs.define
class Disk:
    """The highest token so far, and the texts that were accepted."""

    highest: int = 0
    written: list[str] = attrs.field(factory=list)

    def write(self, who: str, text: str, token: int, narrator: Narrator | None) -> None:
        """Take the write of a process, and tell the narrator what becomes of it."""
        if is_accepted := token >= self.highest:
            self.highest = token
            self.written.append(text)
        if narrator:
            entries = narrator.mechanism.entries
            entries.append(_note(who, text))
            narrator.move_ended()
            entries.append(_packet(who, text, token, len(entries) - 1, "arrived"))
            narrator.others[DISK] = self._inside()
            verdict = ("accepts", f"highest {token}") if is_accepted else ("refuses", f"{token} < {self.highest}")
            narrator.note(DISK, f"{verdict[0]} {text}", verdict[1])

    def awaiting(self, writes: Sequence[tuple[str, str, int]], mechanism: Mechanism) -> Mechanism:
        """Return the picture of a run with one more step, which sends these writes: each a process, text and token."""
        entries = [*mechanism.entries]
        for who, text, token in writes:
            entries += (_note(who, text), _packet(who, text, token, len(entries), "in flight"))
        caption = f"The writes {', '.join(text for _, text, _ in writes)} will reach the disk in this order."
        last = Move(end=len(entries), caption=caption, insides={DISK: self._inside()}, held=mechanism.moves[-1].held)
        return attrs.evolve(mechanism, entries=entries, moves=[*mechanism.moves, last])

    def _inside(self) -> Inside:
        return Inside(facts=(("top token", str(self.highest)), ("accepted", ", ".join(self.written) or "nothing")))


def _note(who: str, text: str) -> Note:
    return Note(process=who, text=f"writes {text}", label="")


def _packet(who: str, text: str, token: int, sent: int, fate: Fate) -> Packet:
    return Packet(source=who, to=DISK, label=f"{text}, token {token}", sent=sent, fate=fate, has_message=True)
