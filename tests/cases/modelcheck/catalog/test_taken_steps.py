"""No step is left out unseen: a holding model of the refinement must take each action of the core modules."""

import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.check.guarantees import GUARANTEES
from vsync.errors import InputError
from vsync.files.locate import module_folders, spec_directory
from vsync.modelcheck.catalog.claimed_steps import claimed_steps
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.tla.actions import Actions
from vsync.modelcheck.tla.tla_source import Definition, modules_used, resolve
from vsync_dev.evidence import Evidence
from vsync_dev.manual.evidence import table_of
from vsync_dev.taken_steps import NEXT, taken_steps

NOT_TAKEN = {
    "StateTransfer": {"Order", "Notice", "Crash"},  # its environment, for which System has the real layers
    "System": {"ForceQuorum"},  # the refinement does not survive it, as the manual says
}
CARELESS = "EnrolsFailed MessageToFailed EnrolsFormerMember EnrolsJoiner KillsJoiner KillsNewcomer KillsTwice"


def actions_of(directory: Path, module: str, relation: str = "") -> set[str]:
    """Returns the actions that the next-state relation of a core module offers, or else its choice `relation`."""
    (path,) = directory.glob(f"*/{module}.tla")
    actions = Actions(modules_used(path, module_folders(directory)), module, {})
    relation = relation or NEXT[module]
    actions.reached(relation)

    def is_choice(definition: Definition) -> bool:
        if module == "System":  # a step of a layer is one action here, since that layer has its own models
            below = filter(actions.changes, actions.used_by(definition))
            if "\\/" not in definition.body or not any(each.module.startswith(module) for each in below):
                return False
        # FlushOutside has the faults of the network written out, so it looks like an action.
        return actions.is_choice(definition) or definition.name == "FlushOutside"

    def offered(choice: Definition) -> Iterator[str]:
        for each in filter(actions.changes, actions.used_by(choice)):
            yield from offered(each) if is_choice(each) else [each.name]

    return {name for each in actions.outermost(relation) for name in offered(each)}


@pytest.fixture(scope="module")
def taken():
    return taken_steps(load_models(spec_directory()))


@pytest.mark.parametrize("module", NEXT)
def test_each_action_is_taken_in_a_model_of_the_refinement(taken, module: str) -> None:
    """The actions are those of the module's own next-state relation."""
    untaken = {action for action in actions_of(spec_directory(), module) if (module, action) not in taken}
    assert untaken == NOT_TAKEN.get(module, set()), "claim each in spec/checks/premises/steps.toml, and pin its model"


def test_each_call_is_made_in_the_composed_system_and_careless_ones_in_the_groups(taken) -> None:
    """So are the faults of the network, which are no named action."""
    calls = actions_of(spec_directory(), "System", "Call")
    assert calls >= {"Create", "AskToJoin", "Enrol", "Leave", "Configure", "AskToKill", "Send", "ReturnFlush"}
    assert {model.checks for call in calls for model in taken["System", call]} == {"System"}
    assert {("Groups", case) for case in CARELESS.split()} | {("Flush", "Fault"), ("SiteViews", "Fault")} <= set(taken)


def test_each_guarantee_is_checked_as_written_on_the_protocols(taken) -> None:
    """Its model claims all premises. StateAtJoin has its own formula, since the logs hold no states."""
    (model,) = taken["System", "Configure"]
    modules = modules_used(model.module, module_folders())
    invariants = {name for premise in model.claimed for name in premise.guarantees}
    text = "".join(resolve(modules, model.module.stem, name).body for name in invariants)
    assert not model.unreached
    assert set(GUARANTEES) - set(re.findall(r"!(\w+)", text)) == {"StateAtJoin"}
    assert "StateAtJoinInv" in invariants


@pytest.mark.long
@pytest.mark.record
def test_a_claim_counts_only_with_its_record(tmp_path: Path) -> None:
    """After an edit of the scripts, the manual no longer claims the refinement of groups. A new action is seen."""
    spec = shutil.copytree(spec_directory(), tmp_path / "spec")
    scripts, groups = spec / "checks/rules/groups/MCGroupsScripted.tla", spec / "groups/Groups.tla"
    before = {row[0]: row[2] for row in Evidence(spec).overview()}
    scripts.write_text(scripts.read_text().replace("ClientKills, MemberKills, ", ""))
    evidence = Evidence(spec)
    refines = {row[0]: row[2] for row in evidence.overview()}
    assert (refines["Process groups"], refines["GBCAST"]) == ("no", before["GBCAST"])
    assert re.match(r"\*\*Since an edit, TLC has not checked \d+ models? of [^*]*`Groups`", table_of(evidence))
    groups.write_text(
        groups.read_text().replace("GroupsNext ==\n", "Heal == failed' = {}\nGroupsNext ==\n    \\/ Heal\n")
    )
    assert "Heal" in actions_of(spec, "Groups")


@pytest.mark.java
def test_a_model_that_never_takes_a_claimed_step_is_not_as_expected(vsync: CommandLine, tmp_path: Path) -> None:
    """A step that changes nothing does not count."""
    (tmp_path / "Dial.tla").write_text(
        "---- MODULE Dial ----\nEXTENDS Naturals\nVARIABLE x\nvars == x\nUp(n) == x < 3 /\\ x' = x + n\n"
        "Down(n) == x' = x - n\nSpec == x = 0 /\\ [][Up(1) \\/ Down(0)]_x\nSmallInv == x < 4\n====\n"
    )
    (tmp_path / "Dial.cfg").write_text("SPECIFICATION Spec\nINVARIANT SmallInv\n")
    (tmp_path / "models.toml").write_text(
        '[Dial]\nchecks = "Dial"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\nlength = "brief"\n'
    )
    (tmp_path / "steps.toml").write_text(
        '[[steps]]\nmodels.Dial = "Dial"\nranges.n = "0..1"\nactions = ["Up(n)", "Down(n)"]\n'
    )
    assert vsync("models", "--spec-directory", tmp_path) == 1
    assert re.findall(r"Dial_\w+", vsync.out) == ["Dial_Down"]


def test_a_misspelt_key_is_reported(tmp_path: Path) -> None:
    """It does not switch the check off."""
    (tmp_path / "steps.toml").write_text('[[steps]]\nmodels.Dial = "Dial"\naction = ["Up"]\n')
    with pytest.raises(InputError, match="unknown field `action`"):
        claimed_steps([tmp_path])
