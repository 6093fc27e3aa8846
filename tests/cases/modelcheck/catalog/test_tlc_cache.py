"""The cache of another TLC is off unless the user turns it on, and then the report and the pin say so."""

import tomllib

import pytest

from support.plain_tlc import another_jar
from vsync.files.locate import docs_directory, spec_directory
from vsync.modelcheck.catalog import remote
from vsync.modelcheck.catalog.models import load_models
from vsync.modelcheck.tlc.jvm import NO_CACHE
from vsync.modelcheck.tlc.tlc import run_tlc

pytestmark = pytest.mark.java

# With the cache, r is drawn once, and so equals itself. That tells which setting TLC has really had.
DRAW = r"""---- MODULE Draw ----
EXTENDS Naturals, TLC
VARIABLE x
Init == x = 0
Next == x' = 1 - x
Once == \A i \in 1..40 : LET r == RandomElement(x..1000) IN r = r
Stays == Once /\ x = 0
====
"""
TABLE = '[{}]\nmodule = "Draw"\nchecks = "Draw"\nkind = "safety"\ntier = "quick"\nverdict = "holds"\nnote = "-"\n'
RESTS = "rests on TLC's cache"


@pytest.fixture(autouse=True)
def another_tlc(monkeypatch, tmp_path, tmp_path_factory):
    monkeypatch.setenv("VSYNC_TLA2TOOLS", another_jar(tmp_path_factory.mktemp("jar")))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / ".state"))


def draw(folder, checks="INVARIANT Once", keys="", names=("Draw",)):
    (folder / "Draw.tla").write_text(DRAW)
    for name in names:
        (folder / f"{name}.cfg").write_text(f"INIT Init\nNEXT Next\n{checks}\n")
    (folder / "models.toml").write_text("".join(f'{TABLE.format(name)}length = "brief"\n{keys}\n' for name in names))
    return folder / "Draw.cfg"


def said(vsync):
    return " ".join((vsync.out + vsync.err).split())


@pytest.mark.long
def test_the_cache_is_off_unless_the_option_turns_it_on(vsync, tmp_path):
    """Only then does the report speak of it, and it names a passage that exists."""
    config = draw(tmp_path)
    assert vsync("models", config, "--cores", "1") == 1
    assert "cache" not in said(vsync).replace(str(tmp_path), "")
    assert vsync("models", config, "--cores", "1", "--tlc-cache") == 0
    assert f"The verdict on Draw {RESTS}" in said(vsync)
    assert "\n## Another TLC\n" in (docs_directory() / "reference/models.md").read_text()


@pytest.mark.long
@pytest.mark.parametrize(
    ("keys", "options"),
    [
        ("tlc_cache = true", ["--cores", "1"]),
        ("", ["--cores", "1", "--tlc-cache"]),
        ("runs = 2", ["--cores", "1", "--tlc-cache"]),
    ],
    ids=["key", "option", "random runs"],
)
def test_a_model_in_a_table_gets_the_cache(vsync, tmp_path, keys, options):
    """So it does in random runs."""
    draw(tmp_path, keys=keys)
    assert vsync("models", "--spec-directory", tmp_path, *options) == 0
    assert RESTS in said(vsync)


@pytest.mark.long
def test_a_model_gets_the_cache_on_a_cluster(tmp_path, monkeypatch):
    """The task runs in this process, as it would on a worker."""
    draw(tmp_path, keys="tlc_cache = true")
    run_seeds = remote.run_seeds
    monkeypatch.setattr(remote, "run_seeds", lambda *given, scheduler, **more: run_seeds(*given, cores=1, **more))
    (result,) = remote.run_on_cluster(load_models(tmp_path), "", on_event=lambda _: None)
    assert result.as_expected


def test_the_bundled_models_stay_without_it(vsync, tmp_path):
    """No table of theirs has the key, and the option does not apply to them."""
    assert not any(model.tlc_cache or model.pinned_with_cache for model in load_models(spec_directory()))
    assert vsync("models", "MCFlush", "--tlc-cache", "--export", tmp_path, "--json") == 0
    assert NO_CACHE in vsync.json["commands"][0]


def test_an_exported_command_follows_the_choice(vsync, tmp_path):
    """Plain TLC has the cache on unless it is told otherwise."""
    config = draw(tmp_path)
    assert vsync("models", config, "--export", tmp_path / "out", "--json") == 0
    assert NO_CACHE in vsync.json["commands"][0]
    assert vsync("models", config, "--export", tmp_path / "out", "--json", "--tlc-cache") == 0
    assert NO_CACHE not in vsync.json["commands"][0]


@pytest.mark.long
def test_the_explanation_follows_the_choice(vsync, tmp_path):
    """Without the cache, it would blame `Once`. The command that it suggests keeps the option."""
    assert vsync("models", draw(tmp_path, "INVARIANT Stays"), "--cores", "1", "--tlc-cache") == 1
    assert "`x` is 1" in said(vsync)
    assert "r = r" not in said(vsync)
    assert "--tlc-cache --variables" in said(vsync)


DICE = r"""---- MODULE Dice ----
EXTENDS Naturals, TLC
VARIABLE rolls
Init == rolls = <<>>
Roll == \E r \in {RandomElement(1..1000)} : rolls' = rolls @@ (r :> r)
Few == \A r, s, t \in DOMAIN rolls : r = s \/ s = t \/ r = t
Guarded == Few /\ Roll
====
"""


@pytest.fixture
def bundled_tlc(monkeypatch, another_tlc):
    monkeypatch.delenv("VSYNC_TLA2TOOLS")


def dice(folder, action):
    (folder / "Dice.tla").write_text(DICE)
    (folder / "Dice.cfg").write_text(f"INIT Init\nNEXT {action}\nINVARIANT Few\n")
    return run_tlc(folder / "Dice.tla", folder / "Dice.cfg", brief=True)


@pytest.mark.parametrize(("action", "verdict"), [("Roll", "holds"), ("Guarded", "invariant violated")])
def test_only_a_choice_within_a_conjunction_is_drawn_in_each_step(bundled_tlc, tmp_path, action, verdict):
    """The manual says so. At the head of an action, TLC draws one number for its whole search."""
    assert dice(tmp_path, action).verdict == verdict


@pytest.mark.long
def test_a_search_with_one_worker_makes_the_same_random_choices_each_time(bundled_tlc, tmp_path):
    """The counterexample has three of a thousand numbers."""
    assert dice(tmp_path, "Guarded").counterexample == dice(tmp_path, "Guarded").counterexample


SHELVES = r"""---- MODULE Shelves ----
EXTENDS Naturals
VARIABLE stock
RECURSIVE Filled(_)
Filled(S) == IF S = {} THEN TRUE ELSE LET s == CHOOSE t \in S : TRUE IN stock[s] > 0 /\ Filled(S \ {s})
Init == stock = [s \in 1..40 |-> 1]
\* A customer empties the shelf s.
Buy(s) == Filled(DOMAIN stock) /\ stock' = [stock EXCEPT ![s] = 0]
Next == Buy(7)
Full == stock[7] = 1
====
"""


@pytest.mark.long
def test_a_step_with_a_recursive_condition_is_explained(bundled_tlc, vsync, tmp_path):
    """Without a cache, the search for the action of that step would double its work with each shelf, and give up."""
    (tmp_path / "Shelves.tla").write_text(SHELVES)
    (tmp_path / "Shelves.cfg").write_text("INIT Init\nNEXT Next\nINVARIANT Full\n")
    assert vsync("models", tmp_path / "Shelves.cfg", "--cores", "1") == 1
    assert "A customer empties the shelf 7" in said(vsync)


@pytest.mark.long
@pytest.mark.parametrize("file", ["models.toml", "results.toml"])
def test_a_pin_says_that_it_rests_on_the_cache_until_one_without_replaces_it(vsync, tmp_path, file):
    """The mark does not turn the cache on."""

    def pin():
        tables = tomllib.loads((tmp_path / file).read_text())
        return tables.get("models", tables)["Draw"]

    draw(tmp_path, checks="")
    (tmp_path / file).touch()
    models = ("models", "--spec-directory", tmp_path, "--cores", "1")
    assert vsync(*models, "--pin", "--tlc-cache") == 0
    assert pin()["pinned_with_tlc_cache"] is True
    assert vsync(*models, "--list") == 0
    assert "pinned with TLC's cache" in said(vsync)
    assert vsync(*models, "--pin") == 0
    assert "refuted the edit" not in said(vsync)
    assert "pinned_with_tlc_cache" not in pin()


@pytest.mark.long
def test_a_result_with_the_cache_does_not_stand_for_one_without(vsync, tmp_path):
    """That holds for the pinned result and for the saved one."""
    draw(tmp_path)
    (tmp_path / "results.toml").touch()
    changed = ("models", "--spec-directory", tmp_path, "--cores", "1", "--changed", "--json")
    assert vsync(*changed, "--pin", "--tlc-cache") == 0
    assert vsync.json["models"][0]["tlc_cache"] is True
    assert vsync(*changed, "--tlc-cache") == 0
    assert vsync.json["models"] == []
    assert vsync(*changed, "--resume") == 1
    assert vsync.json["models"][0]["tlc_cache"] is False


@pytest.mark.long
def test_the_option_changes_nothing_for_the_bundled_tlc(bundled_tlc, vsync, tmp_path):
    """Its safe cache is always on. A table and a pin with the keys for the cache still open."""
    draw(tmp_path, keys="tlc_cache = true\npinned_with_tlc_cache = true")
    (tmp_path / "results.toml").touch()
    changed = ("models", "--spec-directory", tmp_path, "--cores", "1", "--changed")
    assert vsync(*changed, "--pin") == 0
    assert RESTS not in said(vsync)
    draw(tmp_path)
    assert vsync(*changed, "--json") == 0
    assert vsync.json["models"] == []
    assert vsync("models", tmp_path / "Draw.cfg", "--cores", "1") == 0


def test_apalache_has_no_such_cache(vsync):
    """The option is refused, like the others of TLC."""
    assert vsync("models", "--engine", "apalache", "--tlc-cache") == 2
    assert "--tlc-cache requires --engine tlc" in said(vsync)
