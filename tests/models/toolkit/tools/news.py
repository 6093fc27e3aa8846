"""`News`: a subscriber gets each posting from its subscription on, once, and all get them in one order."""

from __future__ import annotations

import asyncio
import itertools

from models.toolkit.reference import STANDING, Tool, check_one_order, rule
from vsync import tools


class News(Tool):
    name = "news"
    is_repeated = False

    def attach(self, life, client):
        return tools.News(life.node, "subject", int)

    @rule(weight=2, ordered=[True, True, False])
    async def post(self, call, news, ordered):
        await news.post(call.id, ordered=ordered)

    @rule(STANDING, seconds=[None, 0.1, 1])
    async def subscribe(self, call, news, seconds):
        async with news.subscribe() as postings, asyncio.timeout(seconds):
            with self.working(call.life, call):
                for life in self.history.running()[:3]:  # at once, as if they had been told by another channel
                    life.begin(self, "post")
                async for posting in postings:
                    call.seen.append(posting.body)

    def was_closed(self, life, span):
        return False  # news needs no service

    def check(self):
        calls = self.history.calls
        check_one_order({each: [id for id in each.seen if calls[id]["ordered"]] for each in self.calls("subscribe")})
        for subscription, post in itertools.product(self.work(), self.calls("post")):
            span, count = self.until_settled(post), subscription.call.seen.count(post.id)
            is_due = subscription.began < span.began and span.ended < subscription.ended
            is_due = is_due and self.is_sure(post) and not subscription.life.is_hit(span)
            is_possible = subscription.call.began < span.ended
            assert is_due <= count <= is_possible, f"{subscription.call} gets {post} {count} times"
