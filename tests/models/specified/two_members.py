"""The base of the machines in which three workers use a logged service with two members.

A fault costs as much as a hundred ordinary steps, so none is left to chance: each run has all `cases`, in an order of
its own. The workers are a majority by themselves, so they keep their leases when both members fail.
"""

import asyncio

from hypothesis import note

from models.specified.on_nodes import OnNodes
from vsync import tools

MEMBERS, WORKERS = (1, 2), (3, 4, 5)


class TwoMembers(OnNodes):
    nodes = len(MEMBERS + WORKERS)
    cases = ()

    def __init__(self):
        super().__init__()
        self.members = {}  # the tool of each member that has the state
        self.serving = set()  # those of them that are in the block of their service
        self.cases_left = []
        self.awaited = None  # the condition of `wait_until`, and an event to set

    def add_tools(self, service):
        """Add the tools of a member, and return the one for `members`."""

    def tell_steps(self):
        """Like `observe`."""

    async def main(self, node):
        if node.number in WORKERS:
            await asyncio.Event().wait()
        service = tools.Service(node, "s")
        tool = self.add_tools(service)
        tools.Recovery(service, nodes=node.cluster[: len(MEMBERS)])

        async def created():
            self.members[node.number] = tool
            self.observe_until_failure()

        service._member.hooks.on_create.append(created)
        try:
            async with service:
                self.members[node.number] = tool
                self.serving.add(node.number)
                try:
                    await service.serve()
                finally:
                    self.serving.discard(node.number)
        finally:
            self.members.pop(node.number, None)

    def observe(self):
        self.tell_steps()
        if self.awaited and self.awaited[0]():
            self.awaited[1].set()

    def wait_until(self, condition, seconds=20):
        """Return in the very instant in which the condition holds, so that a fault can hit the messages in flight."""
        holds = asyncio.Event()
        self.awaited = condition, holds
        self.simulation.loop.after_turn = self.observe_until_failure  # also during `set_up`
        try:
            self.do(lambda cluster: holds.wait(), seconds)
        except TimeoutError:
            raise AssertionError(f"the nodes have not done that within {seconds} s") from None
        self.awaited = None

    def next_case(self):
        if not self.cases_left:
            self.cases_left = self.cluster.chance.sample(self.cases, len(self.cases))
        case = self.cases_left.pop()
        note(f"The case is {case}.")
        return case

    def crash(self, *numbers):
        for number in numbers:
            self.members.pop(number, None)
            self.serving.discard(number)
        self.do(lambda cluster: cluster.crash(*numbers))

    def start_members(self):
        self.do(lambda cluster: cluster.start(*MEMBERS))
        self.wait_until(lambda: self.serving == set(MEMBERS))
