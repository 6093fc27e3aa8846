"""Filters and access checks refuse what they are told to. The other tools' models show that they block no upkeep."""

from __future__ import annotations

import asyncio
import contextlib
import itertools

import vsync
from models.toolkit.history import NEVER, SESSION_SECONDS, Closure
from models.toolkit.program import SECRET
from models.toolkit.reference import BOTH, PLAIN, READ, WRITE, Tool, is_refusal, member_or_client, raising, rule
from vsync import tools

#: Rules that ask for something new, besides all of the kind WRITE.
CHECKED = {"store.transact", "locks.hold", "locks.keep", "cohorts.act", "rpc.ask", "access.knock"}
UNFILTERED_AT_MEMBERS = {"locks", "store", "configuration"}
#: What a filter may return. A method that nobody has called is no answer, and an unknown name makes the filter raise.
VERDICTS = {"none": None, "one": 1, "zero": 0, "method": "".isdigit}


def _is_checked_at_members(call):
    """No filter sees a member's own reads and locks, or its change of a configuration outside a session."""
    if call.tool == "configuration" and call.name == "set":
        return bool(call.life.session)
    if call.tool == "locks":
        return call.name == "hold_as_a_client"
    return call.kind not in (READ, PLAIN)


class Access(Tool):
    """The gate is a `Configuration`, so all members decide alike. It says to whom the service is closed."""

    name = "access"
    weight = 0  # it comes with the argument `filters` of `Toolkit.start`
    is_repeated = False

    def attach(self, life, service):
        def is_exempt(request):
            return "gate" in request.entry or request.entry == "migrate"

        def judge(request):
            if request.entry != "plead":
                return None
            return request.reply("filter") if request.body == "answer" else VERDICTS[request.body]

        def serve(request):
            self.calls("plead")[0].seen.append(request.body)
            return "entry"

        def admits(process, credentials):
            answer = credentials == SECRET or no
            return asyncio.sleep(0, answer) if self.design.variant % 2 else answer

        gate = tools.Configuration(service, "gate", str, "nobody")
        if self.is_member(life):
            service.entry(lambda request: True, name="knock")
            service.filter(lambda request: gate.value != "all" or is_exempt(request))
            no = [None, False, 0][self.design.variant % 3]  # any answer that is not true
            tools.check_senders(service, lambda request: gate.value != "clients" or is_exempt(request) or no)
            tools.check_joins(service, admits)
            service.entry(serve, name="plead")
            service.filter(judge)
        return gate

    @rule(weight=3, to=["all", "clients"], seconds=[0.7, 0.7, SESSION_SECONDS + 3])
    async def close(self, call, gate, to, seconds):
        if not self._is_closed():
            self.history.closures.append(Closure(began=self.history.now(), service=self.service, to=to))
            await gate.set(to)
            with self.working(call.life, call, to):
                for life in self.history.running()[-2:]:
                    life.begin(self, "knock")
                await asyncio.sleep(seconds)
            await self.open(call, gate)

    @rule(weight=0)
    async def open(self, call, gate):
        """The model does this at rest, too, since the program that has closed the gate may be dead."""
        if self._is_closed():
            await gate.set("nobody")
            self.history.closures[-1].ended = self.history.now()

    @rule()
    async def knock(self, call, gate):
        await call.life.clients[self.service].call("knock")

    @rule(weight=0)
    async def probe(self, call, gate):
        if call.id % 3:
            member_or_client(call).begin(self, "plead")
        else:
            call.life.begin(self, "intrude", by_hand=bool(call.id % 2), credentials=["", "wrong"][call.id // 2 % 2])

    @rule(weight=0)
    async def plead(self, call, gate):
        """The last of three filters decides. What it refuses or answers does not reach the entry."""
        client = call.life.clients[self.service]
        for verdict in "zero", "method", "unknown":
            with raising(tools.EntryFailed):
                await client.call("plead", verdict)
        assert [await client.call("plead", each) for each in ("answer", "none", "one")] == ["filter", "entry", "entry"]
        assert set(call.seen) == {"none", "one"}, f"the entry gets {call.seen}"

    @rule(by_hand=BOTH)
    async def intrude(self, call, gate, by_hand, credentials="wrong"):
        """Nobody checks the first member, so the intruder does not create the service."""
        async with call.life.node.spawn() as node:
            with contextlib.suppress(vsync.WrongCredentials):
                if by_hand or self.design.logs:
                    joining = node.join(self.service, create=False, credentials=credentials)
                else:
                    joining = tools.Service(node, self.service, credentials=credentials)
                    tools.check_joins(joining, lambda process, credentials: True)
                async with joining:
                    raise AssertionError("a process joins with wrong credentials")

    def _is_closed(self):
        return any(closure.ended == NEVER for closure in self.history.closures)

    def allows(self, call, error):
        finds_nobody = call.name == "intrude" and isinstance(error, vsync.NoGroup) and not self.witnesses(call)
        return finds_nobody or super().allows(call, error)

    def check(self):
        for call in self.history.calls:
            if is_refusal(call.error) and call.life in self.witnesses(call):
                assert _is_checked_at_members(call), f"a filter refuses {call}"
        for closed, call in itertools.product(self.work(), self.history.calls):
            is_here = call.life.system.tools[call.tool].service == self.service
            is_checked = call.kind == WRITE or f"{call.tool}.{call.name}" in CHECKED
            is_trusted = self.is_member(call.life) and (
                closed.subject == "clients" or call.tool in UNFILTERED_AT_MEMBERS
            )
            if is_here and is_checked and closed.began < call.began and call.ended < closed.ended:
                assert is_trusted or not call.has_returned, f"{call} passes a gate that is closed to {closed.subject}"
