"""A migration in a service with access checks."""

import asyncio

from vsync import tools
from vsync.testing import simulate


def test_a_replaced_member_may_stay_after_its_successor_has_left():
    """No member has a rank then, so the tools' own requests get only null replies."""

    def vault(node):
        service = tools.Service(node, "vault", credentials="sesame")
        tools.check_senders(service, lambda request: request.entry == "migrate")
        return service, tools.Migration(service)

    async def main(node):
        old, _ = vault(node)
        async with old:
            async with node.spawn() as other, vault(other)[1].replacing(old.me):
                await old.serve()
            await asyncio.sleep(1)
            return old.members

    assert simulate(main, nodes=1).results == {1: ()}
