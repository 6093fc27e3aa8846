"""A test reads a configuration as TLC does, and its constants mean what Python has given."""

import pytest

from vsync.errors import InputError
from vsync.tla import Specification

pytestmark = pytest.mark.java

MODULE = r"""---- MODULE Lease ----
EXTENDS Naturals, TLC
CONSTANTS Nodes, First, Quote
VARIABLES lease, n, tree
Limit == 100
Init == lease = First /\ n = 0 /\ tree = <<>>
Set(to) == n' = to /\ UNCHANGED <<lease, tree>>
Grow == tree' = <<tree>> /\ UNCHANGED <<lease, n>>
Show(t) == UNCHANGED <<lease, n, tree>>
Next == (\E to \in 0..20 : Set(to)) \/ Grow \/ Show(tree)
Terms == [node \in Nodes |-> lease.term]
Leader == lease.leader
Lucky == n \notin {3, 6}
Few == n < 5
Slowly == n' # 2
OnlyInSearch == TLCGet("queue") < 9
====
"""
CONFIGURATION = "CONSTANT Nodes = {leader, backup} INVARIANT Lucky CONSTRAINT Few ACTION_CONSTRAINT Slowly"
FIRST = {"leader": "backup", "term": 0}
CONSTANTS = {"First": FIRST, "Quote": "`a' `"}


@pytest.fixture(scope="module")
def module(tmp_path_factory):
    path = tmp_path_factory.mktemp("lease") / "Lease.tla"
    path.write_text(MODULE)
    path.with_suffix(".cfg").write_text(CONFIGURATION)
    return path


@pytest.fixture(scope="module")
def lease(module):
    lease = Specification(module, constants=CONSTANTS)
    yield lease
    lease._close()


def take(specification, *numbers):
    run = specification.start()
    for number in numbers:
        run.step("Set", {"to": number}, {"n": number})


def test_a_name_that_tlc_would_ignore_in_the_configuration_is_refused(module, tmp_path):
    (tmp_path / "Other.cfg").write_text(f"{CONFIGURATION} CONSTANT Limt = 2")
    with pytest.raises(InputError, match=r"did you mean Limit\?"):
        Specification(module, config=tmp_path / "Other.cfg", constants=CONSTANTS).start()


@pytest.mark.parametrize("numbers", [(1, 3), (4, 6)])
def test_invariants_are_checked_up_to_the_first_state_beyond_a_constraint(lease, numbers):
    with pytest.raises(AssertionError, match="violates its own invariant Lucky"):
        take(lease, *numbers)


@pytest.mark.parametrize("numbers", [(5, 6), (5, 1, 3), (2, 3)])
def test_a_run_goes_on_beyond_a_constraint_without_its_invariants(lease, numbers):
    take(lease, *numbers)


def test_a_constraint_without_a_value_ends_the_checking_of_invariants_with_a_warning(module, tmp_path):
    (tmp_path / "Other.cfg").write_text("CONSTANT Nodes = {} INVARIANT Lucky CONSTRAINT OnlyInSearch")
    with pytest.warns(UserWarning, match="the invariants are not checked"):
        take(Specification(module, config=tmp_path / "Other.cfg", constants=CONSTANTS), 1, 3)


def test_a_key_that_names_a_model_value_is_a_field_among_fields(lease):
    lease.start({"lease": FIRST, "Leader": "backup", "Terms": {"leader": 0, "backup": 0}})


def test_a_dict_that_could_be_a_record_or_a_function_on_model_values_is_refused(lease):
    with pytest.raises(InputError, match="keys leader could be a record, or a function"):
        lease.start({"lease": {"leader": "backup"}})


def test_a_string_may_have_a_backtick(lease):
    with pytest.raises(AssertionError, match='the code has "`a\' `"'):
        lease.start({"n": CONSTANTS["Quote"]})


def test_an_argument_that_is_nested_too_deeply_is_refused(lease):
    run = lease.start()
    for _ in range(400):
        run.step("Grow")
    with pytest.raises(InputError, match="nested more than 50 deep"):
        run._offers("Show", ("t",))
