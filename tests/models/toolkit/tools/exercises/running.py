"""How a run chooses an exercise, and who does it."""

from __future__ import annotations

from models.toolkit.reference import Tool, rule


class Exercised(Tool):
    """A tool whose ``attach`` puts a second instance into ``spares``, and whose ``probe`` calls `begin_exercise`."""

    exercises: tuple  # each has a preparation or None, and the exercise, which gets the result of that

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.spares = {}
        self._prepare, self._exercise = self.exercises[self.design.variant % len(self.exercises)]

    def greet(self, life):
        if self._prepare and life is self.history.lives[0]:
            life.begin(self, "prepare")

    def begin_exercise(self, probe):
        is_for_a_client = (self.design.variant + self.design.looks) % 2 == 0
        life = probe.life.system.programs[4].life if is_for_a_client else probe.life
        life.begin(self, "exercise")

    @rule(weight=0)
    async def prepare(self, call, handle):
        return await self._prepare(self.spares[call.life], call.life)

    @rule(weight=0)
    async def exercise(self, call, handle):
        prepared = [each.result for each in super().calls("prepare") if self.is_sure(each)]
        if prepared or not self._prepare:
            await self._exercise(self.spares[call.life], call.life, *prepared)

    def calls(self, *names):
        """The reference model is about the first instance only."""
        return [call for call in super().calls(*names) if call.name not in ("prepare", "exercise")]
