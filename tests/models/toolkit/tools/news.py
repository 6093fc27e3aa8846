"""`News`: a subscriber gets each posting from its subscription on, once, and all get them in one order."""

from __future__ import annotations

import asyncio
import itertools

from models.toolkit.history import NEVER
from models.toolkit.reference import STANDING, check_one_order, rule
from vsync import tools

from .exercises import small_tools
from .exercises.running import Exercised


class News(Exercised):
    name = "news"
    is_repeated = has_service = False
    exercises = ((None, small_tools.subscribe_twice),)

    def attach(self, life, client):
        self.spares[life] = tools.News(life.node, "subject 2", int)
        return tools.News(life.node, "subject", int)

    def get_busy(self, lives):
        if sum(each.ended == NEVER for each in self.work()) < 2:  # it takes two to disagree on the order
            lives[0].begin(self, "subscribe")

    @rule(weight=2, ordered=[True, True, False])
    async def post(self, call, news, ordered):
        await (news.post(call.id) if ordered else news.post(call.id, ordered=False))

    @rule(STANDING, seconds=[None, 0.1, 1])
    async def subscribe(self, call, news, seconds):
        async with news.subscribe() as postings, asyncio.timeout(seconds):
            with self.working(call.life, call):
                for life in self.history.running()[:3]:  # at once, as if they had been told by another channel
                    life.begin(self, "post")
                async for posting in postings:
                    call.seen.append(posting.body)

    @rule(weight=0)
    async def probe(self, call, news):
        """The subscriptions that have lasted still work, and get nothing of another subject."""
        self.begin_exercise(call)
        for life in self.history.members(self.service):
            life.begin(self, "post")

    def check(self):
        calls = {call.id: call for call in self.calls("post")}
        for each in self.calls("subscribe"):
            assert {*each.seen} <= calls.keys(), f"{each} gets what nobody has posted on its subject: {each.seen}"
        check_one_order({each: [id for id in each.seen if calls[id]["ordered"]] for each in self.calls("subscribe")})
        for subscription, post in itertools.product(self.work(), self.calls("post")):
            span, count = self.until_settled(post), subscription.call.seen.count(post.id)
            is_due = subscription.began < span.began and span.ended < subscription.ended
            is_due = is_due and self.is_sure(post) and not subscription.life.is_hit(span)
            is_possible = subscription.call.began < span.ended
            assert is_due <= count <= is_possible, f"{subscription.call} gets {post} {count} times"
