"""Random histories that end in the middle of a run, in which processes deliver in almost any order."""

import random

import attrs

from support.random_histories import numbered
from vsync.traces.format import (
    PRIMITIVES,
    Crashed,
    Delivered,
    Installed,
    Left,
    Multicasted,
    ServiceEvent,
    ToldSafe,
    View,
)


def unfinished(seed: int, *, groups: str = "gh", changes: bool = True, messages: int = 5) -> list[ServiceEvent]:
    """Returns a history of p, q and r. With `changes`, some go on to another view, crash, leave, or start a group."""
    rng = random.Random(seed)
    members = {g: tuple("pqr") if g == "g" else rng.choice([tuple("pqr"), tuple("qr"), tuple("r")]) for g in groups}
    events: list[ServiceEvent] = [
        Installed(line=0, process=p, group=g, view=View(id=1, members=members[g])) for g in groups for p in members[g]
    ]
    primitives = rng.choice(
        [["abcast"], ["uniform"], ["cbcast"], ["cbcast", "gbcast"], ["abcast", "cbcast"], PRIMITIVES]
    )
    waiting: list[Delivered] = []
    sent = 0
    for _ in range(rng.randint(3, 3 * messages)):
        if sent < messages and (not waiting or rng.random() < 0.4):
            group = rng.choice(groups)
            sent, sender = sent + 1, rng.choice(members[group])
            fields = {"line": 0, "group": group, "message": f"m{sent}"}
            events.append(Multicasted(**fields, process=sender, primitive=rng.choice(primitives)))
            waiting += [Delivered(**fields, process=p) for p in members[group]]
        elif waiting:
            events.append(waiting.pop(rng.randrange(len(waiting)) if rng.random() < 0.6 else 0))
            if changes and rng.random() < 0.1:
                events.append(ToldSafe(**attrs.asdict(events[-1], filter=attrs.filters.exclude("sender"))))
    for group in groups if changes else ():
        stay = tuple(p for p in members[group] if rng.random() < 0.8)
        for p in members[group]:
            if p in stay and rng.random() < 0.2:
                events.append(Installed(line=0, process=p, group=group, view=View(id=2, members=stay)))
            elif rng.random() < 0.1:
                events.append(Left(line=0, process=p, group=group))
        if rng.random() < 0.15:
            view = View(id=4, members=rng.choice([("s",), ("p", "s")]))
            events.append(Installed(line=0, process="s", group=group, view=view))
    events += [Crashed(line=0, process=p) for p in "pqr" if changes and rng.random() < 0.1]
    return numbered(events)
