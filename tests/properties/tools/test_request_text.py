"""A request is shown as the call that made it. The requests come from the real tools, so a changed encoding shows."""

import ast
import asyncio

from hypothesis import given
from hypothesis import strategies as st
from msgspec import Raw

from vsync import tools
from vsync.node.client.process import Process
from vsync.node.values.bodies import encoded
from vsync.node.values.events import group_title
from vsync.testing import simulate
from vsync.tools.request_text import body_text, describe_request, value_text
from vsync.tools.rpc.envelopes import Answer, Answers, Ask


def add_tools(owner):
    return (
        tools.Map(owner, "stock", int),
        tools.Counter(owner, "visits"),
        tools.Queue(owner, "mail", str),
        tools.Semaphores(owner),
        tools.Store(owner, "accounts", int),
        tools.Board(owner, "notes", str),
        tools.Configuration(owner, "limit", int, 1),
    )


async def main(node):
    if node.number == 1:
        service = tools.Service(node, "shop")
        add_tools(service)
        service.entry(lambda request: request.body["amount"] + 1, name="deposit")
        async with service:
            await asyncio.sleep(4)
        return
    await asyncio.sleep(1)
    stock, visits, mail, locks, accounts, notes, limit = add_tools(client := tools.Client(node, "shop"))
    await stock.put("sold", 3)
    await stock.put("lease", 1, ttl=60)
    await stock.get("sold")
    await stock.compare_and_set("sold", 3, 4)
    await stock.compare_and_set("sold", await stock.record("sold"), 5)
    await stock.transact({"new": None}, {"new": 1, "sold": None})
    await stock.scan("ne")
    await stock.delete("gone")
    await stock.delete_prefix("l")
    await visits.add(2)
    await visits.compare_and_set(7, 8)
    await visits.get()
    await mail.put("hello", priority=2)
    async with mail.take():
        pass
    async with locks.hold("till"):
        pass
    async with accounts.transaction() as transaction:
        await transaction.put("ann", 10)
    await notes.post("menu", "soup")
    await notes.read("me")
    await limit.set(9)
    await client.call("deposit", {"amount": 5})


def test_the_calls_of_a_client_are_recovered_from_its_requests(monkeypatch):
    """With their results, and without the requests that the tools make by themselves."""
    sent, post = [], Process.post

    def watched(process, route, body, *more, **keywords):
        sent.append((process.address, body))
        return post(process, route, body, *more, **keywords)

    monkeypatch.setattr(Process, "post", watched)
    simulate(main, nodes=2, seconds=5)
    replies = {}
    for _, body in sent:
        if isinstance(body, Answer):
            replies[body.caller, body.number] = bytes(body.body)
        elif isinstance(body, Answers):
            replies |= {(body.caller, n): bytes(each) for n, each in enumerate(body.bodies, body.number)}
    calls = [(describe_request(ask), replies.get((who, ask.number))) for who, ask in sent if isinstance(ask, Ask)]
    shown = [(call.text(), reply and call.result_text(reply)) for call, reply in calls if not call.is_internal]
    token = dict(shown)['acquire("till")']
    assert shown == [
        ('stock.put("sold", 3)', "1"),
        ('stock.put("lease", 1, ttl=60.0)', "2"),
        ('stock.get("sold")', "3"),
        ('stock.compare_and_set("sold", 3, 4)', "True"),
        ('stock.get("sold")', "4"),
        ('stock.compare_and_set("sold", Record(value=4, revision=3), 5)', "True"),
        ('stock.transact({"new": None}, {"new": 1, "sold": None})', "True"),
        ('stock.scan("ne")', '{"new": 1}'),
        ('stock.delete("gone")', "False"),
        ('stock.delete_prefix("l")', "1"),
        ("visits.add(2)", "2"),
        ("visits.compare_and_set(7, 8)", "False"),
        ("visits.get()", "2"),
        ('mail.put("hello", priority=2)', "1"),
        ("mail.take()", '"hello"'),
        ("mail.job_done()", "None"),
        ('acquire("till")', token),
        ('release("till")', None),
        ('accounts.lock("ann", for_update=True)', "0"),
        ('commit({"accounts": {"ann": 10}})', "None"),
        ('notes.update({"menu": encoded("soup")})', None),
        ('notes.read("me")', '{"menu": "soup"}'),
        ("limit.set(9)", "None"),
        ('deposit({"amount": 5})', "6"),
    ]
    assert any(call.is_internal for call, _ in calls)
    assert not any("sold" in call.text(with_bodies=False) for call, _ in calls)


@given(st.text())
def test_a_string_is_shown_as_python_would_read_it(text):
    """On one line, and without control characters."""
    shown = value_text(text, None)
    assert ast.literal_eval(shown) == text
    assert shown.isprintable()


@given(
    st.sampled_from(["update map m", "read map m", "update queue q", "update counter c", "update t", "vsync.P", "x"]),
    st.recursive(st.none() | st.integers(0, 9) | st.binary(max_size=3) | st.text("k"), st.lists, max_leaves=8),
)
def test_a_request_with_an_unexpected_body_is_shown_as_it_is(entry, body):
    assert body_text(encoded(Ask(1, entry, "abcast", True, Raw(encoded(body))))).endswith(")")


def test_other_bodies_are_values_and_long_ones_are_cut():
    assert body_text(encoded({"id": "invoice-2"})) == '{"id": "invoice-2"}'
    assert body_text(encoded("invoice-2"), with_bodies=False) == "a message"
    assert body_text(b"\xc1") == r"b'\xc1'"
    assert len(body_text(encoded("x" * 5000))) == 203


def test_groups_of_elections_and_news_belong_to_the_user():
    names = ["shop", "vsync.election boss", "vsync.news weather", "vsync.lobby shop", "vsync.presence 1"]
    assert [*map(group_title, names)] == ["shop", "election boss", "news weather", None, None]
