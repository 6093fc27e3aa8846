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
    """Yields the events in these logs. Views may be `numbered`, from 0. An unterminated last line counts as a gap."""
    begun: dict[str, str] = {}
    for log in logs:
        me = ""
        for origin, line in lines_of(log):
            time, sign, note = line.partition(SIGN)
            words = note.split() if line.endswith("\n") else [GAP]
            if sign and len(words) == 2 and words[0] == "me":
                if (me := words[1]) in begun:
                    raise InputError(
                        f"{origin}: the name {me} was already used at {begun[me]}: give each start its own name"
                    )
                begun[me] = origin
            elif sign and not me:
                raise InputError(f'{origin}: the log does not begin with "{SIGN}me NAME": add it, then "{SIGN}gap"')
            elif sign or (me and words == [GAP]):
                event = _event(words, me, numbered, primitive)
                if event is None:
                    raise InputError(
                        f"{origin}: {note.strip()[:60]!r} is not a valid me, view, send or deliver line: {REMEDY}"
                    )
                yield {**event, "process": me, "origin": origin} | ({"time": time.strip()} if time.strip() else {})
        if not me:
            raise InputError(f'{log}: no line contains "{SIGN}": {REMEDY}')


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
