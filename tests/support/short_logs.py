"""A notation for short logs of other systems, and cases with the guarantee that each violates."""

import json
from pathlib import Path


def trace(logs: str, name: str = "t.jsonl", **header) -> str:
    """Writes logs like "p 1:pq !m m gap x | q :pq/p ^a": views, multicasts, deliveries; ^ is an ABCAST, x a crash.

    "!m>qr" has the destinations q and r, and "gap>qr" is a gap that q and r have too.
    """
    lines = [{"format": "vsync-trace", "version": 1, **header}]
    for process, *words in map(str.split, logs.split("|")):
        for word, _, names in (each.partition(">") for each in words):
            if ":" in word:
                number, members, *came = word.replace("/", ":").split(":")
                view = {"id": int(number) if number else None, "members": [*members]}
                event = {"event": "install", "view": view, "came_with": [*came[0]] if came else None}
            elif word[0] in "!^":
                event = {"event": "multicast", "message": word[1:], "primitive": "abcast" if "^" in word else None}
            else:
                special = {"gap": {"event": "mark", "label": "gap"}, "x": {"event": "crash"}}
                special["leave"] = {"event": "leave"}
                event = special.get(word, {"event": "deliver", "message": word})
            if names:
                event["processes" if word == "gap" else "to"] = [*names]
            lines.append({**event, "process": process})
    Path(name).write_text("".join(json.dumps(line) + "\n" for line in lines))
    return name


HEARSAY = "p 1:pqr !a | q 1:pqr a !b | r 1:pqr b a"


CROSSED = "p 1:pq ^a a b | q 1:pq ^b b a"


SPLIT = "p 1:pq !m m 2:p | q 1:pq 2:q"


CASES = [
    (HEARSAY, {}, "Causal"),
    (HEARSAY, {"profile": "fifo"}, ""),
    (HEARSAY, {"without": ["Causal"]}, ""),
    (f"{CROSSED} x", {}, ""),
    (CROSSED, {"profile": "same-view"}, "StrongTotalOrder"),
    (CROSSED, {"profile": "fifo"}, "StrongTotalOrder"),
    (CROSSED, {"profile": "fifo", "without": ["StrongTotalOrder"]}, ""),
    (SPLIT, {}, "PrimaryComponentMembership"),
    (SPLIT, {"profile": "partitionable"}, ""),
    ("p 1:pq 2:p !m m 3:pq | q 1:pq 2:q m 3:pq", {"profile": "same-view"}, "SameViewDelivery"),
    ("p 1:pq 2:p/p 3:pq/p | q 1:pq 3:pq/q", {"profile": "partitionable"}, ""),
    ("p 1:pq 2:p/p 3:pq/p | q 1:pq 3:pq/pq", {"profile": "partitionable"}, "TransitionalSet"),
    ("p 1:pq 2:pq/p | q 1:pq 2:pq/pq", {"profile": "partitionable"}, "TransitionalSet"),
    ("p !a 1:p a !b 2:pq b | q 2:pq b", {"profile": "same-view"}, ""),
    ("p 1:p !b 2:pq b | q 2:pq b", {"profile": "partitionable"}, "SendingViewDelivery"),
    ("p :pq !a a :p :pq !b b | q :pq a :q :pq b", {"profile": "same-view"}, ""),
    ("p :pqr !a a :pq | q :pqr :pq", {"profile": "same-view", "complete": True}, "VirtualSynchrony"),
    ("p 7:pqr m 8:pq | q 7:pqr m 8:pq", {}, ""),
    ("p 1:pq !a a !b b 2:pq | q b 2:pq", {}, ""),
    ("p 1:pqr !a a b | q 1:pqr a b", {}, ""),
    ("p 1:pq !a a b | q 1:pq a b", {"complete": True}, "DeliveryIntegrity"),
    ("p 1:pq !a a b | q 1:pq a b", {"incomplete": ["q"]}, ""),
    ("p 1:pq !a a !b b 2:pq | q 1:pq gap b 2:pq", {}, ""),
    ("p 1:pq !a a !b b 2:pq | q 1:pq gap a 2:pq", {}, "VirtualSynchrony"),
    ("p 1:pqr !a a 2:pqr | q 1:pqr gap 2:pqr | r 1:pqr 2:pqr", {}, "VirtualSynchrony"),
    ("p 1:pq 2:pq !a a !b b 3:pq | q 1:pq gap b a 3:pq", {}, "FIFO"),
    ("p :pq ^a gap | q :pq a", {"profile": "partitionable"}, ""),
    ("p :pq ^a | q :pq a b", {"profile": "partitionable", "incomplete": ["p"]}, ""),
    ("p 1:pq !a a 3:pq | q a 3:pq | r 1:r 2:r", {"profile": "same-view"}, ""),
    ("p :pq !a a :pqr | q a :pqr | r :r :pqr", {"profile": "same-view"}, ""),
    ("p 1:pq 2:pq !a a !b b | q b", {}, ""),
    ("p :pqr !z z !a a :pq | q :pqr z :pq", {"profile": "same-view", "incomplete": True}, "VirtualSynchrony"),
    ("p 1:pqr !a a !b b 2:pqr | q 1:pqr b 2:pqr | r 1:pqr 2:pqr a b", {"profile": "fifo"}, "ReliableFIFO"),
    ("q 1:pqr | p 1:pqr gap>q 2:pqr | q 2:pqr | r 1:pqr !m m 2:pqr", {}, ""),
    ("p 1:pqr !m>q | q 1:pqr m | r 1:pqr m", {}, "DeliveryIntegrity"),
    ("p !m>q | r m | q !n", {"profile": "fifo"}, "DeliveryIntegrity"),
    ("p !m>qg | q m | r m", {}, ""),
]  # fmt: skip


def add_conflict(checker) -> None:
    """Lets a `LiveChecker` see two further processes, which deliver two ABCASTs in different orders."""
    view = {"id": 1, "members": ["p", "q"]}
    for process, own in ("p", "a"), ("q", "b"):
        checker.observe({"event": "install", "process": process, "group": "other", "view": view})
        checker.observe(
            {"event": "multicast", "process": process, "group": "other", "message": own, "primitive": "abcast"}
        )
    for process, message in "pa", "pb", "qb", "qa":
        assert not checker.observe({"event": "deliver", "process": process, "group": "other", "message": message})
