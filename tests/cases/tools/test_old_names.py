"""The internals that earlier releases offered, most as members of the public classes, still work under their names."""

from importlib import import_module
from types import SimpleNamespace

import vsync
from vsync import compat, tools
from vsync.testing import simulate
from vsync.tools.members.member import Member
from vsync.tools.rpc import group_watches


class Total:
    value = 0

    def update(self, amount: int) -> int:
        self.value += amount
        return self.value


def test_old_members_do_what_they_did() -> None:
    """Each is called, not only looked up."""
    views, heard = [], []

    async def main(node: vsync.Node) -> None:
        service = tools.Service(node, "s")
        total, store = tools.Replicated(service, "total", Total), tools.Store(service, "store", int)
        service.entry(lambda request: request.pass_over() or 1, name="nothing")
        service.entry(lambda request: request.finish(7), name="seven")
        service.on_view(views.append)
        send = service.among_members("hello", lambda request: heard.append(request.body))
        async with service.member():
            service.must_be_open()
            service.rank_anew()
            send("hi")
            assert (await service.ask("nothing")).passed == [service.me]
            assert await service.call("seven") == 7
            assert (await service.way_to("update total"))[2] == "abcast"
            await total.update(2)
            chunks, saved = total.chunks(), total.save()
            for rewind in (lambda: total.restore(chunks), lambda: total.load(saved)):
                assert await total.update(3) == 5
                rewind()
                assert total.data.value == 2
            async with store.transaction() as transaction:
                transaction.must_run()
                await store.lock(transaction, "k", writes=True)
                await transaction.put("k", 1)
            assert not transaction.runs
            assert store.decode((await store.table.current()).values["k"]) == 1

    assert simulate(main, nodes=1).results == {1: None}
    assert (len(views), heard) == (2, ["hi"])


def test_a_member_keeps_the_attributes_that_its_parts_have_now() -> None:
    """Each can be read, and an assignment reaches the part."""
    member = Member(SimpleNamespace(name="s", node=SimpleNamespace(address="a"), states={}, _has_own_save=False))
    for old in compat.NAMES[Member.__module__]:
        getattr(member, old.removeprefix("Member."))
    member.has_log = True
    assert member.is_logged


def test_classes_that_left_the_caller_keep_their_names() -> None:
    """The old name in the old module gives the same class."""
    caller = import_module("vsync.tools.rpc.caller")
    assert (caller.Watch, caller.Reach) == (group_watches.GroupWatch, group_watches.WatchedDestinations)
