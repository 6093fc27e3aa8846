"""The pickles that each release has written of its values still load. Users' states in logs and backups have them."""

import pickle
import subprocess
import sys

import pytest

from support.releases import released_pickles, value_of

PICKLES = {f"{release}/{text.partition('(')[0]}": (text, stored) for release, text, stored in released_pickles()}
NOW_STRUCTS = [f"0.1.0-1/vsync.{name}" for name in ("types.View", "types.SiteView", "effects.ProcessLeft")]


@pytest.mark.parametrize("name", [name for name in PICKLES if name not in NOW_STRUCTS])
def test_a_pickle_of_a_release_loads_whole(name):
    """If you have moved a class, or added a field to an attrs class, add a row to `vsync.stored_pickles`."""
    expression, stored = PICKLES[name]
    loaded, expected = pickle.loads(stored), value_of(expression)
    assert type(loaded) is type(expected)
    assert repr(loaded) == repr(expected)
    assert repr(pickle.loads(pickle.dumps(loaded))) == repr(expected)


@pytest.mark.parametrize("name", NOW_STRUCTS)
def test_a_pickle_of_an_attrs_class_that_has_become_a_struct_is_refused(name):
    """Such a pickle calls `__new__`, which msgspec does not let a struct have."""
    with pytest.raises(pickle.UnpicklingError):
        pickle.loads(PICKLES[name][1])


MOVED_VALUES = {
    "cbcast_lists": "Request",
    "check.checker": "GuaranteeViolated",
    "check.results": "Status",
    "check.judge": "GuaranteeViolated",
    "check.properties": "Violation",
    "failure_detector": "Estimator Pace Record",
    "groups": "Asking",
    "link": "RoundTrip",
    "monitors": "Notify ProcessFailed ProcessJoined ProcessLeft SiteFailed SiteJoined SiteRecovered",
    "node.admin": "ChangeUnconfirmed NodeInfo",
    "node.database": "StorageError",
    "node.events": "Configured Excluded Majority Message NoGroup Refused StateIncomplete StateLost Unreadable View",
    "node.values.events": "Refused",
    "node.settings": "Settings",
    "protocols.state_blocks": "Limits Snapshot",
    "protocols.state_member": "Request",
    "state_transfer": "Limits Request Snapshot",
    "testing.histories.files": "HistoryResult",
    "testing.histories.history": "History Operation Substep",
    "testing.histories.models": "Model _counter _key_value _register",
    "testing.histories.values": "_Named _Typed",
    "testing.histories.verdict": "HistoryViolation Undecided Verdict",
    "tools.backups": "Contents",
    "tools.clocks": "Reading",
    "tools.departure": "LockLost",
    "tools.elections": "Leader",
    "tools.envelopes": "Answer",
    "tools.filters": "Arrival",
    "tools.maps": "Compacted Record",
    "tools.queues": "Job JobCounts",
    "tools.replies": "CallFailed EntryFailed Reply Unanswered",
    "tools.rpc.envelopes": "Answer",
    "tools.semaphores": "Abandoned Deadlock",
}


@pytest.mark.parametrize("module", MOVED_VALUES)
def test_a_pickle_finds_each_class_of_values_in_the_module_that_once_defined_it(module):
    """The stored pickles have only some of these classes."""
    for name in MOVED_VALUES[module].split():
        assert pickle.loads(f"cvsync.{module}\n{name}\n.".encode()).__name__ == name


def test_vsync_can_be_imported_again_after_its_modules_were_forgotten():
    """coverage.py does that to find `--source=app.part`, if `app` imports vsync."""
    code = "import sys, unittest.mock\nwith unittest.mock.patch.dict(sys.modules): import vsync\n"
    subprocess.run([sys.executable, "-c", code + "import vsync.symbol_table"], check=True)
