"""Small correct runs of one group, a change of one of their events, and cuts of their logs."""

import copy
from random import Random

from support.completions import PRIMITIVES
from support.lost_lines import Logs


def small_run(chance: Random) -> Logs:
    """Return a run of up to four processes, views and six messages. A process may miss some before it crashes."""
    logs: Logs = {}
    members, joiners, count = [*"abc"[: chance.randint(2, 3)]], ["d"], 0

    def log(process: str, event: str, **fields) -> None:
        group = {} if event == "crash" else {"group": "g"}
        logs.setdefault(process, []).append({"event": event, "process": process, **group, **fields})

    last = chance.randint(2, 4)
    for number in range(1, last + 1):
        for name in members:
            log(name, "install", view={"id": number, "members": [*members]})
        change = chance.choice(["crash", "crash", "leave", "join"]) if number < last else None
        if change and len(members) < 2:
            change = "join"
        if change == "join" and not joiners:
            change = "crash" if len(members) > 1 else None
        goes = chance.choice(members) if change in ("crash", "leave") else None
        has_stopped = False
        for _ in range(chance.randint(0, 2) if count < 5 else 0):
            has_stopped |= change == "crash" and chance.random() < 0.4
            running = [name for name in members if not (has_stopped and name == goes)]
            sender, message = chance.choice(running), f"m{count}"
            count += 1
            log(sender, "multicast", message=message, primitive=chance.choice(["cbcast", "cbcast", *PRIMITIVES]))
            for name in running:
                log(name, "deliver", message=message, sender=sender)
            if not has_stopped and chance.random() < 0.15:
                log(sender, "safe", message=message)
        if goes:
            log(goes, change)
            members.remove(goes)
        if change == "join":
            members.append(joiners.pop())
    return logs


def changed(logs: Logs, chance: Random) -> Logs:
    """Return the logs with one event dropped, repeated, swapped with the next, or altered. That may be harmless."""
    logs = copy.deepcopy(logs)
    while True:
        log = logs[chance.choice(sorted(logs))]
        place = chance.randrange(len(log))
        event = log[place]
        how = chance.choice(["drop", "drop", "swap", "swap", "repeat", "alter", "alter"])
        if how == "drop":
            del log[place]
        elif event["event"] == "crash":
            continue
        elif how == "repeat":
            log.insert(place, event)
        elif how == "swap" and place + 1 < len(log) and log[place + 1]["event"] != "crash":
            log[place : place + 2] = [log[place + 1], event]
        elif how == "alter" and event["event"] == "deliver":
            other = chance.choice(sorted({*logs} - {event["sender"]}))
            event.update(chance.choice([{"message": "x"}, {"sender": other}]))
        elif how == "alter" and event["event"] == "install":
            view = event["view"]
            fewer = [name for name in view["members"] if name != chance.choice(view["members"])] or view["members"]
            view.update(chance.choice([{"members": view["members"][::-1]}, {"members": fewer}, {"id": view["id"] + 1}]))
        else:
            continue
        return logs


def cut(logs: Logs, chance: Random) -> Logs:
    """Return the logs without one of them, or with up to half of most cut off at the start, the end, or both."""
    where = chance.choice(["start", "end", "both", "missing"])
    if where == "missing":
        gone = chance.choice(sorted(logs))
        return {name: log for name, log in logs.items() if name != gone and log}
    left = {}
    for name, log in logs.items():
        first = chance.randint(0, len(log) // 2) if where != "end" and chance.random() < 0.7 else 0
        lost = chance.randint(0, len(log) // 2) if where != "start" and chance.random() < 0.7 else 0
        left[name] = log[first : len(log) - lost]
    return {name: log for name, log in left.items() if log}


def from_first_views(logs: Logs) -> Logs:
    """Return the logs without their lines before the first view. Of one that has no view, only a crash is left."""
    left = {}
    for name, log in logs.items():
        starts = (place for place, event in enumerate(log) if event["event"] in ("install", "crash"))
        left[name] = log[next(starts, len(log)) :]
    return {name: log for name, log in left.items() if log}
