"""Two-phase commit, as in TwoPhase.tla. A node is given its disk, and a function that sends a message."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class Message:
    """Its type is "prepare", "yes", "no", "committed" or "aborted"."""

    type: str
    sender: str
    to: str


class Node:
    """What the coordinator and the participants have in common. A new one continues from its disk."""

    def __init__(self, name: str, disk: dict[str, str], send: Callable[[Message], None]) -> None:
        self.name, self.disk, self.send = name, disk, send
        self.state = disk.get("state", "working")

    def enter(self, state: str) -> None:
        """Change the state, and write it to the disk."""
        self.state = self.disk["state"] = state

    def time_out(self) -> bool:
        """Abort if that is still safe, and return whether it was."""
        if self.state != "working":
            return False
        self.enter("aborted")
        return True


class Participant(Node):
    """Votes when it is asked, and then follows the decision."""

    def receive(self, message: Message) -> None:
        """Take a request for its vote, or the decision."""
        if message.type != "prepare":
            self.enter(message.type)
            return
        if self.state == "working":
            self.enter("prepared")
        self.send(Message("no" if self.state == "aborted" else "yes", self.name, message.sender))


class Coordinator(Node):
    """Commits once all participants have voted yes, and aborts at the first no."""

    def __init__(
        self, name: str, disk: dict[str, str], send: Callable[[Message], None], participants: Sequence[str]
    ) -> None:
        super().__init__(name, disk, send)
        self.participants = participants
        self.votes: list[str] = []

    def remind(self) -> None:
        """Ask for the votes, or announce the decision. A timer repeats this, since messages get lost."""
        for participant in self.participants:
            self.send(Message("prepare" if self.state == "working" else self.state, self.name, participant))

    def receive(self, message: Message) -> None:
        """Take a vote."""
        if self.state != "working":
            return
        if message.type == "no":
            self.enter("aborted")
        elif message.sender not in self.votes:
            self.votes.append(message.sender)
            if len(self.votes) == len(self.participants):
                self.enter("committed")
