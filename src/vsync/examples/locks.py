"""A lock table: first come, first served. `test_worked.py` finds the mistake of `ForgetfulLocks`."""

import json

from vsync.testing import Address, Application, Call, SymbolTable, View


class Locks(Application):
    """One server's copy: for each lock its holder, and then those who wait."""

    def __init__(self, process: Address) -> None:
        super().__init__(process)
        self.queues: dict[str, list[str]] = {}
        self.members: tuple[Address, ...] = ()

    @staticmethod
    def request(lock: str, wants: bool) -> Call:
        """The multicast by which a member asks for a lock, or gives it up."""
        return Call(payload={"lock": lock, "wants": wants}, kind="uniform")

    def delivered(self, sender: Address, message: SymbolTable) -> None:
        queue = self.queues.setdefault(message["lock"], [])
        if sender not in self.members:
            return  # it has left meanwhile, so no later view would free its lock
        if message["wants"] and str(sender) not in queue:
            queue.append(str(sender))
        elif not message["wants"] and str(sender) in queue:
            queue.remove(str(sender))

    def installed(self, view: View) -> None:
        """All members see a failure at the same point, so each frees the locks by itself."""
        self.members = view.members
        for queue in self.queues.values():
            queue[:] = [name for name in queue if name in map(str, view.members)]

    def state(self) -> bytes:
        return json.dumps(self.queues, sort_keys=True).encode()

    def restore(self, state: bytes) -> None:
        self.queues = json.loads(state)


class ForgetfulLocks(Locks):
    """All copies agree, on a holder that is gone."""

    def installed(self, view: View) -> None:
        self.members = view.members
