"""Runs checks on mutants of the code, until one of them kills it.

First each check runs once on probed code, which notes the mutants that would have changed a value. That map is cached.
A mutant then gets only the checks that it affects: first those that killed others in the same function, then the
cheapest of each family in turn, until its CPU time is used up. A family gets more of that time with each kill.
Before all these, the system's model and the tests that are marked as guarantees get as much time of their own, since
their kills say more.

Each mutant runs in a fork of this process, which has all modules and tests loaded, and replaces the code of one
function there. A kill counts only if the same check passes without the mutant. A check that runs out of time counts as
a timeout only if one call of the protocols or the site has taken half of that time; else it has shown nothing. But a
test of one of the ``TARGETS`` makes the same run each time, so it is stuck if it takes five times as long as usual.
"""

from __future__ import annotations

import gc
import math
import os
import resource
import signal
import time
import traceback
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from pathlib import Path
from types import CodeType, FrameType, FunctionType
from typing import Any, Final

import msgspec

from vsync.errors import EngineError
from vsync.files.whole_files import write_whole
from vsync_dev.mutants.by_rule.code_checks import SYSTEM, Check
from vsync_dev.mutants.by_rule.code_rules import PROTOCOLS, Probes, probed
from vsync_dev.mutants.by_rule.code_targets import TARGETS
from vsync_dev.mutants.by_rule.mutant import RuleMutant, digest_of
from vsync_dev.mutants.by_rule.results import Finding, Outcome

SECONDS: Final = 0.5
"""The CPU time for one mutant, for each unit of effort."""
CHECK_SECONDS_MAX: Final = 1.0
"""A check that takes more CPU time than this on probed code takes no part."""
IDLE_SECONDS: Final = 5
"""A check that uses no CPU time for so long is stuck, as when it waits for a thread that was not started."""
MEMORY_MAX: Final = 2**31
MACHINES: Final = (str(PROTOCOLS), str(PROTOCOLS.with_name("site")))
ENDLESS: Final = 3
"""The exit status of a fork in which a call of the protocols does not return."""


class Reach(msgspec.Struct, frozen=True):
    """The CPU time of a check, and the numbers of the mutants that affect it. None do if it fails or is too slow."""

    seconds: float
    affected: frozenset[int]
    digest: str = ""


class CodeSearch:
    """The search for some of ``mutants``, which are all mutants of the code.

    With ``as_in_pytest``, no check is too slow to take part, and the first that does not pass ends a mutant's turn.
    """

    def __init__(self, mutants: Sequence[RuleMutant], checks: Sequence[Check], *, as_in_pytest: bool = False) -> None:
        self.as_in_pytest = as_in_pytest
        self.numbers = {mutant: number for number, mutant in enumerate(mutants)}
        self.checks = checks
        self.reach: dict[str, Reach] = {}
        self._killers: dict[tuple[Path, str], Counter[str]] = defaultdict(Counter)
        self._family_kills: Counter[tuple[str, str]] = Counter()
        self._passes: dict[str, bool] = {}
        self._functions: dict[Path, list[FunctionType]] = {mutant.path: [] for mutant in mutants}
        files = {str(path): path for path in self._functions}
        gc.unfreeze()  # frozen objects are not listed
        for each in gc.get_objects():
            if type(each) is FunctionType and each.__code__.co_filename in files:
                self._functions[files[each.__code__.co_filename]].append(each)
        gc.freeze()  # or the collector of each fork would copy all pages

    def measure(self, cache: Path, on_check: Callable[[str], None]) -> None:
        """Find out which mutants affect which checks, unless a file in the folder ``cache`` says so."""
        texts = {path: probed(path, self._in(path)) for path in self._functions}
        file = cache / f"reach-{digest_of(b''.join(texts.values()).decode())}.json"
        if file.is_file() and not self.as_in_pytest:
            self.reach = msgspec.json.decode(file.read_bytes(), type=dict[str, Reach])
        compiled = {path: compile(text, path, "exec") for path, text in texts.items()}
        try:
            for check in self.checks:
                if check.name not in self.reach or self.reach[check.name].digest != check.digest:
                    found, _ = _forked(partial(self._probe, check, compiled))
                    if self.as_in_pytest and not found:
                        raise EngineError(f"{check.name} fails without any mutant: fix that first")
                    seconds, affected = found[0] if found else (0, ())
                    self.reach[check.name] = Reach(seconds, frozenset(affected), check.digest)
                on_check(check.name)
        finally:
            if not self.as_in_pytest:
                cache.mkdir(parents=True, exist_ok=True)
                write_whole(file, msgspec.json.encode(self.reach).decode())

    def try_all(self, mutant: RuleMutant) -> Finding:
        """Try all checks that a mutant affects, in the order in which they were given."""
        affected = [check for check in self.checks if self.numbers[mutant] in self.reach[check.name].affected]
        return self.run(mutant, affected, math.inf) if affected else Finding(outcome=Outcome.NO_EFFECT)

    def search(self, mutant: RuleMutant, effort: int) -> Finding:
        """Try the checks that a mutant affects."""
        affected = self._in_order(mutant)
        finding = Finding(outcome=Outcome.NO_EFFECT)
        guarantees = [check for check in affected if check.guarantee or check.family == SYSTEM]
        others = [check for check in affected if not check.guarantee and check.family != SYSTEM]
        for checks in (guarantees, others):
            if checks and finding.outcome is not Outcome.KILLED:
                finding = finding.or_stronger(self.run(mutant, checks, SECONDS * effort))
        if finding.outcome is Outcome.KILLED:
            self._killers[mutant.path, mutant.definition][finding.check] += 1
            self._family_kills[mutant.protocol, self._named(finding.check).family] += 1
        return finding

    def run(self, mutant: RuleMutant, checks: Sequence[Check], seconds: float) -> Finding:
        """Try these checks in order, but begin none after this CPU time. Raises EngineError if one fails by itself."""
        finding, running = Finding(outcome=Outcome.SURVIVED), ""
        reports, status = _forked(partial(self._try, mutant, checks, seconds))
        for report in reports:
            running = report if isinstance(report, str) else ""
            finding = finding if running else finding.or_stronger(msgspec.convert(report, Finding))
        if status == ENDLESS or (running and (mutant.protocol in TARGETS or self.as_in_pytest)):
            finding = finding.or_stronger(Finding(outcome=Outcome.TIMEOUT, check=running))
        if finding.outcome is Outcome.KILLED and not self.as_in_pytest and not self._passes_unmutated(finding.check):
            raise EngineError(f"{finding.check} fails without any mutant: fix that first")
        return finding

    def _in(self, path: Path) -> dict[int, RuleMutant]:
        return {number: mutant for mutant, number in self.numbers.items() if mutant.path == path}

    def _in_order(self, mutant: RuleMutant) -> list[Check]:
        number, killers = self.numbers[mutant], self._killers[mutant.path, mutant.definition]
        affected = [check for check in self.checks if number in self.reach[check.name].affected]
        spent: dict[str, float] = defaultdict(float)
        turn = {}
        for check in sorted(affected, key=self._place_in_family):
            share = 1 + self._family_kills[mutant.protocol, check.family]
            turn[check.name] = spent[check.family] = spent[check.family] + self.reach[check.name].seconds / share
        first = dict(killers.most_common(3))
        return sorted(affected, key=lambda check: (-first.get(check.name, 0), turn[check.name]))

    def _place_in_family(self, check: Check) -> float:
        """The cheapest comes first. But the cheapest runs of the system's model are those in which little happens."""
        reach = self.reach[check.name]
        return -len(reach.affected) if check.family == SYSTEM else reach.seconds

    def _named(self, name: str) -> Check:
        return next(check for check in self.checks if check.name == name)

    def _passes_unmutated(self, name: str) -> bool:
        if name not in self._passes:
            found, _ = _forked(lambda: [self._named(name).run().outcome])
            self._passes[name] = found == [Outcome.SURVIVED]
        return self._passes[name]

    # -- In a fork ----------------------------------------------------------------------------------------

    def _probe(self, check: Check, compiled: dict[Path, CodeType]) -> Iterator[tuple[float, set[int]]]:
        probes = Probes()
        for path, module in compiled.items():
            self._replace(path, module)
            for function in self._functions[path]:
                function.__globals__["probes_"] = probes
        began = time.process_time()
        signal.setitimer(signal.ITIMER_PROF, 0 if self.as_in_pytest else CHECK_SECONDS_MAX)
        if check.run().outcome is Outcome.SURVIVED:
            yield time.process_time() - began, probes.affected

    def _try(self, mutant: RuleMutant, checks: Sequence[Check], seconds: float) -> Iterator[str | Finding]:
        """Yield the name of each check when it begins, and its finding when it ends."""
        self._replace(mutant.path, compile(mutant.source(), mutant.path, "exec"))
        end, errors = time.process_time() + seconds, 0
        errors_max = 0 if self.as_in_pytest else 20
        for check in checks:
            yield check.name
            usual = self.reach[check.name].seconds if check.name in self.reach else CHECK_SECONDS_MAX
            _limit_time(SECONDS / 2 + 5 * usual)
            _limit_waiting()
            yield (finding := check.run())
            errors += finding.outcome is Outcome.ERROR
            if finding.outcome is Outcome.KILLED or time.process_time() > end or errors > errors_max:
                return

    def _replace(self, path: Path, module: CodeType) -> None:
        """Give the loaded functions of a file the code that they have in another version of it."""
        new = {(code.co_qualname, code.co_firstlineno): code for code in _code_in(module)}
        for function in self._functions[path]:
            if "<" not in function.__code__.co_qualname:
                function.__code__ = new[function.__code__.co_qualname, function.__code__.co_firstlineno]


def _code_in(code: CodeType) -> Iterator[CodeType]:
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield constant
            yield from _code_in(constant)


def _limit_time(seconds: float) -> None:
    """End this process after this CPU time: with the status ENDLESS if it has been in one call for half of it."""
    samples: list[FrameType | None] = []

    def sample(_: int, frame: FrameType | None) -> None:
        calls = [each for each, _ in traceback.walk_stack(frame) if each.f_code.co_filename.startswith(MACHINES)]
        samples.append(calls[-1] if calls else None)
        if len(samples) == 2:
            os._exit(ENDLESS if calls and samples[0] is samples[1] else 0)

    signal.signal(signal.SIGPROF, sample)
    signal.setitimer(signal.ITIMER_PROF, seconds / 2, seconds / 2)


def _limit_waiting() -> None:
    """End this process if it does nothing for ``IDLE_SECONDS``. A limit on its CPU time would never be reached."""
    used = [time.process_time()]

    def sample(*_: object) -> None:
        used.append(time.process_time())
        if used[-1] - used[-2] < 0.002:
            os._exit(0)

    signal.signal(signal.SIGALRM, sample)
    signal.setitimer(signal.ITIMER_REAL, IDLE_SECONDS, IDLE_SECONDS)


def _forked(work: Callable[[], Iterable[object]]) -> tuple[list[Any], int]:
    """What a function yields in a fork of this process until it ends, as JSON values; and the exit status."""
    reading, writing = os.pipe()
    if (child := os.fork()) == 0:
        status = 1
        try:
            os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
            resource.setrlimit(resource.RLIMIT_DATA, (MEMORY_MAX, MEMORY_MAX))
            with open(writing, "wb", buffering=0) as pipe:
                for each in work():
                    pipe.write(msgspec.json.encode(each) + b"\n")
            status = 0
        except MemoryError:  # the check has shown nothing
            status = 0
        except Exception:
            traceback.print_exc()
        finally:
            os._exit(status)
    os.close(writing)
    try:
        with open(reading, "rb") as pipe:
            lines = pipe.readlines()
    except BaseException:
        os.kill(child, signal.SIGKILL)
        raise
    finally:
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    if status not in (0, ENDLESS, -signal.SIGPROF):
        raise EngineError(f"a process that ran checks ended with status {status}: run the command again to continue")
    return [msgspec.json.decode(line) for line in lines if line.endswith(b"\n")], status
