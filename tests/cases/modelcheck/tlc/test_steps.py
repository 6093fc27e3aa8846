"""Each step of a counterexample bears the name of the action that took it, not that of a choice between actions."""

import re
from pathlib import Path

import pytest

from support.command_line import CommandLine
from vsync.actions import ACTIONS
from vsync.files.locate import module_folders, spec_file
from vsync.modelcheck.tla.actions import Actions, implemented_actions
from vsync.modelcheck.tla.tla_source import modules_used, resolve, without_comments

LAMP = r"""
---- MODULE Lamp ----
EXTENDS Naturals
CONSTANT Hand
VARIABLE level
Brighten(h) == level = 0 /\ level' = 1   (* Dim(h) == (* no definition *) *)
Dim(h) == /\ level = 1
          /\ level' = 0
Fail == level = 2 /\ level' = 3
React(h) == Brighten(h) \/ Dim(h) \/ Fail
====
"""
ROOM = r"""
---- MODULE Room ----
EXTENDS Naturals
CONSTANT Hand
VARIABLES light, open
L == INSTANCE Lamp WITH level <- light
Opened == {x \in {open'} : x # open}
Open == ~ open /\ ~ ENABLED L!Fail /\ light = 1 /\ open' = TRUE /\ Opened # {} /\ UNCHANGED light
Shut(h) == FALSE /\ open' = FALSE /\ UNCHANGED light
Slam(h) == open /\ open' = FALSE /\ light' = 2
Quietly(action) == action /\ open' = open
Passed(h, action) == h \in Hand /\ Quietly(action)
Switch(h) == Passed(h, L!React(h))
Spec == light = 0 /\ open = FALSE /\ [][\/ \E h \in Hand : Switch(h) \/ Shut(h)
                                        \/ Open]_<<light, open>>
Works == light # 3
====
"""


@pytest.mark.long
@pytest.mark.java
def test_actions_are_found_through_choices_instances_combinators_and_replacements(
    vsync: CommandLine, tmp_path: Path
) -> None:
    """The model's own module has no definition, and a model value has the name of a bound variable."""
    (tmp_path / "Lamp.tla").write_text(LAMP)
    (tmp_path / "Room.tla").write_text(ROOM)
    (tmp_path / "Mine.tla").write_text("---- MODULE Mine ----\nEXTENDS Room\n====\n")
    (tmp_path / "Mine.cfg").write_text("CONSTANTS Hand = {h} Shut <- Slam\nSPECIFICATION Spec\nINVARIANT Works\n")
    assert vsync("models", tmp_path / "Mine.cfg", "--json", "--cores", "1") == 1  # several may find a longer run
    assert [step["action"] for step in vsync.json["found"][1:]] == ["Brighten(h)", "Open", "Shut(h)", "Fail"]


@pytest.mark.java
@pytest.mark.long
def test_the_steps_of_the_agreement_have_the_names_of_its_actions(vsync: CommandLine) -> None:
    """They lie below `Next`, `React` and `Coordinate`, and below the bookkeeping of the model."""
    assert vsync("models", "MCSiteViews_MinorityCommits", "--json") == 0
    names = {re.match(r"\w+", step["action"])[0] for step in vsync.json["found"][1:]}
    assert {"Suspect", "Propose", "Commit"} <= names <= implemented_actions() | {"Crash"}


def test_no_action_of_the_implementation_is_taken_for_a_choice() -> None:
    """Otherwise its steps would be named after one of its helpers."""
    assert implemented_actions()
    for module in sorted({name.partition("!")[0] for name in ACTIONS}):
        modules = modules_used(spec_file(f"{module}.tla"), module_folders())
        actions = Actions(modules, module, {})
        for name in (name.partition("!")[2] for name in ACTIONS if name.startswith(f"{module}!")):
            action = resolve(modules, module, name)
            only_permits = f"{module}!{name}" in ("Durability!Remove", "Durability!Promote")  # they change nothing
            assert actions.changes(action) != only_permits, name
            assert not any(
                actions.dispatches(action, each) for each in actions.used_by(action) if actions.changes(each)
            )


def test_comments_become_spaces() -> None:
    """They nest, and neither begin in a string nor end in the remark of a line."""
    text = 'a (* b (* c *)\n d *) "(*" \\* e *)\nf'
    assert without_comments(text) == 'a             \n      "(*"        \nf'
