"""The model of the toolkit finds planted mistakes, and prints a program that shows each."""

from __future__ import annotations

import functools
import inspect
import textwrap

import pytest
from hypothesis.stateful import RULE_MARKER

from models.api.searching import error_of, first_failure, printed_program
from vsync import tools
from vsync.node.supervision.running_groups import RunningGroups
from vsync.tools.locking import grace_period
from vsync.tools.locking.claims import SemaphoresMachine
from vsync.tools.locking.kept_locks import KeptLocks
from vsync.tools.members.interface.own_work import OwnWork
from vsync.tools.members.replica import Replica
from vsync.tools.rpc.block_owners import _Owner
from vsync.tools.rpc.replies import CallMachine

from .test_toolkit import Toolkit

GIVE_UP = """self.replies.failed.append(member)
        if isinstance(self.wants, int) and len(self.awaited) < self.wants:
            self.awaited = {}
"""

#: Each has a function, a piece of its source, what replaces that, and the rules of a program that shows the harm.
MISTAKES = {
    "a call that loses a member forgets its replies": (
        CallMachine.gone,
        "self.replies.failed.append(member)",
        GIVE_UP,
        ["start(tools=['rpc'])", "crash(2, busy=(3, 1, 4))"],
    ),
    "a joiner counts tokens from its claims": (
        SemaphoresMachine._reset,
        "saved.tokens",
        "max((x.token for claims in saved.lines.values() for x in claims), default=saved.tokens)",
        ["start(tools=['locks'])", "stop(0, before=[(3, 'locks.keep', {}), (3, 'locks.hold', {})])"],
    ),
    "a joiner does not keep the changes that it has replayed": (
        Replica._replay,
        "is None else changes",
        "is None else []",
        ["start(tools=['item'])", "restart_each(before=[(3, 'item.update', {})])"],
    ),
    "a service restarts without a grace period": (
        grace_period.begin,
        "if seconds_of(mark) else",
        "if False else",
        [
            "start(tools=['locks'], logs=True, sessions=True)",
            "lose_all('a', away=True, busy=(4, 1, 3), at_join=[(3, 'locks.hold', {})])",
        ],
    ),
    "a service restarts without its logged locks": (
        SemaphoresMachine.restore,
        "if not self.holder(name, claim.token):",
        "if False:",
        ["start(logs=True)", "restart_under_a_holder()"],
    ),
    "members stop before they have logged a release": (
        KeptLocks._log_releases,
        "if not (self or releases):",
        "if True:",
        ["start(logs=True)", "stop_all_under_a_holder(3)"],
    ),
    "a grant whose token is lost stays taken": (
        KeptLocks._take_back,
        "if not origin.is_at_site(request.sender)",
        "if True",
        ["start(logs=True)", "isolate_an_acquire(4)"],
    ),
    "a block stays with a task that has ended": (
        _Owner._bequeath,
        "if each and not each.done()",
        "if False",
        ["start()", "isolate_an_heir(1)"],
    ),
    "a node is ready before its application has the state": (
        RunningGroups._may_need_this_node,
        "if name.startswith(OWN):",
        "if True:",
        ["start(logs=True)", "restart_by_readiness()"],
    ),
    "the hand-over is a CBCAST": (
        tools.Migration.__init__,
        'self._hand_over, "gbcast"',
        'self._hand_over, "cbcast"',
        ["start(tools=['rpc'])", "migrate()"],
    ),
    "a member leaves while it holds its last answer back": (
        OwnWork.finish,
        "self._member.doubts.settled_so_far()",
        "lambda: True",
        ["start()", "stop(0, rejections=True)"],
    ),
    "a join overtakes the withdrawal of a successor": (
        tools.Migration.__init__,
        "before_joining.append(self._wait_for_withdrawal)",
        "before_joining.extend([])",
        ["start()", "lose_the_successor(mishap='gives up', after=0.02)"],
    ),
    "a member without a sample answers for the time": (
        tools.Clock._has_the_time,
        "return self.error < math.inf or",
        "return True or",
        ["start(clocks=True)", "lose_the_predecessor(after=0.02, slow=True)"],
    ),
}


def plant(name, monkeypatch):
    function, old, new, _ = MISTAKES[name]
    source, changed = textwrap.dedent(inspect.getsource(function)), {}
    assert source.count(old) == 1, f"{function.__qualname__} has changed: adapt this mistake"
    exec(source.replace(old, new), function.__globals__, changed)
    monkeypatch.setattr(function, "__code__", changed[function.__name__].__code__)


RARE = {
    "a join overtakes the withdrawal of a successor": "lose_the_successor",
    "a member without a sample answers for the time": "lose_the_predecessor",
}
"""Each needs one rule with particular arguments, which takes hundreds of runs among all rules."""


def with_one_rule(kept):
    """Return the machine in which the other rules are plain methods."""
    others = {
        name: functools.partialmethod(method)
        for name, method in vars(Toolkit).items()
        if hasattr(method, RULE_MARKER) and name != kept
    }
    return type("Toolkit", (Toolkit,), others)


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name in MISTAKES if "grace" not in name])  # few runs get that far
def test_a_mistake_is_found_and_the_printed_program_shows_it(name, monkeypatch):
    """The program fails in the same way, and passes once the mistake is gone."""
    plant(name, monkeypatch)
    found = first_failure(with_one_rule(RARE[name]) if name in RARE else Toolkit, 0, 300)
    assert isinstance(found, AssertionError)
    program = printed_program(found)
    assert str(error_of(Toolkit, program)) == str(found)
    monkeypatch.undo()
    assert error_of(Toolkit, program) is None
