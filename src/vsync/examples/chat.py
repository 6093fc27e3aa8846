"""A chat log: every server has the same lines in the same order. `test_worked.py` finds the mistake of `HastyChat`."""

import json

from vsync.testing import Address, Application, Call, SymbolTable


class Chat(Application):
    """One server's copy of the log."""

    kind = "abcast"

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.lines: list[str] = []

    @classmethod
    def say(cls, text: str) -> Call:
        """The multicast that adds a line."""
        return Call(payload=text, kind=cls.kind)

    def delivered(self, sender: Address, message: SymbolTable) -> None:
        self.lines.append(message.text)

    def state(self) -> bytes:
        return json.dumps(self.lines).encode()

    def restore(self, state: bytes) -> None:
        self.lines = json.loads(state)


class HastyChat(Chat):
    """Causal order puts an answer behind its question. It does not order two who speak at once."""

    kind = "cbcast"
