"""Correct runs with several groups, joins, leaves and crashes, and the ways in which their logs lose lines."""

import json
from collections.abc import Collection, Mapping
from functools import cache
from itertools import count
from pathlib import Path
from random import Random

from vsync.sim.configuration import Configuration
from vsync_dev.bench.long_trace import events_of_run

Logs = dict[str, list[dict]]
CUTS_OF_A_RUN = 20
LOSSES = ("nothing", "nothing", "beginning", "beginning", "end", "both ends", "middle", "middle", "anywhere", "all")


def correct_run(seed: int) -> Logs:
    """Return the logs of a run. Every other one is simulated, and serves for several seeds, since that takes longer."""
    return _drawn(Random(f"run {seed}")) if seed % 2 else _simulated(seed // (2 * CUTS_OF_A_RUN))


@cache
def _simulated(seed: int) -> Logs:
    configuration = Configuration(
        sites=3,
        processes=6,
        groups=3,
        memberships=2,
        multicasts=20,
        abcasts=4,
        uniform=2,
        joins=4,
        leaves=3,
        process_crashes=3,
    )
    logs: Logs = {}
    for line in events_of_run(configuration, seed):
        logs.setdefault(line["process"], []).append(line)
    return logs


def _drawn(chance: Random) -> Logs:
    """Return a run with many views. Processes leave and return, groups die out, and a failure shows group by group."""
    logs: Logs = {name: [] for name in "pqrstu"}
    members: dict[str, list[str]] = {group: [] for group in "ghk"}
    numbers = dict.fromkeys(members, 0)
    alive, messages = [*logs], count()

    def log(process: str, event: str, **fields) -> None:
        logs[process].append({"event": event, "process": process, **fields})

    def change(group: str, names: list[str]) -> None:
        members[group] = names
        numbers[group] += 1
        for name in names:
            log(name, "install", group=group, view={"id": numbers[group], "members": names})

    def multicast(group: str) -> None:
        if running := [name for name in members[group] if name in alive]:
            sender, message = chance.choice(running), f"m{next(messages)}"
            log(sender, "multicast", group=group, message=message)
            for name in running:
                log(name, "deliver", group=group, message=message, sender=sender)
            if running == members[group]:
                unreported.append((sender, group, message))

    unreported: list[tuple[str, str, str]] = []
    for group in members:
        change(group, chance.sample(alive, chance.randint(2, 5)))
    has_messages = chance.random() < 0.7
    for _ in range(chance.randint(5, 30)):
        group, name = chance.choice([*members]), chance.choice(alive)
        move = chance.choice(("multicast", "multicast", "safe", "change", "change", "change", "crash"))
        if move == "multicast" and has_messages:
            multicast(group)
        elif move == "safe" and unreported:
            sender, group, message = unreported.pop(0)
            if sender in alive:
                log(sender, "safe", group=group, message=message)
        elif move == "change" and name in members[group]:
            log(name, "leave", group=group)
            change(group, [each for each in members[group] if each != name])
        elif move == "change":
            change(group, [*members[group], name])
        elif move == "crash" and len(alive) > 2:
            log(name, "crash")
            alive.remove(name)
            for group in chance.sample([*members], len(members)):
                if name in members[group]:
                    change(group, [each for each in members[group] if each != name])
                    if has_messages:
                        multicast(group)
    return {name: own for name, own in logs.items() if own}


def cut(logs: Logs, chance: Random, kept: Mapping[str, range] | None = None) -> tuple[Logs, list[str] | bool]:
    """Return what is left of the logs, and the `incomplete` of their header. A mark declares each other loss.

    `kept` has places in some logs. Those lines remain, and no gap comes between them.
    """
    left: Logs = {}
    incomplete = []
    losses = chance.choice((LOSSES, LOSSES, ("nothing", "beginning"), ("nothing", "nothing", "middle")))
    for name, log in logs.items():
        loss, safe = chance.choice(losses), (kept or {}).get(name)
        gap = {"event": "mark", "label": "gap", "process": name}
        first, last = sorted(chance.randint(0, len(log)) for _ in range(2))
        if safe and loss in ("middle", "anywhere"):
            side = chance.choice(((0, safe.start), (safe.stop, len(log))))
            loss, (first, last) = "middle", sorted(chance.randint(*side) for _ in range(2))
        elif safe:
            loss = "both ends" if loss == "all" else loss
            first, last = chance.randint(0, safe.start), chance.randint(safe.stop, len(log))
        if loss == "middle" and first == len(log):  # nothing may follow a crash
            loss = "nothing"
        left[name] = {
            "nothing": log,
            "beginning": log[first:],
            "end": log[:last],
            "both ends": log[first:last],
            "middle": [*log[:first], gap, *log[last:]],
            "anywhere": [*log[:first], *log[last:], gap | {"anywhere": True}],
            "all": [],
        }[loss]
        if loss in ("beginning", "end", "both ends", "all"):
            incomplete.append(name)
    return left, (bool(incomplete) and chance.random() < 0.3) or incomplete


def trimmed(logs: Logs, chance: Random) -> Logs:
    """Return the logs without some of their first and last lines: a few, or up to all. Some keep an end whole."""
    share = chance.choice((1, 1, 0.5, 0.2, 0.05))
    left: Logs = {}
    for name, log in logs.items():
        at_start, at_end = (chance.randint(0, round(len(log) * share)) for _ in range(2))
        at_start, at_end = (0 if chance.random() < 0.25 else count for count in (at_start, at_end))
        first, last = sorted((at_start, len(log) - at_end))
        left[name] = log[first:last]
    return left


def write(path: Path, logs: Logs, incomplete: Collection[str] | bool = (), **header) -> Path:
    """Write the logs as one trace, one after the other."""
    lines = [{"format": "vsync-trace", "version": 1, "incomplete": incomplete or None, **header}]
    lines += [line for log in logs.values() for line in log]
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    return path
