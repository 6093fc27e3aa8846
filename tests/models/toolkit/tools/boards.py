"""A `Board` has a value for each topic, and a list of postings. Its writes need not wait."""

from __future__ import annotations

from models.toolkit.history import NEVER
from models.toolkit.reference import PLAIN, SEND, STANDING, Linearizable, rule
from vsync import tools

from .exercises import small_tools
from .exercises.running import Exercised

TOPICS = ["x", "y"]


class Boards(Exercised, Linearizable):
    name = "board"
    initial = ((), ())  # the topics with their values, and the postings
    exercises = ((small_tools.fill_a_board, small_tools.edit_a_board),)

    def attach(self, life, client):
        self.spares[life] = tools.Board(client, "board 2", int)
        return tools.Board(client, "board", int)

    def get_busy(self, lives):
        lives[1].begin(self, "wait_for", topic="y")

    @rule(SEND, weight=3, topic=TOPICS, value=["id", "id", 0, None])
    async def post(self, call, board, topic, value):
        await board.post(topic, _value_of(call))

    @rule(SEND, weight=3)
    async def add(self, call, board):
        call.seen.append(await board.add("list", call.id))

    @rule(SEND)
    async def remove(self, call, board):
        for id, value in [*(await board.postings("list")).items()][:1]:
            call.seen.append(value)
            await board.remove("list", id)

    @rule(PLAIN)
    async def postings(self, call, board):
        return tuple((await board.postings("list")).values())

    @rule(PLAIN)
    async def look(self, call, board):
        call.life.begin(self, "postings")
        return await board.read()

    @rule(STANDING, topic=TOPICS)
    async def wait_for(self, call, board, topic):
        return await board.wait_for(topic)

    @rule(PLAIN, weight=0)
    async def probe(self, call, board):
        """Those who have waited through the faults are woken."""
        self.begin_exercise(call)
        call.life.begin(self, "post", topic="y", value=0)
        return await board.read()

    def step(self, state, call):
        values, postings = state
        match call.name:
            case "post":
                value = _value_of(call)
                others = [each for each in values if each[0] != call["topic"]]
                return (tuple(sorted(others + [(call["topic"], value)] * (value is not None))), postings), None
            case "add":
                return (values, (*postings, call.id)), None
            case "remove":
                return (values, tuple(each for each in postings if each not in call.seen)), None
            case "postings":
                return state, postings
        return state, dict(values)

    def check(self):
        super().check()
        for call in self.calls("wait_for"):
            assert call.ended < NEVER or call["topic"] not in self.calls("look")[-1].result, f"{call} is not woken"
            if call.has_returned:
                posted = {_value_of(each) for each in self.calls("post") if each["topic"] == call["topic"]}
                assert call.result in posted - {None}, f"{call} returns {call.result}"


def _value_of(post):
    return post.id if post["value"] == "id" else post["value"]
