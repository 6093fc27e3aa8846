"""A configuration is divided into sections by TLC's grammar."""

from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vsync.modelcheck.tla.configurations import Configuration, refuse_ignored_in, without_sections
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc

NAMES = st.sampled_from(["Small", "Large", "p1"])
WORDS = NAMES | st.sampled_from(["VIEW", "INIT", "CONSTANT", "ALIAS"])
VALUES = st.recursive(
    WORDS | st.sampled_from(["3", '"NEXT }"']),
    lambda values: st.lists(values, max_size=3).map(lambda each: f"{{{', '.join(each)}}}"),
    max_leaves=4,
)
CONFIGURATIONS = st.builds(
    Configuration,
    constants=st.fixed_dictionaries(
        {},
        optional={
            **dict.fromkeys(["Limit", "Cost(1, VIEW)", "Inner!Limit"], VALUES.map("= {}".format)),
            **dict.fromkeys(["Step", "++", "(+)", "!!", "\\o"], WORDS.map("<- {}".format)),
            "Lease!Voters": WORDS.map("<- [Lease] {}".format),
        },
    ),
    sections=st.dictionaries(st.sampled_from(["INIT", "ALIAS", "VIEW"]), st.tuples(WORDS)).flatmap(
        lambda single: st.lists(NAMES, min_size=1).map(lambda names: single | {"INVARIANTS": tuple(names)})
    ),
)


@given(CONFIGURATIONS, st.sampled_from([" ", "\n", " (* NEXT *) "]))
def test_a_configuration_is_read_as_it_was_written(configuration: Configuration, gap: str) -> None:
    """Also if a name or a value is a word that opens a section. Removing a section leaves all the others."""
    text = configuration.text().replace("\n", gap)
    refuse_ignored_in(text, "Model")
    assert Configuration.parse(text) == configuration
    rest = {name: words for name, words in configuration.sections.items() if name != "ALIAS"}
    without = Configuration.parse(without_sections(text, "ALIAS"))
    assert without == Configuration(constants=configuration.constants, sections=rest)


@pytest.mark.long
@pytest.mark.java
def test_tlc_takes_the_word_of_a_section_for_a_name_in_the_same_places(tmp_path: Path) -> None:
    """A written configuration and the one generated from its content get the same verdict."""
    definitions = "INIT == x \\in Kinds \\cup {Kind}\nNEXT == x' = x\nTrue == x = x"
    (tmp_path / "A.tla").write_text(f"---- MODULE A ----\nCONSTANTS Kinds, Kind\nVARIABLE x\n{definitions}\n====\n")
    written = "CONSTANTS Kinds = {ALIAS, VIEW} Kind = SYMMETRY INIT INIT NEXT NEXT INVARIANT True"
    for text in (written, Configuration.parse(written).text()):
        (tmp_path / "A.cfg").write_text(text)
        result = run_tlc(tmp_path / "A.tla", tmp_path / "A.cfg", brief=True)
        assert (result.verdict, result.distinct) == (TlcVerdict.HOLDS, 3)
