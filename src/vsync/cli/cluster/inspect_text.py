"""Formats the rows that `vsync inspect` reads from a service, as lines of text and as JSON.

Any name or value that comes from an application is written as a Python literal, unless it is one printable word. A
literal escapes line breaks and control characters, so a row is always one line, and cannot pose as another row.
"""

import base64
import datetime
import math
import re
from typing import Any, Final

from vsync.node.values.bodies import UNREADABLE, decoder_of
from vsync.tools.data.listings import Row
from vsync.tools.data.queue_outcomes import FREE_INTERRUPTIONS
from vsync.tools.request_text import Encoded, value_text

GRACE_PERIOD: Final = "The service has restarted, and grants no semaphore while sessions reclaim theirs."
_WORD: Final = re.compile(r'[^\s"\\]+')


def service_line(row: Row) -> str:
    """Return a service with its members."""
    return f"{_word(row['name'])}: {' '.join(row['members']) or 'waits to restart from its logs'}"


def service_lines(name: str, is_logged: bool, members: list[Row]) -> list[str]:
    """Return the heading of a service: its name, whether it is logged, and a line for each member."""
    return [f"{_word(name)}, {'logged' if is_logged else 'not logged'}", *(f"member {_who(x)}" for x in members)]


def tool_line(row: Row) -> str:
    """Return a tool with its summary."""
    counts = {what: row[what] for what in row if what not in ("kind", "name")}
    summary = _value(row) if "value" in row else f"revision {row['revision']}" if "revision" in row else _counts(counts)
    name = "" if row["kind"] == "semaphores" else f" {_word(row['name'])}"
    return f"{row['kind']}{name}" + f": {summary}" * bool(summary)


def key_line(row: Row) -> str:
    """Return the line for a key: its value, and its posting id, time to live and owner if it has them."""
    remarks = [f"posting {_word(row['posting'])}"] if row.get("posting") else []
    remarks += [f"ttl {row['ttl']:g} s"] if row.get("ttl") else []
    remarks += [f"owned by {_who(row['holder'])}"] if row.get("holder") else []
    return f"{_word(row['key'])} = {_value(row)}" + f"  ({', '.join(remarks)})" * bool(remarks)


def change_line(row: Row) -> str:
    """Return a change of a map."""
    change = f"delete {_word(row['key'])}" if row["value"] is None else f"put {key_line(row)}"
    return f"{row['revision']} {change}"


def queue_lines(counts: Row) -> list[str]:
    """Return a line with the job counts of a queue. If jobs are waiting, a second line says why."""
    if not counts["waiting"]:
        return [_counts(counts)]
    cause = "all workers are busy with the taken ones" if counts["taken"] else "no worker asks for one"
    return [_counts(counts), f"Jobs wait because {cause}."]


def blocker_line(row: Row) -> str:
    """Return a line that says who holds a lock for which a queue worker's process is waiting."""
    return f"A worker's process awaits {lock_line(row)}"


def job_line(row: Row) -> str:
    """Return a job with its state."""
    remarks = [f"by {_who(row['holder'])}"] if row["holder"] else []
    remarks += [f"due in {row['delay']:g} s"] if row["delay"] is not None else []
    if row["attempts"]:
        remarks.append(f"attempt {row['attempts']}" + f" of {row['attempts_max']}" * bool(row["attempts_max"]))
    if times := row["interruptions"]:
        often = "once" if times == 1 else f"{times} times"
        remarks.append(f"interrupted {often}" + " or more" * (times >= FREE_INTERRUPTIONS))
    remarks += [f"error {value_text(row['error'], None)}"] if row["error"] else []
    remarks += [f"priority {row['priority']}"] if row["priority"] else []
    remarks += [f"key {_word(row['key'])}"] if row["key"] else []
    return f"{row['state']:7} job {row['id']} = {_value(row)}" + f"  ({', '.join(remarks)})" * bool(remarks)


def lock_line(row: Row) -> str:
    """Return the line for one process that holds a lock or waits for it."""
    state = "awaited" if row["state"] == "waiting" else row["state"]
    if "store" in row:
        return f"{_word(row['name'])} in {_word(row['store'])}: {state} for a {row['mode']} by {_who(row['holder'])}"
    permits = f", {row['permits']} permits" * (row["permits"] > 1)
    return f"{_word(row['name'])}: {state} by {_who(row['holder'])}, token {row['token']}{permits}"


def as_json(row: Row) -> Row:
    """Return a row with its value decoded."""
    if row.get("value") is None:
        return row
    try:
        return row | {"value": _plain(decoder_of(Any)(row["value"]))}
    except UNREADABLE:
        return row | {"value": _plain(row["value"])}


def _plain(value: object) -> object:
    """Convert a value for JSON. Any part that JSON cannot represent, such as bytes, becomes a string."""
    match value:
        case None | str() | int():
            return value
        case float() if math.isfinite(value):
            return value
        case list():
            return list(map(_plain, value))
        case dict():
            return {key if isinstance(key, str) else value_text(key, None): _plain(value[key]) for key in value}
        case bytes():
            return base64.b64encode(value).decode()
        case datetime.datetime():
            return value.isoformat()
    return repr(value)


def _who(holder: Row) -> str:
    parts = [f"process {holder['process'] or 'unknown'}" + f" at {holder['node']}" * bool(holder["node"])]
    parts += [f"pid {holder['pid']}"] if holder["pid"] else []
    parts += [f"session {_word(holder['session'])}"] if holder.get("session") else []
    parts += [f"which is away and has a timeout of {holder['timeout']:g} s"] if holder.get("is_away") else []
    return ", ".join(parts)


def _counts(counts: Row) -> str:
    numbers = [f"{counts[what]:,} {what.replace('_', ' ')}" for what in counts if what != "grace_period"]
    return ", ".join(numbers + ["in a grace period"] * counts.get("grace_period", 0))


def _value(row: Row) -> str:
    return value_text(Encoded(row["value"]), None)


def _word(name: str) -> str:
    return name if name.isprintable() and _WORD.fullmatch(name) else value_text(name, None)
