"""Service demands one order that respects causes, as far as the protocols provide it."""

import re
from pathlib import Path

import pytest

from vsync.files.locate import module_folders
from vsync.modelcheck.tlc.tlc import TlcVerdict, run_tlc


@pytest.mark.java
def test_the_step_that_closes_a_cycle_through_causes_is_refused(tmp_path: Path) -> None:
    """CBCASTs alone have no such order. Nor do the uniform ABCASTs of an excluded process, but its GBCASTs do."""
    config = tmp_path / "ServiceScripts.cfg"
    config.write_text('CONSTANTS Process = {"p", "q", "r"} Founders <- Three\nINIT Begin\nNEXT Play\n')
    result = run_tlc(Path(__file__).with_name("ServiceScripts.tla"), config, library=module_folders(), brief=True)
    assert result.verdict is TlcVerdict.HOLDS, result.output[-3000:]
    steps_left = {name: int(left) for name, left in re.findall(r'<<"(\w+)", (\d+)>>', "\n".join(result.printed))}
    allowed = ("cbcasts_overtake", "excluded_overtakes")
    refused = ("abcasts_overtake", "uniforms_overtake", "gbcasts_overtake", "cut_of_excluded", "through_all_kinds")
    assert steps_left == dict.fromkeys(allowed, 0) | dict.fromkeys(refused, 1)
