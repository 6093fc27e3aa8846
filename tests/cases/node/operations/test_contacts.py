"""The outcome of an operation does not depend on which node is asked, or on how its address is written."""

import asyncio
import shutil

import pytest

import vsync
from cases.node.supervision.test_node_changes import admin, new_host
from cases.node.test_creation import serve
from support.node_clusters import VIRTUAL, Live, cluster_test, until
from vsync.node.operations.initialization import initialize
from vsync.node.values.watermark_names import HAS_HELD_NOTHING, removals_in


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_number_means_the_node_that_has_it_now(live: Live):
    """The node that is asked is partitioned, and has missed that the number has passed to another address."""
    await live.members()
    await admin(live).add("127.0.0.1:8001")
    live.cut(3)
    await admin(live).replace(4, "127.0.0.1:8002")
    await admin(live).add("127.0.0.1:8001")
    assert [node.number for node in await admin(live, 3).remove(4)] == [1, 2, 3, 5]


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_contact_without_a_list_is_skipped(live: Live):
    await live.members()
    live.cut(empty := new_host(live))
    await live.start(empty, cluster=[], join=live.addresses[0])
    operator = vsync.Admin(live.addresses[::-1], keys=(), network=live.plug("the operator"))
    assert len(await operator.remove(3)) == 2


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_a_change_may_still_happen_if_the_majority_is_lost_after_it_began(live: Live):
    await live.members()
    live.cut(1)
    live.cut(2)
    with pytest.raises(vsync.ChangeUnconfirmed, match=r"may still happen.*add 127.0.0.1:8001 to finish"):
        await admin(live, timeout_seconds=2).replace(3, "127.0.0.1:8001")
    assert "keep the data directory" in live.caplog.text


@cluster_test(5, worlds=VIRTUAL, remember=True)
async def test_a_node_with_a_new_disk_does_not_decide_who_holds_a_log(live: Live):
    """It knows of no service. If the removed node passed for no holder, the warning to keep its disk could be lost."""
    serving = asyncio.gather(*map(serve, await live.start()), return_exceptions=True)
    await until(lambda: all(live.supervisor(number).watermarks.logs for number in live.nodes))
    live.crash(5)
    await asyncio.sleep(3)
    live.cut(5)
    await live.start(5, directory=live.folder / "new")
    await admin(live, 5).remove(4)
    live.cuts.clear()
    await live.nodes[5].ready()
    assert HAS_HELD_NOTHING not in removals_in(live.nodes[1].status()["watermarks"])
    serving.cancel()
    await asyncio.gather(serving, return_exceptions=True)


@cluster_test(worlds=VIRTUAL, remember=True, insecure=True)
async def test_the_name_of_one_node_may_have_an_address_at_which_it_does_not_listen(live: Live):
    """Neither the first start waits for an answer there, nor a restart after two disks are lost."""
    live.addresses = [f"node{number}.example:7001" for number in (1, 2, 3)]
    for number, name in enumerate(live.addresses, 1):
        live.wires.names[name] = [f"[2001:db8::{number}]:7001", name]
    live.settings |= {"cluster": [], "join": live.addresses}
    await live.start()
    await initialize(live.addresses[0], live.plug("the operator"), 30)
    await asyncio.sleep(1)
    live.crash(1, 2, 3)
    for number in (2, 3):
        shutil.rmtree(live.folder / str(number))
    await asyncio.wait_for((await live.start())[0].ready(), 30)


@cluster_test(worlds=VIRTUAL, remember=True)
async def test_the_wait_for_a_majority_counts_towards_the_timeout_of_a_change(live: Live):
    """A majority returns late, and the operator is cut off as soon as it has heard of that."""

    class CutOff(vsync.Admin):
        async def _ask(self, address, request):
            answer = await super()._ask(address, request)
            if answer.running:
                live.cuts.update(("the operator", each) for each in live.addresses)
            return answer

    await live.members()
    live.crash(2, 3)
    await until(lambda: not live.nodes[1].has_majority)
    operator = CutOff(live.addresses[0], keys=(), timeout_seconds=20, network=live.plug("the operator"))
    adding = asyncio.create_task(asyncio.wait_for(operator.add("127.0.0.1:8001"), 21))
    await asyncio.sleep(3)
    await live.start(2, 3)
    with pytest.raises(vsync.ChangeUnconfirmed, match="may still happen"):
        await adding
