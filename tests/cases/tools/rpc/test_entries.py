"""What ``Service.entry`` takes as a handler, and how that is run."""

import asyncio
import contextlib
from collections import Counter
from collections.abc import Iterable
from datetime import timedelta
from functools import partial
from typing import Protocol, TypedDict

import msgspec
import pytest

from vsync import Refused, tools
from vsync.testing import simulate
from vsync.tools import Request, Service
from vsync.types import Address


def call_once(build, body=None):
    """Return the reply of the entry "e", which ``build`` adds to the only member."""

    async def main(node):
        build(service := Service(node, "s"))
        async with service, asyncio.timeout(5):
            return await service.call("e", body)

    return simulate(main, nodes=1).results[1]


@pytest.mark.parametrize("declare", [Service.entry, tools.coordinated, tools.external])
@pytest.mark.parametrize("seconds", [timedelta(seconds=1), "1"])
def test_a_timeout_that_is_no_number_is_refused(declare, seconds) -> None:
    """The task of the entry could not begin, and would never answer."""

    def build(service: Service) -> None:
        with pytest.raises(Refused, match="pass a number"):
            declare(service, name="e", seconds=seconds)(lambda request: asyncio.sleep(0, "late"))
        declare(service, name="e", seconds=1)(lambda request: "done")

    assert call_once(build) == "done"


class Order(msgspec.Struct):
    count: int


def kind_of_body(database: "Unresolved", request: "Request[Order]") -> str:  # noqa: F821
    return type(request.body).__name__


class Shop:
    def __call__(self, request: "Request[Order]") -> str:
        return kind_of_body(self, request)


def unresolved(database, request: "Request[Unresolved]") -> str:  # noqa: F821
    return kind_of_body(database, request)


class Sale(TypedDict):
    count: int


class Refund(TypedDict):
    amount: int


def undecodable(database, request: Request[Sale | Refund]) -> str:
    return kind_of_body(database, request)


def duck_typed(database, request: object) -> str:
    return kind_of_body(database, request)


@pytest.mark.parametrize("declare", [Service.entry, tools.coordinated, tools.external])
@pytest.mark.parametrize(
    ("handler", "kind"),
    [
        (partial(kind_of_body, {}), "Order"),
        (Shop(), "Order"),
        (partial(Shop()), "Order"),
        (partial(unresolved, {}), "dict"),
        (partial(undecodable, {}), "dict"),
        (partial(duck_typed, {}), "dict"),
    ],
)
def test_any_callable_gets_its_body_as_it_is_annotated(declare, handler, kind: str) -> None:
    """One that is no function is still accepted if its annotation is of no use."""
    assert call_once(lambda service: declare(service, name="e")(handler), Order(1)) == kind


class Tree(TypedDict):
    children: "list[Tree]"
    label: object


class HasKeys(Protocol):
    def keys(self): ...


class Tagged(msgspec.Struct):
    count: int
    tag: object


class MaybeTagged(msgspec.Struct):
    count: int
    notes: list[object]
    tag: object = None


@pytest.mark.parametrize(
    ("kind", "argument", "expected"),
    [
        (object, 1, 1),
        (dict[str, object], {"to": "ann"}, {"to": "ann"}),
        (list[dict[str, object]] | None, [{"to": "ann"}], [{"to": "ann"}]),
        (Iterable[str], ["ann"], ["ann"]),
        (Tree, {"children": [], "label": 1}, {"children": [], "label": 1}),
        (Tagged, {"count": 1, "tag": 2}, Tagged(1, 2)),
        (MaybeTagged, {"count": 1, "notes": [None, "a"]}, MaybeTagged(1, [None, "a"])),
        (tuple[Order, dict[str, object]], [{"count": 1}, {}], (Order(1), {})),
        (tuple[Order, dict[str, object]], [{"count": 1}, {"to": "ann"}], (Order(1), {"to": "ann"})),
        (Counter[str], {"ann": 1}, {"ann": 1}),
        (HasKeys, {"ann": 1}, {"ann": 1}),
        (MaybeTagged, {"count": 1, "notes": []}, MaybeTagged(1, [])),
        (tuple[Order, Address], [{"count": 1}, str(Address(1, 1))], (Order(1), Address(1, 1))),
    ],
)
def test_a_partial_runs_although_msgspec_cannot_decode_a_part_of_its_annotation(kind, argument, expected) -> None:
    """As an entry, and as an action, which would never run. The other parts still count."""
    got = []

    def act(got, job: kind) -> None:
        got.append(job)

    def serve(got, request: Request[kind]) -> None:
        got.append(request.body)

    async def main(node):
        service = Service(node, "s")
        service.entry(partial(serve, got), name="e")
        scheduler = tools.Scheduler(tools.Clock(service), "mail", partial(act, got))
        async with service:
            await service.send("e", argument)
            await scheduler.set("ann", 0, argument)
            await asyncio.sleep(0.1)

    simulate(main, nodes=1)
    assert got == [expected, expected]


def test_an_update_that_is_no_function_gets_its_change_undecoded() -> None:
    """Logs and older members have such changes, and each replica has to apply them alike."""

    def echo(database, change: Sale) -> Sale:
        return change

    class Data:
        def __init__(self) -> None:
            self.update = partial(echo, {})

    async def main(node):
        item = tools.Replicated(service := Service(node, "s"), "sales", Data)
        async with service:
            return await item.update({"count": 1, "note": "kept"})

    assert simulate(main, nodes=1).results[1] == {"count": 1, "note": "kept"}


def test_an_entry_that_updates_is_called_in_total_order_unless_another_is_asked_for() -> None:
    """It still accepts the CBCAST by which a client of the last release calls it."""

    def kind(request: Request) -> str:
        return request._ask.kind

    async def main(node) -> list[str]:
        service = tools.Service(node, "s")
        service.entry(kind, name="book", updates=True)
        service.entry(kind, name="add", updates=True, requires="cbcast")
        service.entry(kind, name="look")
        async with service, node.spawn() as other:
            for caller in (service, tools.Client(other, "s"), tools.Destinations(other, ["s"])):
                assert [await caller.call(name) for name in ("book", "add", "look")] == ["abcast", "cbcast", "cbcast"]
            return [await tools.Client(other, "s").call("book", by=by) for by in ("cbcast", "gbcast")]

    assert simulate(main, nodes=1).results[1] == ["cbcast", "gbcast"]


def test_a_running_client_learns_in_a_deployment_that_an_entry_is_called_in_total_order() -> None:
    """A member of the last release names no default, like one whose entry lacks ``updates``."""
    kinds = []

    def member_of(node, updates: bool) -> tools.Service:
        service = tools.Service(node, "s")
        service.entry(lambda request: request._ask.kind, name="book", updates=updates)
        return service

    async def main(node) -> None:
        client = tools.Client(node, "s")
        async with node.spawn() as first, node.spawn() as second, contextlib.AsyncExitStack() as upgraded:
            async with member_of(first, updates=False):
                kinds.append(await client.call("book"))
                await upgraded.enter_async_context(member_of(second, updates=True))
            await asyncio.sleep(1)
            kinds.append(await client.call("book"))

    simulate(main, nodes=1)
    assert kinds == ["cbcast", "abcast"]
