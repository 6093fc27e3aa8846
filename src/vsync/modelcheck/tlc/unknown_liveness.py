"""Withholds the verdict on liveness where TLC cannot know it.

A property of liveness is about infinite runs, which TLC finds as fair cycles among all states. In two cases its answer
means nothing:

- Random runs are finite. TLC joins their pieces to cycles, and so both misses violations and reports false ones.
- A constraint may cut off every fair run, as `n < 4` does for a counter that must keep counting. Any property is then
  true of all fair runs that are left, even `<>(n < 0)`.

The other formulas of such a model are still checked, and a violation of one of them is the verdict.
"""

from collections.abc import Sequence
from typing import Final, Protocol

import attrs

from vsync.errors import EngineError
from vsync.modelcheck.tla.configurations import Configuration
from vsync.modelcheck.tlc.reached import NO_FAIR_RUN
from vsync.modelcheck.tlc.tlc_output import TlcResult, TlcVerdict

_RANDOM: Final = (
    "Random runs are finite, so they cannot decide liveness. Check it in a full search, without `runs` or --runs."
)
_NO_FAIR_RUN: Final = (
    "The constraints cut off every fair run, so any property of liveness would hold. "
    "Bound the model by conditions in its actions instead."
)


class Recheck(Protocol):
    """A function that checks the same model again, with `properties` instead of the model's own properties.

    With `only_start`, it checks only the assumptions and the initial states.
    """

    def __call__(self, properties: Sequence[str], *, only_start: bool = False) -> TlcResult: ...


def without_unknown_liveness(result: TlcResult, configuration: Configuration, recheck: Recheck) -> TlcResult:
    """Replaces TLC's verdict on liveness by UNDECIDED if that verdict is unreliable.

    That is so after random runs, and if the constraints cut off every fair run. Other results are returned unchanged.
    `recheck` may be called to run TLC again, and so the errors are those of `run_tlc`.
    """
    if not result.has_liveness or result.verdict not in (TlcVerdict.HOLDS, TlcVerdict.TEMPORAL):
        return result
    properties = configuration.listed.properties
    if result.is_random:
        of_liveness = _liveness_properties(properties, recheck)
        if result.verdict is TlcVerdict.TEMPORAL:  # TLC stopped early, so check the other formulas again
            result = recheck([name for name in properties if name not in of_liveness])
        return _undecided(result, of_liveness, _RANDOM) if result.verdict is TlcVerdict.HOLDS else result
    is_constrained = configuration.constraints or configuration.action_constraints
    if result.verdict is TlcVerdict.HOLDS and is_constrained and not _has_fair_run(recheck):
        return _undecided(result, _liveness_properties(properties, recheck), _NO_FAIR_RUN)
    return result


def _has_fair_run(recheck: Recheck) -> bool:
    """Returns whether the model has a fair run within its constraints.

    TLC is asked to check a property that no run satisfies, so any fair run is a counterexample.
    """
    result = recheck([NO_FAIR_RUN])
    if result.verdict not in (TlcVerdict.HOLDS, TlcVerdict.TEMPORAL):
        raise EngineError(f"TLC cannot tell whether the constraints leave a fair run: {result.message}")
    return result.verdict is TlcVerdict.TEMPORAL


def _liveness_properties(properties: Sequence[str], recheck: Recheck) -> tuple[str, ...]:
    """Returns the liveness properties among `properties`, which must include at least one.

    TLC only says whether a whole configuration has liveness, so each property is tried alone.
    """
    if len(properties) == 1:
        return tuple(properties)
    return tuple(name for name in properties if recheck([name], only_start=True).has_liveness)


def _undecided(result: TlcResult, properties: tuple[str, ...], reason: str) -> TlcResult:
    return attrs.evolve(result, verdict=TlcVerdict.UNDECIDED, undecided=properties, message=reason)
