"""The comments that programs write into a module say nothing about its formulas."""

from pathlib import Path

import pytest

from vsync.modelcheck.tla.comments import rule_of
from vsync.modelcheck.tla.tla_source import outline

OWN = "The lamp is switched on."


@pytest.mark.parametrize(
    ("comment", "rule"),
    [
        ("PROPERTY definition @modelCorrectnessProperties:0", OWN),
        ("INVARIANT definition @modelCorrectnessInvariants:12", OWN),
        ("CONSTANT definitions @modelParameterConstants:0N", OWN),
        ("ACTION_CONSTRAINT definition @modelParameterActionConstraint:0", OWN),
        ("By this definition, it is lit @night.", "By this definition, it is lit @night."),
    ],
)
def test_a_formula_of_the_toolbox_says_what_the_one_that_it_names_says(comment, rule):
    """A comment of the author's own still counts."""
    text = f"---- MODULE MC ----\n\\* {OWN}\nLit == <>on\n\n\\* {comment}\nprop_1 ==\nLit\n----\n====\n"
    assert rule_of({"MC": outline(Path("MC.tla"), text)}, "prop_1") == rule
