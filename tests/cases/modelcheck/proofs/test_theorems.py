"""`Theorems.tla` states what the chain proves, and its formulas hold in random runs of the specification."""

import re
from pathlib import Path

import pytest

from support.effort import sample
from vsync.files.locate import module_folders, spec_directory, spec_file
from vsync.modelcheck.catalog.models import load_models, select
from vsync.modelcheck.proofs.proofs import PROOFS
from vsync.modelcheck.tlc.reached import reached_in
from vsync.modelcheck.tlc.tlc import RandomRuns, TlcVerdict, run_tlc

TEXT = spec_file("Theorems.tla").read_text(encoding="utf-8")
THEOREM = re.compile(r"^THEOREM (\w+?)(?:Holds)? +== \w+ => \[\](\w+) +\\\* (\w+)$", re.MULTILINE)


def test_each_theorem_is_a_guarantee_of_the_link_that_it_names() -> None:
    """And all guarantees of the links that conclude an argument are theorems."""
    stated = {(link, name) for name, _, link in THEOREM.findall(TEXT)}
    assert len(stated) == len(re.findall("^THEOREM", TEXT, re.MULTILINE))
    last_links = ("site_views", "service", "directories", "group_synchrony", "welcomes", "failure_order")
    last_links += ("state_transfer", "durability", "lease")
    assert stated == {(link, each.name) for link in last_links for each in PROOFS[link].guarantees}


def test_a_theorem_about_multicasts_states_the_clause_of_the_service_with_its_name() -> None:
    """The module has no copy of the formula."""
    for name, formula, link in THEOREM.findall(TEXT):
        assert link != "service" or re.search(rf"^{formula} +== .* : Mapping!On\(x\)!{name}$", TEXT, re.MULTILINE)


RUNS = [
    ("TheoremsOfSiteViews", "MCSiteViews", "MCProveSiteViews", "SiteViewsSpec", None),
    ("TheoremsOfMulticasts", "MCGbcast", "MCProveGbcastRandom", "WithinSpecProp", None),
    ("TheoremsOfSiteViews", "MCSiteViews_Memory", "MCProveSiteViewsWitnesses", "SiteViewsSpec", None),
    ("TheoremsOfMulticasts", "MCGbcast", "MCProveMulticastsRandom", "WithinSpecProp", "Deliverable <- Hasty"),
]


@pytest.mark.java
@pytest.mark.parametrize(("inner", "bounds", "model", "within", "bug"), sample(RUNS, RUNS[0]))
def test_the_formulas_hold_in_random_runs(tmp_path: Path, inner, bounds, model, within, bug) -> None:
    """The bounded models take only steps of the unbounded specification. TLC needs an inner module as a file."""
    [text] = re.findall(rf"^-+ MODULE {inner} -+$.*?^=+$", TEXT, re.MULTILINE | re.DOTALL)
    (tmp_path / f"{inner}.tla").write_text(text)
    helper = (
        "Contested == AnyDoubts"
        if inner == "TheoremsOfSiteViews"
        else "Hasty(p, m, delivered) == p \\in m.to /\\ ~ HasDelivered(delivered, m.id)"
    )
    (tmp_path / "Stated.tla").write_text(
        f"---- MODULE Stated ----\nEXTENDS {bounds}, {inner}\nStepsProp == {within}\n{helper}\n====\n"
    )
    constants = select(load_models(spec_directory()), [model])[0].config_text.partition("SPECIFICATION")[0]
    spec = "MemorySpec" if bounds == "MCSiteViews_Memory" else "Spec"
    constants = constants if spec == "MemorySpec" else re.sub(r" *Mortal = .*\n", "", constants)
    constants = re.sub(r" *LastEpoch = .*\n", "", constants)
    constants += f"    {bug}\n" if bug else ""
    invariants = " ".join(formula for _, formula, _ in THEOREM.findall(text))
    (tmp_path / "Stated.cfg").write_text(
        f"{constants}SPECIFICATION {spec}\nPROPERTY StepsProp\nINVARIANTS {invariants}\n"
    )
    result = run_tlc(
        tmp_path / "Stated.tla",
        tmp_path / "Stated.cfg",
        library=module_folders(),
        random=RandomRuns(runs=5, steps=150, seed=1),
        brief=True,
    )
    assert result.verdict is (TlcVerdict.INVARIANT if bug else TlcVerdict.HOLDS), result
    assert not bug or result.violated == "MappedCausalOrder"


@pytest.mark.long
@pytest.mark.java
def test_the_formulas_of_durability_hold_in_the_runs_of_the_tie(tmp_path: Path) -> None:
    """Those runs satisfy the assumptions, so they show that these can be met."""
    [text] = re.findall(r"^-+ MODULE TheoremsOfRecovery -+$.*?^=+$", TEXT, re.MULTILINE | re.DOTALL)
    (tmp_path / "TheoremsOfRecovery.tla").write_text(text)
    (tmp_path / "Stated.tla").write_text(
        "---- MODULE Stated ----\nEXTENDS MCProveRecovery, TheoremsOfRecovery\n"
        "StatedSpec == TiedInit /\\ lastHolders = Founders /\\ [][TiedNext /\\ KeepsHolders]_<<tied, lastHolders>>\n"
        "SometimesSurvivesInv == IsForced \\/ Latest = <<>> \\/ lost = {} \\/ ~ IsMajority(Node \\ lost, lastHolders)\n"
        "====\n"
    )
    model = select(load_models(spec_directory()), ["MCProveRecoveryScripted"])[0]
    invariants = " ".join(formula for _, formula, _ in THEOREM.findall(text))
    (tmp_path / "Stated.cfg").write_text(
        f"{model.config_text.partition('SPECIFICATION')[0]}SPECIFICATION StatedSpec\nINVARIANTS {invariants}\n"
    )
    result = run_tlc(
        tmp_path / "Stated.tla",
        tmp_path / "Stated.cfg",
        library=module_folders(),
        reaches=["SometimesSurvivesInv"],
        brief=True,
    )
    assert result.verdict is TlcVerdict.HOLDS, result
    assert set(reached_in(result.printed)) == {"SometimesSurvivesInv"}
