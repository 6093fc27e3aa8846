"""Group RPC: each member serves a request once, all agree on the ranks, and the caller gets what it can get."""

from __future__ import annotations

import asyncio
import contextlib
from collections import defaultdict

import vsync
from models.toolkit.history import NEVER
from models.toolkit.reference import BOTH, Tool, begin_one_of, check_one_order, is_refusal, raising, rule
from vsync import tools

#: What the members do, by rank: Reply, be Slow, Defer, send a Null reply, or answer with an Error.
PLANS = ["RRR", "RSS", "SRS", "SSR", "DDD", "NRD", "NNS", "RER"]
SLOW_SECONDS = 1.5
QUORUM = 2
STREAM_LENGTH = 6


class Rpc(Tool):
    name = "rpc"
    weight = 2
    is_repeated = False

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.served = defaultdict(list)  # by call and number of the request: each member, with its `Request`
        self.ordered = defaultdict(list)  # by member: the requests that have not come by CBCAST
        self.signals = defaultdict(list)  # by member: their times

    def attach(self, life, service):
        def note(request):
            call = self.history.calls[request.body[0]]
            self.served[call, request.body[1]].append((life, request))
            if call.arguments.get("by", "cbcast") != "cbcast":
                self.ordered[life].append(tuple(request.body))
            return call

        def answer(request, call):
            match _part(call, request.rank):
                case "N":
                    request.skip()
                case "E":
                    request.refuse("on purpose")
                case "D":
                    defer(request)
                case _:
                    return call.id, request.rank

        def defer(request):
            def reply():
                with contextlib.suppress(vsync.VsyncError):  # this member may be gone
                    request.reply((request.body[0], request.rank))

            request.defer()
            asyncio.get_running_loop().call_later(SLOW_SECONDS, reply)

        async def slow(request):
            call = note(request)
            with self.working(life, call):
                await asyncio.sleep(SLOW_SECONDS * (_part(call, request.rank) == "S"))
                await life.prepare_to_answer()
            return answer(request, call)

        def race_the_hand_over(view):
            """The successor has its rank. Another node sends requests before it can have heard from it."""
            if life.predecessor and life.began == NEVER and service.me in service.members:
                for other in [each for each in self.history.running() if each.program.node != life.program.node][:1]:
                    other.begin(self, "stream")

        async def echo(request: tools.Request[list]):
            """The body has the result of each rank. The oldest answers last."""
            result = dict(enumerate(request.body)).get(request.rank)
            await asyncio.sleep(1 if result == "too slow" else 0.03 * (request.rank == 0))
            return result

        if self.is_member(life):
            service.entry(echo, requires="abcast", seconds=0.1)
            service.on_view(race_the_hand_over)
            service.entry(lambda request: answer(request, note(request)), name="plain")
            service.entry(slow)
            service.entry(slow, name="vote", quorum=QUORUM)
            service.on_signal("signal", lambda: self.signals[life].append(self.history.now()))
            life.migration.resumes("plain")(defer)
            life.migration.resumes("vote")(defer)
        return service

    def get_busy(self, lives):
        """Whichever member fails, one call has its reply already, and two wait for it."""
        for life, plan in zip(lives, ["RSS", "SRS", "SSR"], strict=True):
            life.begin(self, "ask", plan=plan, wants=2)
        lives[0].begin(self, "ask", plan="DDD")

    @rule(weight=6, plan=PLANS, wants=[tools.ALL, 1, 2, 2, tools.QUORUM], by=["cbcast", "abcast"], listed=BOTH)
    async def ask(self, call, client, plan, wants, by, listed):
        client = tools.Destinations(call.life.node, [self.service]) if listed else client
        entry = "vote" if wants == tools.QUORUM else "slow" if "S" in plan else "plain"
        return await client.ask(entry, (call.id, 0), wants=wants, by=by)

    @rule(weight=3, by=["cbcast", "abcast"])
    async def stream(self, call, client, by):
        """One of these is in flight when the ranks change."""
        for number in range(STREAM_LENGTH):
            await client.send("plain", (call.id, number), by=by)
            await asyncio.sleep(0.003)

    @rule()
    async def ask_the_youngest(self, call, client):
        """It may still be getting its state."""
        node = call.life.node
        for member in (await node.lookup(self.service))[-1:]:
            call.seen.append(member)
            replies = await tools.Destinations(node, [(self.service, member)]).ask("plain", (call.id, 0))
            assert {reply.sender for reply in replies} <= {member}

    @rule()
    async def signal(self, call, client):
        await client.signal("signal")

    @rule()
    async def filter_replies(self, call, client):
        async with call.life.node.spawn() as node, tools.filtering(node, lambda arrival: False):
            with contextlib.suppress(tools.EntryFailed):
                reply = await tools.Client(node, self.service).call("plain", (call.id, 0))
                raise AssertionError(f"the reply {reply} passes a filter that drops all")

    @rule(weight=0)
    async def probe(self, call, client):
        begin_one_of(self, call, "count_replies", "ask_a_list", "chain_filters")

    @rule(weight=0)
    async def count_replies(self, call, client):
        members = self.history.members(self.service)[0].service.members
        replies = await client.ask("echo", [0, None, ""])
        assert set(replies) == {(0, members[0]), ("", members[2])}, f"{call} gets {replies}"
        assert sorted(replies.skipped) == sorted([members[1], *members[3:]])
        assert await client.ask("echo", []) == []
        assert await client.call("echo", [0, "no int"], returns=int) == 0
        assert len(await client.ask("echo", [1, 1, 1], wants=tools.QUORUM)) == 3  # the entry declares none
        with raising(tools.Unanswered):
            await client.ask("echo", [1], wants=2)
        for body in [1, "too slow"], "no list":
            with raising(tools.EntryFailed):
                await client.ask("echo", body)
        with raising(vsync.Refused):
            await client.send("echo", [], by="cbcast")
        with raising(tools.Unanswered):
            await tools.Client(call.life.node, "nobody").send("echo")

    @rule(weight=0)
    async def ask_a_list(self, call, _):
        """A number of replies counts over all services, and a quorum for each."""
        node, single = call.life.node, (self.service, self.history.members(self.service)[0].service.members[1])
        other = tools.Service(node, "other")
        other.entry(lambda request: request.reply(None), name="echo", quorum=1)
        async with other:
            both = tools.Destinations(node, [self.service, "other", single])
            for wants in tools.ALL, tools.QUORUM:
                assert (await both.ask("echo", [7, 7], wants=wants)).bodies == [7, 7, None]
            assert (await both.ask("echo", [7, "too slow"], wants=2)).bodies == [7, None]
            with raising(tools.EntryFailed):
                await both.ask("echo", "no list")
            assert (await tools.Destinations(node, ["other", single]).ask("echo", [7] * 3)).bodies == [None, 7]

    @rule(weight=0)
    async def chain_filters(self, call, _):
        """The second filter sees what the first lets pass. One that raises drops the reply."""
        async with call.life.node.spawn() as node:
            client, verdicts = tools.Client(node, self.service), {"pass": None, "drop": 0}
            first = tools.filtering(node, lambda arrival: verdicts[arrival.body])
            async with first, tools.filtering(node, call.seen.append):
                for each in client, tools.Destinations(node, [self.service]):
                    (reply,) = await each.ask("echo", ["pass", "drop", "raise"], wants=1)
            assert await client.call("echo", ["drop"]) == "drop", "a filter outlasts its block"
            assert call.seen == [("reply", reply.sender, "pass", "echo")] * 2, f"a filter sees {call.seen}"

    def allows(self, call, error):
        if call.name == "ask" and isinstance(error, tools.CallFailed) and error.replies.members:
            return True  # `_check_replies` decides
        if call.name == "ask_the_youngest" and isinstance(error, tools.Unanswered):
            return self.history.faults_in(call) and all([each.service.me] != call.seen for each in self.witnesses(call))
        return super().allows(call, error)

    def check(self):
        check_one_order(self.ordered)
        for work in self.work():
            assert not work.error or work.life.is_hit(work) or work.life.began == NEVER, f"{work} is cut off"
        for (call, _), served in self.served.items():
            lives, rankings = [life for life, _ in served], {request.members for _, request in served}
            assert len(set(lives)) == len(lives), f"{call} is served twice: {lives}"
            assert len(rankings) == 1, f"the members serve {call} with different ranks: {rankings}"
            assert len({request.id for _, request in served}) == 1, f"{call} has several ids"
        ids = [served[0][1].id for served in self.served.values()]
        assert len(set(ids)) == len(ids), "two requests have one id"
        for call in filter(self.is_sure, self.calls("ask", "stream")):
            for life in self.witnesses(self.until_settled(call)):
                for number in range(STREAM_LENGTH if call.name == "stream" else 1):
                    assert life in dict(self.served[call, number]), f"{life} misses {call}"
        for call in self.calls("signal"):
            for life in self.witnesses(call) if call.has_returned else ():
                assert any(call.began < time < call.ended for time in self.signals[life]), f"{life} misses {call}"
        for call in self.calls("ask"):
            is_refused = is_refusal(call.error) and self.was_closed(call.life, call)
            if (call.has_returned or isinstance(call.error, tools.CallFailed)) and not is_refused:
                self._check_replies(call, call.error.replies if call.error else call.result)

    def _check_replies(self, call, replies):
        ranks = [rank for _, rank in replies.bodies]
        wants = QUORUM if call["wants"] == tools.QUORUM else call["wants"]
        assert all(id == call.id and _part(call, rank) in "RSD" for id, rank in replies.bodies), f"{call}: {replies}"
        assert len(set(ranks)) == len(ranks), f"{call} has two replies for one rank: {replies}"
        assert set(replies.errors.values()) <= {"on purpose"}, f"{call} has the errors {replies.errors}"
        senders = [reply.sender for reply in replies]
        assert senders == [each for each in replies.members if each in senders], f"{call} is not sorted: {replies}"
        for life in self.witnesses(call):
            assert life.service.me not in replies.failed, f"{call} takes {life} for failed"
        assert not replies.failed or self.history.faults_in(call), f"{call} takes {replies.failed} for failed"
        if call.has_returned and wants != tools.ALL:
            assert len(ranks) == wants, f"{call} returns {replies}"
            return
        accounted = [*senders, *replies.skipped, *replies.failed, *replies.errors]
        assert sorted(accounted) == sorted(replies.members), f"{call} accounts for {accounted} of {replies.members}"
        assert not call.error or replies.errors or len(ranks) < (1 if wants == tools.ALL else wants), f"{call} fails"
        for life, request in self.served[call, 0]:  # it has waited for all, so only those that are gone may be missing
            part = _part(call, request.rank)
            if request.rank < len(request.members) and self._owes_an_answer(life, call, part):
                assert part not in "RSD" or request.rank in ranks, f"{call} does not wait for the reply of {life}"
                assert part != "E" or call.error, f"{call} hides the error of {life}"

    def _owes_an_answer(self, life, call, part):
        """A deferred request ends with its member, unless a successor resumes it."""
        if life.is_hit(call) or life.began == NEVER:
            return False
        if part != "D" or call.ended < min(life.stopped, life.ended):
            return True
        return any(self._owes_an_answer(each, call, part) for each in self.history.lives if each.predecessor is life)


def _part(call, rank):
    if call.arguments.get("wants") == tools.QUORUM and rank >= QUORUM:
        return "N"  # only the oldest answer
    return call.arguments.get("plan", "RRR")[rank % 3]
