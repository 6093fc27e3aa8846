"""A disk outside the group, which fences: it refuses a write whose token is lower than one that it has seen."""

from __future__ import annotations

from typing import Final

import attrs

from vsync.check.show.mechanism import Inside, Packet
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
            narrator.note(who, f"writes {text}")
            entries, label = narrator.mechanism.entries, f"{text}, token {token}"
            sent = len(entries) - 1
            entries.append(Packet(source=who, to=DISK, label=label, sent=sent, fate="arrived", has_message=True))
            narrator.others[DISK] = Inside(
                facts=(("top token", str(self.highest)), ("accepted", ", ".join(self.written)))
            )
            verdict = ("accepts", f"highest {token}") if is_accepted else ("refuses", f"{token} < {self.highest}")
            narrator.note(DISK, f"{verdict[0]} {text}", verdict[1])
