"""Searches for failing runs of three applications. Each has a right version, and one with a mistake.

`pytest test_worked.py` passes, for the mistakes are expected. Add `--runxfail` to read how each goes wrong.
"""

import pytest
from bank import Bank, LeakyBank
from chat import Chat, HastyChat
from hypothesis import settings
from hypothesis import strategies as st
from locks import ForgetfulLocks, Locks

from vsync.testing import SimulatedGroup
from vsync.testing.machine import ApplicationMachine

WORDS = st.sampled_from(["hello", "bye"])


class ChatMachine(ApplicationMachine):
    application = Chat
    calls = st.builds(Chat.say, WORDS)


class LocksMachine(ApplicationMachine):
    application = Locks
    calls = st.builds(Locks.request, st.just("printer"), st.booleans())

    def at_rest(self, group: SimulatedGroup[Locks]) -> None:
        for process, locks in group.replicas().items():
            for holder in locks.queues.get("printer", [])[:1]:
                is_member = holder in map(str, group.view_of(process).members)
                assert is_member, f"{holder} is gone, and holds the printer for ever"


class BankMachine(ApplicationMachine):
    application = Bank
    calls = st.builds(Bank.transfer, st.integers(1, 2), st.sampled_from("ab"), st.integers(1, 8))

    def consistent(self, group: SimulatedGroup[Bank]) -> None:
        for bank in group.replicas().values():
            assert min(bank.accounts.values()) >= 0
            assert sum(bank.accounts.values()) == 20


class HastyChatMachine(ChatMachine):
    application = HastyChat
    calls = st.builds(HastyChat.say, WORDS)


class ForgetfulLocksMachine(LocksMachine):
    application = ForgetfulLocks


class LeakyBankMachine(BankMachine):
    application = LeakyBank


@pytest.mark.parametrize("machine", [ChatMachine, LocksMachine, BankMachine])
def test_right(machine: type[ApplicationMachine]) -> None:
    machine.search(settings(max_examples=20))


@pytest.mark.xfail(strict=True, raises=AssertionError)
@pytest.mark.parametrize("machine", [HastyChatMachine, ForgetfulLocksMachine, LeakyBankMachine])
def test_mistake(machine: type[ApplicationMachine]) -> None:
    machine.search(settings(max_examples=1000))
