"""TLC rejects a run in which a process receives something else than was sent, or a packet goes to somebody else."""

from __future__ import annotations

import asyncio
import contextlib
import json
import random
import zlib
from functools import partial

import pytest
from msgspec.structs import replace

from vsync import Message, Refused, tools
from vsync.modelcheck.validation import protocol
from vsync.modelcheck.validation.node_steps import as_one_run
from vsync.modelcheck.validation.omissions import not_compared
from vsync.modelcheck.validation.recorded.contents import TRACE_CONTENTS
from vsync.modelcheck.validation.recorded.state_transfer import TRACE_STATE_TRANSFER
from vsync.modelcheck.validation.recorded.system import TRACE_SYSTEM
from vsync.node.client.state import PIECE_BYTES, Sender, Transferable
from vsync.node.site.notices import Notices
from vsync.node.site.transfers import Upload
from vsync.node.values import calls
from vsync.protocols.groups import actions, changes
from vsync.site import Site
from vsync.site.replies import DirectReplies
from vsync.symbol_table import SymbolTable
from vsync.testing import simulate
from vsync.traces.calls import as_before_contents


class Account:
    def save(self):
        return b"100 saved"

    def load(self, data):
        pass


async def account(node):
    """Node 2 joins a group that has a state and a configuration. Then each is told of a setting and three messages."""
    await asyncio.sleep(0.1 * node.number)
    async with node.join("account", state=Account()) as group:
        await group.configure("limit", f"100 of {node.number}")
        if node.number == 2:
            await asyncio.gather(*(group.abcast(amount) for amount in ("100", "7", "8")))
            await node.flush()
            await group.cbcast("end")
        async for event in group:
            if isinstance(event, Message) and event.body == "end":
                await group.leave()


async def question(node):
    """A client at the site of a member gets direct replies."""
    service = tools.Service(node, "bank")
    tools.Map(service, "balances", str)
    async with service:
        await asyncio.sleep(0.3)
        async with node.spawn() as client:
            remote = tools.Map(tools.Client(client, "bank"), "balances", str)
            await remote.put("Ann", "100")
        await asyncio.sleep(0.3)


def lines_of(main=account, **options):
    trace = simulate(main, nodes=2, steps=True, seconds=2, **options).traces[0]
    return [line for _, line in as_one_run([*enumerate(json.loads(each) for each in trace.splitlines()[1:] if each)])]


def with_bug(owner, name, bug, main=account, **options):
    """The run in which `bug` is called in place of a function, with that function as its first argument."""
    right = getattr(owner, name)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(owner, name, lambda *arguments, **named: bug(right, *arguments, **named))
        return lines_of(main, **options)


def with_notices(kind, change):
    def emit(right, self, notice):
        for each in change(notice) if isinstance(notice, kind) else [notice]:
            right(self, each)

    return with_bug(Notices, "emit", emit)


def more(data):
    return bytes(data).replace(b"100", b"999")


def accepted(writer, runs):
    parts = [(name, part) for name, lines in runs.items() for part in protocol._parts(writer, lines)]
    verdicts = protocol.accepted_parts([part for _, part in parts])
    return runs.keys() - {name for (name, _), is_accepted in zip(parts, verdicts, strict=True) if not is_accepted}


@pytest.mark.java
def test_what_is_received_is_what_was_sent() -> None:
    """Whether it is changed within the site, on its way to the process, or in the stream of a state."""

    def other_body(right, message):
        return right(message=replace(message, payload=SymbolTable.of_bytes(more(message.payload.only))))

    def other_piece(right, self, piece):
        return right(self, replace(piece, chunks=[*map(more, piece.chunks)]))

    def other_reply(right, self, reply):
        return right(self, replace(reply, data=reply.data.replace(b"\x91\x01", b"\x91\x09")))  # the results [1] and [9]

    saves = []

    def behind_its_view(notice):
        saves.insert(0, notice)
        return [saves.pop(0) for _ in list(saves)] if isinstance(notice, calls.View) else []

    correct = {"embedded": lines_of(), "attached": lines_of(daemons=True), "replies": lines_of(question)}
    wrong = {
        "body": with_bug(actions, "Deliver", other_body),
        "kind": with_notices(calls.Messages, lambda notice: [replace(notice, kind="gbcast")]),
        "twice": with_notices(calls.Messages, lambda notice: [notice, notice]),
        "lost": with_notices(calls.Messages, lambda notice: [notice] * (notice.kind == "cbcast")),
        "ranks": with_notices(calls.View, lambda notice: [replace(notice, members=notice.members[::-1])]),
        "value": with_notices(calls.Configured, lambda notice: [replace(notice, value="")]),
        "no setting": with_notices(calls.Configured, lambda notice: []),
        "at the join": with_notices(calls.Joined, lambda notice: [replace(notice, configuration={})]),
        "no end": with_notices(calls.Left, lambda notice: []),
        "late save": with_notices(calls.Save | calls.View, behind_its_view),
        "asked": with_bug(Site, "configure", lambda right, *given: right(*given[:-1], "999")),
        "reply": with_bug(DirectReplies, "received", other_reply, question),
        "reply twice": with_bug(DirectReplies, "received", lambda right, *given: 2 * right(*given), question),
        "saved": with_bug(Sender, "_cut", lambda right, self, chunk: right(self, more(chunk))),
        "streamed": with_bug(Upload, "give", other_piece, daemons=True),
        "loaded": with_bug(Transferable, "load_whole", lambda right, self, data: right(self, more(data))),
    }
    assert accepted(TRACE_CONTENTS, correct | wrong) == correct.keys()


class Files(Account):
    def save(self):
        yield from (b"name", b"", bytes(PIECE_BYTES + 1), b"end")


async def files(node, joiner=Files):
    """Node 2 gets a state with an empty chunk, and with one that spans two pieces."""
    await asyncio.sleep(0.1 * node.number)
    async with node.join("files", state=Files() if node.number == 1 else joiner()) as group:
        if node.number == 2:
            await group.cbcast("end")
        async for event in group:
            if isinstance(event, Message):
                return


def without_empty_chunks(right, self, piece):
    return right(self, replace(piece, chunks=[*filter(None, piece.chunks)]))


@pytest.mark.java
def test_a_state_keeps_the_borders_of_its_chunks() -> None:
    """Unless the joiner loads plain bytes. With a donor of 0.7.0, only bytes are compared, and the verdict says so."""
    older = lines_of(files)
    for line in older:
        if line.get("action") == "TraceContents!SaveState":
            del line["arguments"]["borders"]
            assert line["arguments"]["digest"] == f"{zlib.crc32(b''.join(Files().save())):08x}"
    correct = {"chunks": lines_of(files), "bytes": lines_of(partial(files, joiner=Account)), "older": older}
    wrong = {each: with_bug(Upload, "give", without_empty_chunks, files, daemons=each) for each in (False, True)}
    assert accepted(TRACE_CONTENTS, correct | wrong) == correct.keys()
    assert [name for name, lines in correct.items() if "chunks" in " ".join(not_compared(lines))] == ["older"]


def with_recipients(action, change):
    lines = lines_of()
    line = next(line for line in lines if line.get("action") == action and line["recipients"])
    line["recipients"] = change(line["recipients"])
    return lines


@pytest.mark.long
@pytest.mark.java
def test_settings_and_packets_reach_those_whom_the_specification_names() -> None:
    """A packet too many or too few is noticed, although all later steps are those of a correct run."""
    runs = {
        "correct": lines_of(),
        "value": with_bug(changes, "Reconfigure", lambda right, **fields: right(**fields | {"value": ""})),
        "untold": [line for line in lines_of() if line.get("label") != "is configured"],
        "twice": with_recipients("Gbcast!Settle", lambda to: to * 2),
        "nobody": with_recipients("Abcast!Order", lambda to: []),
    }
    assert accepted(TRACE_SYSTEM, runs) == {"correct"}
    runs = {"correct": runs["correct"], "itself": with_recipients("StateTransfer!Ask", lambda to: ["2.1"])}
    assert accepted(TRACE_STATE_TRANSFER, runs) == {"correct"}


def test_the_verdict_names_what_is_not_compared() -> None:
    """Batches with their size, the leases of a site that has no such steps, and the contents of an older trace."""
    lines = lines_of()
    said = "; ".join(not_compared(lines))
    assert "the single messages of a batch (3 were sent as 1)" in said
    assert "the results of tools" in said
    assert "bodies" not in said
    assert "are missing" not in said
    kept = [line for line in lines if not (line.get("site") == "2.1" and line["action"].startswith("Lease!"))]
    assert "the leases of 2.1, whose steps are missing" in not_compared(kept)
    assert next(not_compared([*filter(None, map(as_before_contents, lines))])).startswith("bodies, replies")


async def restless(node):
    """Two processes of each node keep joining groups with states, and leave them in all ways."""
    chance = random.Random(node.number + asyncio.get_running_loop().time())

    async def visit(process, name):
        with contextlib.suppress(TimeoutError, Refused):
            async with asyncio.timeout(chance.random() / 4), process.join(name, state=Account()) as group:
                await group.cbcast("here")
                await group.configure("last", str(chance.randrange(3)))
                async for _ in group:
                    if chance.random() < 0.1:
                        await group.leave()

    async with node.spawn() as other:
        for _ in range(3):
            await asyncio.gather(*(visit(process, name) for process in (node, other) for name in "gh"))


@pytest.mark.java
@pytest.mark.long
def test_members_that_come_and_go_get_all_that_they_are_owed() -> None:
    """Also those that join together, or give up amid a join."""
    runs = {seed: lines_of(restless, seed=seed, daemons=seed % 2 == 1) for seed in range(12)}
    assert accepted(TRACE_CONTENTS, runs) == runs.keys()
