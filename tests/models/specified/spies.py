"""Lets a machine on nodes see single calls of the code, where one turn of the loop takes several steps."""

import inspect
from collections import deque

from hypothesis import strategies as st

from models.specified.on_nodes import OnNodes


def spy(owner, name, *, before=None, after=None):
    """Call `before` with the arguments of each call of this object's method, and `after` with its result and those."""
    method = getattr(owner, name)

    async def awaited(call, arguments):
        result = await call
        after(result, *arguments)
        return result

    def spied(*arguments, **keywords):
        if before:
            before(*arguments)
        result = method(*arguments, **keywords)
        if after and inspect.iscoroutine(result):
            return awaited(result, arguments)
        if after:
            after(result, *arguments)
        return result

    setattr(owner, name, spied)


class Spying(OnNodes):
    """The steps that spies `tell` are taken after the turn, so that no node can catch the error of a wrong one."""

    def __init__(self):
        super().__init__()
        self.told = deque()

    def one_of(self, options, data):
        """Choose evenly. Hypothesis alone prefers the first options, and these machines can afford only a few runs."""
        drawn = data.draw(st.integers(0, len(options) - 1))
        return options[(drawn + self.cluster.chance.randrange(len(options))) % len(options)]

    def tell(self, action, **arguments):
        self.told.append((action, arguments))

    def observe(self):
        while self.told:
            action, arguments = self.told.popleft()
            self.step(action, **arguments)
