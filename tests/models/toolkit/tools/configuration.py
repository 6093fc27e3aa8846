"""A `Configuration` is one value, and all members have the same at each request, even one that comes by CBCAST."""

from __future__ import annotations

import asyncio
from collections import defaultdict

from models.toolkit.history import NEVER
from models.toolkit.reference import BOTH, PLAIN, STANDING, WRITE, Linearizable, rule
from vsync import tools

from .exercises import small_tools
from .exercises.running import Exercised


class Configurations(Exercised, Linearizable):
    name = "configuration"
    initial = -1
    exercises = ((small_tools.clear_a_setting, small_tools.change_a_setting),)

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.at_request = defaultdict(dict)

    def attach(self, life, client):
        def note(request):
            self.at_request[request.id][life] = setting.value

        self.spares[life] = tools.Configuration(client, "setting 2", tuple[int] | None, (1,))
        setting = tools.Configuration(client, "setting", int, self.initial)
        if self.is_member(life):
            client.entry(note, name="note the setting")
        return setting

    def get_busy(self, lives):
        lives[0].begin(self, "set", with_requests=True)

    @rule(WRITE, weight=3, with_requests=BOTH, zero=[False, False, True])
    async def set(self, call, setting, with_requests, zero):
        if with_requests:
            self.history.running()[0].begin(self, "request")
        await setting.set(0 if zero else call.id)

    @rule(PLAIN)
    async def look(self, call, setting):
        return await setting.get()

    @rule(PLAIN, weight=0)
    async def probe(self, call, setting):
        """At rest, the value that costs nothing is not stale."""
        self.begin_exercise(call)
        return setting.value

    @rule(STANDING, weight=0)
    async def request(self, call, setting):
        for _ in range(4):
            await call.life.clients[self.service].send("note the setting")
            await asyncio.sleep(0.003)

    def allows(self, call, error):
        """A session does not repeat a request to the application's own entry."""
        return (call.name == "request" and self.allows_without_a_session(call, error)) or super().allows(call, error)

    def step(self, value, call):
        return (0 if call["zero"] else call.id, None) if call.name == "set" else (value, value)

    def check(self):
        super().check()
        for call in self.calls("request"):
            assert call.ended < NEVER, f"{call} hangs"
        for values in self.at_request.values():
            assert len({*values.values()}) == 1, f"members serve one request with different settings: {values}"
