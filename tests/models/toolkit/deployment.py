"""The nodes of the API's model, with services and clients on them."""

from __future__ import annotations

import asyncio
import contextlib

from models.api import deployment
from models.api.deployment import NODES
from vsync import tools

from .history import NEVER, Fault
from .program import Program
from .reference import STANDING
from .tools.membership import Membership

PATIENCE_SECONDS = 55  # less than the timeout of an entry, which would hide a hang


class Deployment(deployment.Deployment):
    """Programs 0 to 2 are the members of the service "a", and 3 and 4 are clients. Any others are members, too."""

    def __init__(self, history, design, kinds, jitter):
        super().__init__(history, design, 0, jitter, daemons=design.daemons, directories=design.logs)
        self.tools = {f"members of {name}": Membership(history, design, name) for name in design.services}
        for index, kind in enumerate(kinds):
            self.tools[kind.name] = kind(history, design, design.services[-1 if index % 3 == 1 else 0])
        self.programs += [Program(self, node, "a") for node in NODES] + [Program(self, 1), Program(self, 3)]
        self.programs += [Program(self, node, name) for name in design.services[1:] for node in NODES]
        self.at_join = []  # the calls that begin when a member next sees another join
        self._loop = self.do(lambda cluster: asyncio.get_running_loop())
        history.clock = self._loop.time

    def do(self, action):
        return self._stepped.step(action)

    def tell(self, life, method):
        """Call a method of `Life` in its own process."""

        async def call():
            method(life)

        self.run_at(life.program.node, call())

    def add_member(self, node, service):
        self.programs.append(Program(self, node, service))
        self._spawned[node].set()

    def begin_calls(self, calls):
        for number, name, arguments in calls:
            tool, rule = name.split(".")
            life = self.programs[number % len(self.programs)].life
            if life:  # else it has only just been added
                life.begin(self.tools[tool], rule, **arguments)

    def tasks_of_tools(self):
        functions = [task.get_coro().cr_code for task in asyncio.all_tasks(self._loop)]
        return {each.co_qualname for each in functions if each.co_filename.startswith(*tools.__path__)}

    def note_join(self):
        calls, self.at_join = self.at_join, []
        self.begin_calls(calls)

    def wait_until(self, is_so, poll_seconds=0.05):
        """Return whether the condition has come true in time."""
        limit = self.history.now() + PATIENCE_SECONDS

        def is_over():
            return is_so() or self.history.now() >= limit

        async def poll(cluster):
            while not is_over():
                await asyncio.sleep(poll_seconds)

        while True:
            with contextlib.suppress(ExceptionGroup):  # `wait` raises the error that is inside
                self.do(poll)
            self.wait(0)
            if is_over():  # other tasks have run since the poll
                return is_so()

    # -- Faults ---------------------------------------------------------------------------------

    @contextlib.contextmanager
    def fault(self, name, **details):
        """Record what the block does as a fault. Then repair everything, and wait until all members are back."""
        fault = Fault(began=self.history.now(), name=name, **details)
        self.history.faults.append(fault)
        yield
        self.do(lambda cluster: cluster.heal())
        self.start_all()
        if fault.isolated:
            self.wait(deployment.QUIET_SECONDS)  # a suspicion may be on its way
            assert self.wait_until(self._is_one_view), "the nodes do not come back"
        self.recover()
        fault.ended = self.history.now()

    def _is_one_view(self):
        """`Cluster.ready` would also wait for a joiner that is slow on purpose."""
        statuses = [site.status() for site in self._cluster.sites.values()]
        sites = {each["site"] for each in statuses}
        return all(each["has_majority"] and each["sites"].keys() == sites for each in statuses)

    def start_all(self):
        for program in self.programs:
            program.may_start.set()

    def kill(self, nodes, **how):
        for life in self.history.lives:
            if life.program.node in nodes and life.left == NEVER:
                life.killed = life.left = self.history.now()
        self.do(lambda cluster: cluster.crash(*nodes, **how))

    def restart_slowly(self, node, seconds):
        """Restart a node whose programs take so long to start, and wait until it reports ready."""
        self.kill([node])
        for program in self.programs:
            if program.node == node:
                program.may_start.clear()
                self._loop.call_later(seconds, program.may_start.set)
        self.do(lambda cluster: cluster.start(node))
        assert self.wait_until(lambda: self._cluster.sites[node].status()["ready"]), f"node {node} does not get ready"

    def recover(self):
        assert self.wait_until(lambda: not self._absent()), f"{self._absent()} do not come back, or do not agree"

    def _absent(self):
        def is_back(program):
            life = program.life
            if not (program.is_running and life.stopped == NEVER):
                return False
            if not life.service:
                return not life.session or life.node.has_majority
            members = [each.service for each in self.history.members(life.serves)]
            return all(each.is_open for each in members) and {*life.service.members} == {each.me for each in members}

        return [program.life for program in self.programs if not is_back(program)]

    def settle(self):
        """Wait until each call has ended, and all that it has sent has arrived."""

        def open_calls():
            calls = [call for call in self.history.calls if call.kind != STANDING]
            return [call for call in calls if call.ended == NEVER]

        self.wait(0.01)
        assert self.wait_until(lambda: not open_calls()), f"these calls hang: {open_calls()}"
        self.wait(0.35)
        self.recover()
