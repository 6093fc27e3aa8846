"""mypy and pyright infer the results of the tools, and reject their wrong use."""

from pathlib import Path

import pytest

from support.effort import one_in
from support.type_checkers import mypy_errors, pyright_errors, surprises
from vsync import tools

PROGRAM = """\
from collections import Counter
from typing import Any, assert_type

import vsync
from vsync import tools


class Total:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value

    def read(self, unit: str | None) -> str:
        return f"{self.value} {unit}"


class Pairs:
    def update(self, change: str) -> tuple[int, int]:
        return 1, 2


class Queue:
    def update(self, job: str) -> dict[str, int | None]:
        return {}

    def read(self, query: None) -> list[str]:
        return []


class Tally:
    def update(self, word: str) -> list[int]:
        return []

    def read(self, query: None) -> Counter[str]:
        return Counter()


class Nested:
    def update(self, word: str) -> list[tuple[int, int]]:
        return []

    def read(self, query: None) -> dict[str, set[int]]:
        return {}


async def containers(queue: tools.Item[Queue], tally: tools.Replicated[Tally], nested: tools.Item[Nested]) -> None:
    assert_type(await queue.update("a"), dict[str, int | None])
    assert_type(await queue.read(), list[str])
    assert_type(await tally.update("a"), list[int])
    assert_type(await tally.read(), dict[str, int])  # a subclass is decoded as a plain dict
    assert_type(await nested.update("a"), Any)
    assert_type(await nested.read(), Any)
    await queue.update(1)  # error


async def calls(client: tools.Client, service: tools.Service) -> None:
    assert_type(await client.call("a"), Any)
    assert_type(await client.call("a", returns=list[int] | None), list[int] | None)
    replies = await client.ask("a", returns=int)
    assert_type(replies, tools.Replies[int])
    replies[0].body.upper()  # error
    replies.bodies[0].upper()  # error
    await client.ask("a", wants="every")  # error
    await client.send("a", by="abcats")  # error

    @service.entry(requires="abcast")
    def double(request: tools.Request[int]) -> int:
        request.body.upper()  # error
        return 2 * request.body

    def takes_no_request(body: int) -> None: ...

    service.entry(takes_no_request)  # error
    service.on_view(takes_no_request)  # error
    tools.external(service, outcom=double)  # error
    service.rank_anew()  # error


async def items(client: tools.Client, service: tools.Service) -> None:
    total = tools.Replicated(service, "total", Total)
    assert_type(await total.update(1), int)
    assert_type(await total.read("kg", linearizable=True), str)
    assert_type(await total.current(), Total)
    await total.update("one")  # error
    await total.send("one")  # error
    await total.read(1)  # error
    print(total.data.valeu)  # error
    pairs = tools.Replicated(service, "pairs", Pairs)
    assert_type(await pairs.update("a"), Any)  # without a type, the tuple is decoded as a list
    assert_type(await pairs.update("a", returns=tuple[int, int]), tuple[int, int])
    await pairs.read()  # error
    tools.Replicated(service, "no update", str)  # error
    remote = tools.Item[Total](client, "total")
    assert_type(await remote.update(1), int)
    await remote.update("one")  # error
    untyped = tools.Item(client, "total")
    (await untyped.update("anything")).anything()
    (await untyped.read()).anything()


async def values(node: vsync.Node, service: tools.Service) -> None:
    store = tools.Store(service, "accounts", int)
    async with store.transaction() as outer, outer.nested() as inner:
        assert_type(await inner.get("a"), int | None)
        await inner.put("a", "one")  # error
    assert_type(await store.snapshot(), dict[str, int])
    board = tools.Board(service, "notes", list[str])
    assert_type(await board.read(), dict[str, list[str]])
    assert_type(await board.wait_for("a"), list[str])
    await board.post("a", 1)  # error
    mode = tools.Configuration(service, "mode", str, "closed")
    await mode.set(1)  # error
    news = tools.News(node, "prices", int)
    await news.post("high")  # error
    async with news.subscribe() as postings:
        assert_type(await anext(postings), vsync.Message[int] | vsync.Unreadable)
    await tools.News(node, "anything").post("high")
"""


@pytest.mark.parametrize("errors", one_in(2, [mypy_errors, pyright_errors]))
def test_a_type_checker_reports_exactly_the_mistakes(errors, tmp_path: Path) -> None:
    """Each line that is marked as an error is reported, and no other."""
    (tmp_path / "program.py").write_text(PROGRAM, encoding="utf-8")
    assert surprises(tmp_path, errors(tmp_path)) == {}


def test_generic_classes_can_be_subscripted_at_run_time() -> None:
    """Annotations of entries are evaluated, and an item is made with its type."""
    for name in ("Board", "Configuration", "News", "Replicated", "Replies", "Reply", "Request", "Store", "Transaction"):
        assert getattr(tools, name)[int].__origin__ is getattr(tools, name)
    assert tools.Item[list](tools.Client(None, "s"), "numbers").name == "numbers"
