"""The warning for programs that get something else than an earlier release gave them."""

from vsync.node.host.log import Log
from vsync.testing import simulate


def test_each_node_is_warned_once_of_each_change(caplog):
    async def main(node):
        for change in ("keys stay", "jobs wait", "keys stay"):
            Log(node.address).warn_of_change(change, "pass an argument", node_number=node.number)

    simulate(main, nodes=2)
    told = [record.fields for record in caplog.records if record.event == "behavior has changed"]
    assert sorted((fields["node_number"], fields["change"]) for fields in told) == [
        (1, "jobs wait"),
        (1, "keys stay"),
        (2, "jobs wait"),
        (2, "keys stay"),
    ]
