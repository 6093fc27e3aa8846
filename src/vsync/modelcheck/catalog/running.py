"""Runs models with TLC, several at a time, and compares each result with the expected one.

The number of distinct states of a complete run does not depend on the number of workers. The depth does, so it is
compared only after runs with one worker. Small models run in parallel with one worker each. Long ones of the full tier
then run alone with all workers, but liveness is always checked with one (see `vsync.modelcheck.tlc.tlc`).
Brief models whose result is known share a JVM for each core (see `vsync.modelcheck.tlc.shared_jvm`).
"""

import contextlib
import threading
from collections.abc import Callable, Generator, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from functools import partial
from pathlib import Path

import attrs

from vsync.errors import EngineError, InputError
from vsync.jobs.cores import usable_cores
from vsync.jobs.interrupts import exit_on_signals
from vsync.modelcheck.catalog.basic_events import basic_events, never_reached
from vsync.modelcheck.catalog.digests import model_digests, premise_digests
from vsync.modelcheck.catalog.models import HEAP_MB, TWIN, Model, refuse_unknown_constants
from vsync.modelcheck.catalog.theorems import numbering_warnings, refuse_other_theorem
from vsync.modelcheck.tla.older_copies import edited
from vsync.modelcheck.tla.tla_source import Module, read_module
from vsync.modelcheck.tlc.caveats import with_draws
from vsync.modelcheck.tlc.distributed import WORKERS_MIN, can_be_distributed, run_distributed
from vsync.modelcheck.tlc.newer_features import advice_on
from vsync.modelcheck.tlc.pluscal import stale_translations
from vsync.modelcheck.tlc.reached import Premise, reached_in, runs_reaching, watched_modules, without_reports
from vsync.modelcheck.tlc.shared_jvm import SharedJvm, can_share
from vsync.modelcheck.tlc.tlc import Progress, TlcResult, TlcVerdict, find_jar, find_java, run_tlc, sany

SHARING_MIN = 4
"""The least number of suitable models for which a shared JVM is used. With fewer, its slower start does not pay."""


@attrs.frozen(kw_only=True)
class ModelResult:
    """The result of checking one model, compared with what the model expects.

    Attributes:
        tlc: What TLC has reported, or None if TLC failed.
        reasons: A message for each difference from the expected result.
        distributed: Whether TLC's distributed mode checked the model.
        missed: The premises that the model must reach, but that this run did not reach.
        witnessed: The digest from `premise_digests`, if this run or a recorded one has reached all those premises.
        never_reached: A phrase, such as "a view change", for each basic event that did not occur. It is None if no
            events were watched.
        resumed: Whether the result was saved by an earlier command of the user.
    """

    model: Model
    tlc: TlcResult | None
    reasons: tuple[str, ...]
    distributed: bool = False
    missed: tuple[Premise, ...] = ()
    witnessed: str | None = None
    never_reached: tuple[str, ...] | None = None
    resumed: bool = False

    @property
    def has_verdict(self) -> bool:
        """Whether TLC has found that the model holds, or that it is violated."""
        return self.tlc is not None and (self.tlc.verdict is TlcVerdict.HOLDS or self.tlc.verdict.violated)

    @property
    def was_checked(self) -> bool:
        """Whether TLC has finished its check, even if that leaves the liveness undecided."""
        return self.tlc is not None and not self.tlc.verdict.is_error

    @property
    def refutes(self) -> bool:
        """Whether TLC has found a violation of a formula that should hold. A changed state count alone does not count.

        A model of the kind "reached" violates one formula on purpose, to show that a situation can occur. Such a model
        has no planted bug, so all its other formulas should hold.
        """
        if self.tlc is None or not self.tlc.verdict.violated:
            return False
        if self.model.kind == "reached":
            return self.tlc.violated not in (None, self.model.by)
        return self.model.verdict == "holds"

    @property
    def as_expected(self) -> bool:
        """Whether the result is exactly as in `models.toml`."""
        return not self.reasons

    @property
    def has_new_counts(self) -> bool:
        """Whether only the state count or the depth differs from the expected result, as is usual after an edit."""
        if self.tlc is None or self.tlc.verdict is not TlcVerdict.HOLDS:
            return False
        return bool(self.reasons) and self.reasons == _count_differences(self.model, self.tlc)

    @property
    def is_wrong(self) -> bool:
        """Whether the result differs from the expected one in more than its state count and depth."""
        return not self.as_expected and not self.has_new_counts

    @property
    def warnings(self) -> tuple[str, ...]:
        """Messages about possible mistakes in the model, which are reported whatever the verdict is."""
        return self.tlc.warnings if self.tlc else ()

    @property
    def printed(self) -> list[str]:
        """The values that the model has printed with `Print` or `PrintT`."""
        return without_reports(self.tlc.printed) if self.tlc else []

    @property
    def files(self) -> tuple[Path, ...]:
        """The file that states the configuration, and the modules that TLC says it has parsed."""
        return (self.model.configured_in.absolute(), *self.tlc.files) if self.tlc else ()

    @property
    def pinned(self) -> bool:
        """False if the model should have a stored state count to compare with, but has none. Otherwise True.

        A missing depth is tolerated, because measuring the depth would need a slow run with one worker.
        """
        model = self.model
        has_counts = model.verdict == "holds" and model.random is None and model.kind != TWIN
        return not has_counts or model.states is not None


@attrs.frozen(kw_only=True)
class ModelStarted:
    """An event of `run_models`: TLC has started to check a model."""

    model: Model
    workers: int


@attrs.frozen(kw_only=True)
class ModelProgressed:
    """An event of `run_models`: TLC has reported its progress with a model."""

    model: Model
    progress: Progress


@attrs.frozen(kw_only=True)
class ModelFinished:
    """An event of `run_models`: the check of a model has ended."""

    result: ModelResult


ModelEvent = ModelStarted | ModelProgressed | ModelFinished


def run_models(
    models: Sequence[Model],
    *,
    cores: int | None = None,
    on_event: Callable[[ModelEvent], None] | None = None,
    library: Sequence[Path] = (),
    distributed: bool = False,
    watches: bool = False,
    for_stories: bool = False,
    until_refuted: bool = False,
) -> list[ModelResult]:
    """Checks the models with TLC, several at a time, and returns the results in the order of the models.

    The models also start in that order. If TLC fails on a model, the model's result has the reason. On Ctrl-C and
    SIGTERM, every TLC is ended before this returns. Raises EngineError if TLC is missing.

    Args:
        models: The models to check.
        cores: The number of cores to use, or None for all.
        on_event: Called when a model starts, makes progress or finishes. It is called from any thread, but never from
            two at once.
        library: Folders in which to look for modules, after a model's own folders.
        distributed: Whether to use TLC's distributed mode for the models that it can check. Those models run one after
            the other.
        watches: Whether each result should say if a view change, a delivery or a crash never occurred. Distributed runs
            cannot report that.
        for_stories: Whether to give each model a JVM of its own, so that its counterexample can be explained
            afterwards. In a shared JVM, `CHOOSE` depends on the earlier models, so a later evaluation of the
            counterexample would choose differently.
        until_refuted: Whether to stop as soon as a formula that should hold is violated. The unfinished models are then
            missing from the results.
    """
    find_java()
    find_jar()
    cores = max(1, cores or usable_cores())
    shares = not for_stories and can_share() and sum(map(_suits_shared_jvm, models)) >= SHARING_MIN
    runner = _Runner(on_event=on_event or (lambda _: None), library=tuple(library), shares=shares, watches=watches)
    remote = {model.name for model in models if distributed and not model.random and can_be_distributed(model.config)}
    alone = {model.name: model for model in models if model.name in remote or model.runs_alone}
    results: dict[str, ModelResult] = {}

    def finished() -> Generator[ModelResult, None, None]:
        yield from runner.in_parallel([model for model in models if model.name not in alone], cores)
        for name, model in alone.items():
            yield runner.run(model, max(cores, WORKERS_MIN) if name in remote else cores, distributed=name in remote)

    with exit_on_signals(), contextlib.closing(runner), contextlib.closing(finished()) as in_turn:
        for result in in_turn:
            results[result.model.name] = result
            if until_refuted and result.refutes:
                break
    return [results[model.name] for model in models if model.name in results]


def run_model(model: Model, *, on_event: Callable[[ModelEvent], None], watches: bool = False) -> ModelResult:
    """Checks one model in this thread, with one worker. The arguments are those of `run_models`."""
    return _Runner(on_event=on_event, library=(), shares=False, watches=watches).run(model, 1)


def modules_of(model: Model, library: Sequence[Path]) -> list[Module]:
    """Returns the modules that a run of a model needs. Raises InputError if one is missing or ambiguous."""
    roots = watched_modules(model.module, model.reaches, model.sources.search_path(library))
    return [*{name: each for root in roots for name, each in model.sources.modules(root, library).items()}.values()]


def refuse_ignored_constants(model: Model, library: Sequence[Path]) -> None:
    """Raises InputError if a model's configuration sets a constant that TLC would silently ignore.

    Nothing is raised if the model's module does not parse, or uses a missing module. The constant may then only seem
    unknown, and TLC will report the real problem.
    """
    try:
        refuse_unknown_constants(model, library)
    except InputError:
        if sany(model.module, library=library).ok:
            raise


def refuse_other_text(tlc: TlcResult, modules: Sequence[Module]) -> None:
    """Raises InputError if TLC may have checked a different text than we expect.

    `modules` were read before the run. TLC's text differs if a file was edited during the run, or if TLC found a
    different file with the same name.
    """
    parsed = {path.name: path for path in tlc.files}
    for module in modules:
        path = parsed.get(module.path.name, module.path)
        if not (path.is_file() and read_module(path).text == module.text):
            raise InputError(
                f"{module.path} changed while TLC was running: check the model again"
                if path.resolve() == module.path.resolve()
                else f"TLC read {path} instead of {module.path}: remove or rename one of them"
            )


def refuse_empty(model: Model, tlc: TlcResult) -> None:
    """Raises InputError if a model holds only because it has no initial state.

    A model that checks only ASSUME statements needs no states, and is accepted.
    """
    needs_states = model.configuration.sections.keys() & {"SPECIFICATION", "INIT", "INVARIANTS", "PROPERTIES"}
    if tlc.verdict is TlcVerdict.HOLDS and tlc.distinct == 0 and needs_states:
        raise InputError(
            f"{model.name} has no initial state, so nothing was checked: correct its constants or its initial predicate"
        )


def own_among(models: Sequence[Model]) -> list[Model]:
    """Returns the models that the user has written or changed, as opposed to unchanged bundled models.

    A model is the user's if it was given as a file, if its module or configuration is new or edited, or if the command
    line overrides its constants or random runs.
    """
    written = set(edited({path for model in models for path in (model.module, model.configured_in)}))
    return [
        model
        for model in models
        if not model.listed_in or model.is_changed or written & {model.module, model.configured_in}
    ]


def with_warnings_on(modules: Sequence[Module], model: Model, tlc: TlcResult) -> TlcResult:
    """Returns a copy of TLC's result with added warnings about possible mistakes that TLC itself does not report.

    The warnings are about values that are drawn at random, a theorem number that may be miscounted, and an outdated
    translation of PlusCal.
    """
    tlc = with_draws(tlc, modules, model.configuration)
    warnings = (*tlc.warnings, *numbering_warnings(model, modules), *stale_translations(modules))
    return attrs.evolve(tlc, warnings=tuple(dict.fromkeys(warnings)))


def differences_from(model: Model, tlc: TlcResult) -> tuple[str, ...]:
    """Returns a message for each way in which TLC's result differs from the result that the model expects."""
    if tlc.verdict is TlcVerdict.UNDECIDED:
        return (tlc.message,)
    if model.verdict == "violated":
        return _violation_differences(model, tlc)
    if tlc.verdict is not TlcVerdict.HOLDS:
        found = f" ({_names(tlc)})" if tlc.verdict.violated and tlc.verdict is not TlcVerdict.DEADLOCK else ""
        return (f"it should hold, but TLC reports {tlc.verdict.value}{found}: {tlc.message}",)
    reasons = list(_count_differences(model, tlc))
    for name in model.reaches:
        runs = runs_reaching(name, tlc.printed)
        if name not in reached_in(tlc.printed):
            reasons.append(f"{name} is never false: the model does not reach that case")
        elif model.reaching_runs > 1 and runs < model.reaching_runs:
            advice = "the first two steps of a run do not count. Raise `runs` or `steps`, or remove `reaching_runs`"
            reasons.append(f"{name} is false in {runs} runs, not {model.reaching_runs}: {advice}")
    return tuple(reasons)


def _count_differences(model: Model, tlc: TlcResult) -> tuple[str, ...]:
    """Returns a message for the state count, and one for the depth, if TLC's number differs from the stored one."""
    reasons = []
    pinned = "pinned with TLC's cache" if model.pinned_with_cache else "pinned"
    if model.states is not None and tlc.distinct != model.states:
        reasons.append(f"TLC found {tlc.distinct} distinct states, but {model.states} are {pinned}")
    if model.depth is not None and tlc.workers == 1 and tlc.depth != model.depth:
        reasons.append(f"TLC reached depth {tlc.depth}, but {model.depth} is {pinned}")
    return tuple(reasons)


def _violation_differences(model: Model, tlc: TlcResult) -> tuple[str, ...]:
    """Compares TLC's result with the violation that a model expects.

    Returns a tuple with one message if TLC has not found that violation, and otherwise an empty tuple.
    """
    if tlc.verdict is TlcVerdict.HOLDS:
        what = {"planted bug": "the planted bug was not found", "reached": "the case was not reached"}
        return (f"{model.by} should be violated, but holds: {what.get(model.kind, 'nothing was violated')}",)
    if not tlc.verdict.violated:
        return (f"{model.by} should be violated, but TLC reports {tlc.verdict.value}: {tlc.message}",)
    if tlc.violated != model.by:
        return (f"{model.by} should be violated, but TLC reports a violation of {_names(tlc)}",)
    return ()


def _missed(premises: Sequence[Premise], tlc: TlcResult) -> tuple[Premise, ...]:
    """Returns the premises that a complete run of TLC has not reached. The result is empty unless the model holds."""
    reached = set(reached_in(tlc.printed))
    return tuple(each for each in premises if tlc.verdict is TlcVerdict.HOLDS and each.label not in reached)


def _describe_missed_premise(premise: Premise) -> str:
    if not premise.guarantees:
        return f"it never takes the step {premise.name}: raise its bounds, or let another model claim it in steps.toml"
    return (
        f"it never reaches {premise.name}, a premise of {', '.join(premise.guarantees)}: "
        f'raise its bounds, or add "{premise.name}" to `unreached` in its table'
    )


def _is_known_to_reach_cases(model: Model, library: Sequence[Path]) -> bool:
    """Returns whether a model is already known to reach all the situations that it lists under `reaches`.

    That is so if the model lists none, or if its present text has a recorded result.
    """
    return not model.reaches or model.recorded == model_digests([model], library)[model.name]


def _suits_shared_jvm(model: Model) -> bool:
    """Returns whether a model may be tried in a shared JVM, which is trusted only to confirm an expected result.

    The model must be brief and need no special JVM. Its expected result must be known exactly: either a violation, or
    both the state count and the depth.
    """
    is_known = model.verdict == "violated" or None not in (model.states, model.depth)
    has_usual_jvm = model.brief and model.heap_mb == HEAP_MB
    return is_known and has_usual_jvm and model.kind != "liveness" and not model.random


def _names(tlc: TlcResult) -> str:
    return tlc.violated or " or ".join(tlc.candidates) or "an unnamed property"


@attrs.frozen(kw_only=True)
class _Runner:
    """Checks the models of one call of `run_models`, and holds the state that its threads share."""

    on_event: Callable[[ModelEvent], None]
    library: tuple[Path, ...]
    shares: bool
    watches: bool = False
    jvms: dict[int, SharedJvm] = attrs.field(factory=dict)
    stop: threading.Event = attrs.field(factory=threading.Event)
    lock: threading.Lock = attrs.field(factory=threading.Lock)

    def close(self) -> None:
        for jvm in self.jvms.values():
            jvm.close()

    def report(self, event: ModelEvent) -> None:
        with self.lock:
            self.on_event(event)

    def in_parallel(self, models: Sequence[Model], cores: int) -> Generator[ModelResult, None, None]:
        """Checks models in parallel, and yields each result when it is ready.

        Closing the generator early ends every TLC.
        """
        with ThreadPoolExecutor(max_workers=cores) as pool:
            try:
                for future in as_completed([pool.submit(self.run, model, 1) for model in models]):
                    yield future.result()
            except BaseException:
                self.stop.set()
                pool.shutdown(cancel_futures=True)
                raise

    def run(self, model: Model, workers: int, *, distributed: bool = False) -> ModelResult:
        """Checks one model, and returns its result.

        If TLC fails, the result has the reason. But if we have stopped TLC on purpose, the error is raised.
        """
        self.report(ModelStarted(model=model, workers=workers))
        try:
            model = model.with_snapshot()
            result = self._check(model, workers, distributed=distributed)
        except (EngineError, InputError) as error:
            if self.stop.is_set():
                raise
            result = ModelResult(model=model, tlc=None, reasons=(str(error),), distributed=distributed)
        self.report(ModelFinished(result=result))
        return result

    def _check(self, model: Model, workers: int, *, distributed: bool) -> ModelResult:
        library = model.sources.search_path(self.library)
        modules = modules_of(model, library)
        refuse_ignored_constants(model, library)
        if model.theorem:
            refuse_other_theorem(model, {module.path.stem: module for module in modules})
        digest = premise_digests([model], library).get(model.name)
        due = () if digest == model.witnessed else model.claimed
        # A distributed run cannot report which premises and cases it reaches.
        distributed = distributed and not due and _is_known_to_reach_cases(model, library)
        is_watched = self.watches and model.verdict == "holds" and not distributed
        events = basic_events(model, library) if is_watched else ()
        if model.kind == "liveness" and not distributed:
            workers = 1  # otherwise TLC would start twice
        alone = partial(run_tlc, reaches=model.reaches, premises=(*due, *events), random=model.random)
        confirmed = None if distributed else self._confirm(model, library, due, events)
        tlc = confirmed or (run_distributed if distributed else alone)(
            model.module,
            model.checked_config,
            workers=workers,
            deadlock=model.deadlock,
            heap_mb=model.heap_mb,
            on_progress=lambda progress: self.report(ModelProgressed(model=model, progress=progress)),
            library=library,
            stop=self.stop,
            brief=model.brief,
            cache=model.tlc_cache,
        )
        refuse_other_text(tlc, modules)
        refuse_empty(model, tlc)
        tlc = with_warnings_on(modules, model, tlc)
        missed = _missed(due, tlc)
        reasons = differences_from(attrs.evolve(model, reaches=()) if distributed else model, tlc)
        if tlc.verdict.is_error:
            reasons = tuple(reason + advice_on(tlc.output, modules) for reason in reasons)
        return ModelResult(
            model=model,
            tlc=tlc,
            reasons=(*reasons, *map(_describe_missed_premise, missed)),
            distributed=distributed,
            missed=missed,
            witnessed=digest if tlc.verdict is TlcVerdict.HOLDS and not missed else None,
            never_reached=never_reached(events, tlc),
        )

    def _confirm(
        self, model: Model, library: Sequence[Path], premises: Sequence[Premise], events: Sequence[Premise]
    ) -> TlcResult | None:
        """Tries to confirm a model's expected result in this thread's shared JVM, which saves starting a new JVM.

        Returns TLC's result if it is the expected one. Returns None if the model does not suit a shared JVM, or gave
        any other result. The caller then checks the model in a JVM of its own.
        """
        if not (self.shares and _suits_shared_jvm(model)):
            return None
        if model.verdict == "holds" and model.recorded not in (None, model_digests([model], library)[model.name]):
            return None  # after an edit the counts usually differ, so the model would have to run twice
        jvm = self.jvms.setdefault(threading.get_ident(), SharedJvm())
        check = partial(run_tlc, deadlock=model.deadlock, library=library, reaches=model.reaches, stop=self.stop)
        try:
            watched = (*premises, *events)
            tlc = check(model.module, model.checked_config, heap_mb=HEAP_MB, brief=True, premises=watched, jvm=jvm)
        except EngineError:
            if self.stop.is_set():
                raise
            return None
        return None if differences_from(model, tlc) or _missed(premises, tlc) else tlc
