"""Turns a message back into the call that made it, for replays and the reports of failures.

``await stock.put("sold", 3)`` travels as a request to the entry "update map stock", with a body of seven fields. The
person who debugs wrote the call and has never seen the fields, so ``describe_request`` gives ``stock.put("sold", 3)``.
It also separates such calls from the requests that the tools make by themselves, such as the renewal of a session.

The requests come from files and from other releases. One that cannot be decoded as expected is shown as it is.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable
from typing import Any, Final

import attrs
from msgspec.structs import replace

from vsync.node.values.bodies import UNREADABLE, decoder_of
from vsync.node.values.events import OWN
from vsync.tools.data import map_data, queue_data
from vsync.tools.locking import process_permits, semaphore_entries, session_entries, stores
from vsync.tools.locking.attachments import ATTACH
from vsync.tools.members import results
from vsync.tools.rpc.client import SIGNAL
from vsync.tools.rpc.envelopes import Answer, Answers, Ask, is_envelope

CHARACTERS_MAX: Final = 200
"""The length at which the text of a value is truncated by default."""

_MAP_CHANGE: Final = map_data.Put | map_data.Transact | map_data.EditingTransact | map_data.DeletePrefix
_MAP_QUERY: Final = map_data.Get | map_data.Scan


@attrs.frozen
class Encoded:
    """Bytes that are known to be a value in MessagePack."""

    data: bytes


@attrs.frozen
class Call:
    """A call as its user wrote it.

    Attributes:
        name: The method, after the name of its map, queue or item if it has one: ``stock.put``.
        arguments: The positional arguments.
        keywords: The keyword arguments that differ from their defaults.
        is_internal: Whether a tool made this request for purposes of its own.
        result_of: Gives what the call returns, from the encoded reply of a member.
        result_name: A label for the result, such as "token", if a reader could mistake it for a stored value.
        may_continue: Whether the call may need more than this one request, as a ``take`` does that gets no job.
    """

    name: str
    arguments: tuple[object, ...] = ()
    keywords: dict[str, object] = attrs.field(factory=dict)
    is_internal: bool = False
    result_of: Callable[[bytes], object] = Encoded
    result_name: str = ""
    may_continue: bool = False

    def text(self, *, with_bodies: bool = True, characters_max: int | None = CHARACTERS_MAX) -> str:
        """Format the call as Python source, such as ``stock.put("sold", 3)``.

        If ``with_bodies`` is False, the arguments are hidden: ``stock.put(...)``.
        """
        if not with_bodies:
            return f"{self.name}({'...' if self.arguments or self.keywords else ''})"
        given = [value_text(value, characters_max) for value in self.arguments]
        given += [f"{name}={value_text(value, characters_max)}" for name, value in self.keywords.items()]
        return f"{self.name}({', '.join(given)})"

    def result_text(self, reply: bytes, characters_max: int | None = CHARACTERS_MAX) -> str:
        """Format the value that this call returns to the application if a member sends the encoded ``reply``."""
        try:
            return value_text(self.result_of(reply), characters_max)
        except UNREADABLE:
            return value_text(Encoded(reply), characters_max)


def answers_in(body: bytes) -> list[Answer]:
    """Return the replies and errors that a message's ``body`` carries.

    The list is empty for any other kind of message.
    """
    match envelope_in(body):
        case Answer() as answer if answer.what != "null":
            return [answer]
        case Answers(caller=caller, number=first, bodies=bodies):
            return [Answer(caller, number, "reply", each) for number, each in enumerate(bodies, first)]
    return []


def reply_text(
    call: Call, answer: Answer, *, with_bodies: bool = True, characters_max: int | None = None, is_named: bool = False
) -> tuple[str, str]:
    """Return a pair of texts that describe a reply and its call, such as ``the reply 8`` and ``total.add(7)``.

    With ``is_named``, a result that could be mistaken for a stored value gets a label, as in ``the reply (token 5)``.
    If ``with_bodies`` is False, all values are hidden.
    """
    request = call.text(with_bodies=with_bodies, characters_max=characters_max)
    if not with_bodies:
        return "an error" if answer.what == "error" else "a reply", request
    if answer.what == "error":
        return f"the error {value_text(Encoded(bytes(answer.body)), characters_max)}", request
    result = call.result_text(bytes(answer.body), characters_max)
    return f"the reply {f'({call.result_name} {result})' if is_named and call.result_name else result}", request


def envelope_in(body: bytes) -> Ask | Answer | Answers | None:
    """Decode a message's ``body`` as a request or an answer of the toolkit. Return None if it is neither."""
    try:
        envelope: Ask | Answer | Answers | None = None
        if body and is_envelope(body):
            envelope = decoder_of(Ask | Answer | Answers)(body)
    except UNREADABLE:
        return None
    return envelope


def is_internal(body: bytes) -> bool:
    """Return whether a message's ``body`` is the toolkit's own traffic, rather than something the application has sent.

    That is so for every reply, and for requests that a tool makes by itself, such as the renewal of a session.
    """
    envelope = envelope_in(body)
    return describe_request(envelope).is_internal if isinstance(envelope, Ask) else envelope is not None


def body_text(body: bytes, *, with_bodies: bool = True, characters_max: int | None = CHARACTERS_MAX) -> str:
    """Describe a message's ``body`` for a human reader.

    A request is shown as the call that made it, an answer as "the reply ..." or "the error ...", and any other body as
    its value. If ``with_bodies`` is False, all values are hidden.
    """
    match envelope_in(body):
        case Ask() as ask:
            return describe_request(ask).text(with_bodies=with_bodies, characters_max=characters_max)
        case Answer(what="error") as answer if with_bodies:
            return f"the error {value_text(Encoded(bytes(answer.body)), characters_max)}"
        case Answer() as answer if with_bodies:
            return f"the reply {value_text(Encoded(bytes(answer.body)), characters_max)}"
        case Answers() as answers if with_bodies:
            return f"the replies {value_text([Encoded(bytes(each)) for each in answers.bodies], characters_max)}"
        case Answer() | Answers():
            return "a reply"
    return value_text(Encoded(body), characters_max) if with_bodies else "a message"


def without_session(ask: Ask) -> Ask:
    """Unwrap a write that was made in a ``Session``, and return the inner request.

    Any other request is returned as it is.
    """
    if ask.entry == results.WRITE:
        with contextlib.suppress(*UNREADABLE):
            write = decoder_of(results.Write)(ask.body)
            if write.entry != results.NO_ENTRY:
                return replace(ask, entry=write.entry, body=write.body)
    return ask


def describe_request(ask: Ask) -> Call:
    """Reconstruct the application's call, such as ``stock.put("sold", 3)``, from the request that it has sent."""
    ask = without_session(ask)
    body = bytes(ask.body)
    try:
        call = _call_of_a_tool(ask.entry, body)
    except UNREADABLE:
        call = None
    if call:
        return call
    arguments = () if body == b"\xc0" else (Encoded(body),)  # that byte is None, the body of a request without one
    verb, _, item = ask.entry.partition(" ")
    if verb in ("update", "read") and item:
        # Any other request to a map or a queue is housekeeping, such as an expiry or the poll of a watch.
        is_upkeep = item.startswith(("map ", "queue "))
        return Call(f"{item}.{verb}", arguments, is_internal=is_upkeep)
    is_internal = ask.entry.startswith((OWN, "wait map ", "wait queue ")) or ask.entry == ATTACH
    return Call(ask.entry, arguments, is_internal=is_internal)


def value_text(value: object, characters_max: int | None = CHARACTERS_MAX) -> str:
    """Return a value as Python source, on one line, with double quotes."""
    try:
        text = _literal(value)
    except RecursionError:
        text = "<a deeply nested value>"
    if characters_max is not None and len(text) > characters_max:
        return f"{text[:characters_max]}..."
    return text


def _literal(value: object) -> str:
    match value:
        case Encoded(data):
            try:
                return _literal(decoder_of(Any)(data))
            except UNREADABLE:
                return repr(data)
        case _Source():
            return value
        case str():
            # With a double quote appended, repr always chooses single quotes, and escapes those that are inside.
            inner = repr(f'{value}"')[1:-2]
            return '"' + inner.replace("\\'", "'").replace('"', '\\"') + '"'
        case list() | tuple():
            return f"[{', '.join(map(_literal, value))}]"
        case dict():
            return "{" + ", ".join(f"{_literal(key)}: {_literal(item)}" for key, item in value.items()) + "}"
    return repr(value)


def _call_of_a_tool(entry: str, body: bytes) -> Call | None:
    """Reconstruct the call behind a request to a built-in tool, or return None if the request is not recognized.

    Raises one of the errors in ``UNREADABLE`` if ``body`` does not have the type that ``entry`` expects.
    """
    match entry.split(" ", 2):
        case ["update", "map", name]:
            return _map_update(name, decoder_of(_MAP_CHANGE)(body))
        case ["read", "map", name]:
            return _map_read(name, decoder_of(_MAP_QUERY)(body))
        case ["update", "queue", name]:
            return _queue_update(name, decoder_of(queue_data.Change)(body))
        case ["read", "queue", name]:
            return Call(f"{name}.counts" if decoder_of(int | None)(body) is None else f"{name}.failed")
        case ["update", "counter", name]:
            expected, amount = decoder_of(tuple[int | None, int])(body)
            if expected is None:
                return Call(f"{name}.add", (amount,))
            return Call(f"{name}.compare_and_set", (expected, amount), result_of=_is_not_none)
        case ["read", "counter", name]:
            return Call(f"{name}.get")
        case ["read", "board", name]:
            what, topic = decoder_of(tuple[str, str])(body)
            method = {"values": "read", "wait": "wait_for"}.get(what, what)
            call = Call(f"{name}.{method}", (topic,), result_of=lambda reply: _values(_table(reply)))
            return attrs.evolve(call, may_continue=what == "wait")
        case ["set", "configuration", name]:
            return Call(f"{name}.set", (Encoded(decoder_of(bytes)(body)),))
        case ["get", "configuration", name]:
            return Call(f"{name}.get", result_of=lambda reply: Encoded(decoder_of(bytes)(reply)))
        case ["update", *_] if table := _table_of_encoded_values(body):
            return Call(f"{entry.removeprefix('update ')}.update", (table,))
    if entry.startswith(prefix := f"{OWN}configure "):  # a member's own way to set a configuration
        return Call(f"{entry.removeprefix(prefix)}.set", (Encoded(decoder_of(bytes)(body)),))
    if entry.startswith(SIGNAL):
        return Call("signal", (entry.removeprefix(SIGNAL),))
    return _call_of_semaphores(entry, body) or _call_of_a_transaction(entry, body)


def _map_update(name: str, change: map_data.Put | map_data.Transact | map_data.DeletePrefix) -> Call:
    if isinstance(change, map_data.DeletePrefix):
        return Call(f"{name}.delete_prefix", (change.prefix,), result_name="count")
    keywords = _given(ttl=change.ttl, ephemeral=bool(change.owner))
    if isinstance(change, map_data.Transact):
        expected = {each.key: _expectation(each.revision, each.value) for each in change.conditions}
        return Call(f"{name}.transact", (expected, _values(change.values)), keywords, result_of=_is_true)
    if change.expected is not None or change.present is not None:
        if isinstance(change.expected, bytes):
            expectation = _expectation(None, change.expected)
        else:
            expectation = _expectation(change.expected, change.present)
        arguments = (change.key, expectation, _value(change.value))
        return Call(f"{name}.compare_and_set", arguments, keywords, result_of=_is_true)
    if change.value is None:
        return Call(f"{name}.delete", (change.key,), result_of=_is_true)
    return Call(f"{name}.put", (change.key, Encoded(change.value)), keywords, result_name=f"{name} at revision")


def _map_read(name: str, query: map_data.Get | map_data.Scan) -> Call:
    def found(reply: bytes) -> dict[str, object]:
        return {row.key: _value(row.value) for row in decoder_of(map_data.Page)(reply).rows or ()}

    if isinstance(query, map_data.Get):
        return Call(f"{name}.get", (query.key,), result_of=lambda reply: found(reply).get(query.key))
    return Call(f"{name}.scan", (query.prefix,), result_of=found, may_continue=True)


def _queue_update(name: str, change: queue_data.Change) -> Call | None:
    def job(reply: bytes) -> object:
        taken = decoder_of(queue_data.Taken | None)(reply)
        return taken and Encoded(taken.body)

    match change:
        case queue_data.Put():
            delay = change.delay if isinstance(change, queue_data.TimedPut) else 0
            keywords = _given(priority=change.priority, attempts=change.attempts_max, key=change.key, delay=delay)
            call = Call(f"{name}.put", (Encoded(change.body),), keywords, result_name="job")
            return attrs.evolve(call, result_of=_job_id) if isinstance(change, queue_data.ReportingPut) else call
        case queue_data.Take():
            return Call(f"{name}.take", result_of=job, may_continue=True)
        case queue_data.Retry():
            return Call(f"{name}.retry", (change.id,), result_of=_is_not_none)
        case queue_data.Cancel():
            return Call(f"{name}.cancel", (change.id,), result_of=_is_not_none)
        case queue_data.Discard():
            return Call(f"{name}.discard", (change.id,), result_of=_is_not_none)
        # No method makes the next three. They are the ways in which the block of `take` ends.
        case queue_data.Settle(outcome="done"):
            return Call(f"{name}.job_done")
        case queue_data.GiveBack() | queue_data.Postpone() | queue_data.Demote(error=""):
            return Call(f"{name}.job_given_back")
        case queue_data.Fail() | queue_data.Demote() | queue_data.Settle(outcome="failed"):
            return Call(f"{name}.job_failed")
    return None


def _call_of_semaphores(entry: str, body: bytes) -> Call | None:
    match entry:
        case process_permits.P:
            name, _, permits, _ = decoder_of(tuple[str, int, int, bool])(body)
            return Call("acquire", (name,), {} if permits == 1 else {"permits": permits}, result_name="token")
        case process_permits.V:
            name, number = decoder_of(tuple[str, int | None])(body)
            return Call("free" if number is None else "release", (name,))
        case semaphore_entries.REVOKE:
            return Call("revoke", decoder_of(tuple[str, int])(body))
        case session_entries.CLAIM:
            claim = decoder_of(session_entries.SessionClaim)(body)
            return Call("acquire", (claim.name,), {"session": claim.session, "ticket": claim.ticket}, may_continue=True)
        case session_entries.UNCLAIM:
            session, ticket = decoder_of(tuple[str, int])(body)
            return Call("release", (), {"session": session, "ticket": ticket})
    return None


def _call_of_a_transaction(entry: str, body: bytes) -> Call | None:
    """Reconstruct the call behind a request of a ``Store`` transaction, or return None for any other entry.

    A transaction's ``get`` and ``put`` first lock their key, and its writes are sent together when it commits. So the
    result is a lock, a read or a commit.
    """
    if entry.startswith(prefix := stores.lock_entry("")):
        _, key, writes = decoder_of(tuple[Any, str, bool])(body)
        return Call(f"{entry.removeprefix(prefix)}.lock", (key,), _given(for_update=writes))
    match entry:
        case stores.LOCK:
            lock = decoder_of(stores.LockRequest)(body)
            return Call(f"{lock.store}.lock", (lock.key,), _given(for_update=lock.writes, prefix=lock.is_prefix))
        case stores.READ:
            store, key, is_prefix, _ = decoder_of(tuple[str, str, bool, str | None])(body)

            def found(reply: bytes) -> object:
                values = _values(decoder_of(tuple[dict[str, bytes], bool])(reply)[0])
                return values if is_prefix else values.get(key)

            return Call(f"{store}.{'scan' if is_prefix else 'get'}", (key,), result_of=found)
        case stores.COMMIT:
            changes = decoder_of(dict[str, dict[str, bytes | None]])(body)
            return Call("commit", ({store: _values(change) for store, change in changes.items()},))
    return None


class _Source(str):
    """Text that is shown as it is, without quotes."""


def _table_of_encoded_values(change: bytes) -> dict[str, object] | None:
    """Decode ``change`` as an update of a ``Board`` or a ``Store``, for display. Return None if it has another shape.

    Such an update is a dict whose values are encoded one by one. An application's own item may have updates of the same
    shape, so each value is shown as ``encoded(...)``, to make clear that we have decoded it.
    """
    try:
        table = _table(change)
        return {key: data and _Source(f"encoded({_literal(decoder_of(Any)(data))})") for key, data in table.items()}
    except UNREADABLE:
        return None


def _expectation(revision: int | None, value: bytes | None) -> object:
    """Return what ``compare_and_set`` was told to expect: a value, None for an absent key, or a record."""
    if revision:
        return _Source(f"Record(value={_literal(_value(value))}, revision={revision})")
    return _value(value)


def _given(**keywords: object) -> dict[str, object]:
    return {name: value for name, value in keywords.items() if value}


def _value(data: bytes | None) -> object:
    return None if data is None else Encoded(data)


def _values(table: dict[str, bytes | None]) -> dict[str, object]:
    return {key: _value(data) for key, data in table.items()}


def _table(data: bytes) -> dict[str, bytes | None]:
    table: dict[str, bytes | None] = decoder_of(dict[str, bytes | None])(data)
    return table


def _job_id(reply: bytes) -> object:
    id, added = decoder_of(tuple[int, bool])(reply)
    return id if added else _Source(f"{id} (not added)")


def _is_true(reply: bytes) -> bool:
    return bool(decoder_of(Any)(reply))


def _is_not_none(reply: bytes) -> bool:
    return decoder_of(Any)(reply) is not None
