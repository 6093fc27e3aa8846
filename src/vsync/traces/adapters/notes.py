"""The notes that a client of Corosync or JGroups prints, among any other lines.

TIME vsync: me NAME
TIME vsync: view [NUMBER] MEMBER...
TIME vsync: send ID [PRIMITIVE]
TIME vsync: deliver SENDER ID
TIME vsync: gap
"""

from collections.abc import Iterator, Sequence
from typing import Final

from vsync.errors import InputError
from vsync.traces.adapters.lines import Fields, lines_of
from vsync.traces.format import GAP, PRIMITIVES

SIGN: Final = "vsync: "
REMEDY: Final = "record with a client that `vsync examples DIR` writes into DIR/clients"


def events_of(logs: Sequence[str], *, numbered: bool, primitive: str) -> Iterator[Fields]:
    """The events in these logs; views may be ``numbered``, from 0. A last line without its end counts as a gap."""
    begun: dict[str, str] = {}
    for log in logs:
        me = ""
        for origin, line in lines_of(log):
            time, sign, note = line.partition(SIGN)
            words = note.split() if line.endswith("\n") else [GAP]
            if sign and len(words) == 2 and words[0] == "me":
                if (me := words[1]) in begun:
                    raise InputError(
                        f"{origin}: expected a new name, but {me} began at {begun[me]}: give each start its own"
                    )
                begun[me] = origin
            elif sign and not me:
                raise InputError(f'{origin}: expected "{SIGN}me NAME" first: add that line, and "{SIGN}gap" behind it')
            elif sign or (me and words == [GAP]):
                event = _event(words, me, numbered, primitive)
                if event is None:
                    raise InputError(
                        f"{origin}: expected me, view, send or deliver; {note.strip()[:60]!r} came: {REMEDY}"
                    )
                yield {**event, "process": me, "origin": origin} | ({"time": time.strip()} if time.strip() else {})
        if not me:
            raise InputError(f'{log}: expected lines with "{SIGN}", but there are none: {REMEDY}')


def _event(words: list[str], me: str, numbered: bool, primitive: str) -> Fields | None:
    match words:
        case ["view", *members] if not numbered:
            if not all("/" in member for member in members):
                return None
            return {"event": "install", "view": {"members": members}} if me in members else {"event": "leave"}
        case ["view", number, *members] if number.isdecimal() and members:
            return {"event": "install", "view": {"id": int(number) + 1, "members": members}}
        case ["send", name, *how] if len(how) < 2 and {*how} <= {*PRIMITIVES}:
            return {"event": "multicast", "message": f"{me}:{name}", "primitive": next(iter(how), primitive)}
        case ["deliver", sender, name]:
            return {"event": "deliver", "message": f"{sender}:{name}", "sender": sender}
        case ["gap"]:
            return {"event": "mark", "label": GAP}
    return None
