"""Checks models on the workers of a Dask cluster, one model in each task.

A task carries the text of every module that its model needs, so the workers check the user's edits, and need no shared
disk. `vsync.jobs.cluster` says what happens when a worker dies.
"""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import attrs

from vsync.errors import EngineError, EngineStopped, InputError
from vsync.jobs import cluster
from vsync.jobs.runner import run_seeds
from vsync.modelcheck.catalog.bases import GeneratedConfig
from vsync.modelcheck.catalog.digests import model_digests
from vsync.modelcheck.catalog.models import Model
from vsync.modelcheck.catalog.running import (
    ModelEvent,
    ModelFinished,
    ModelResult,
    modules_of,
    run_model,
)
from vsync.modelcheck.tla.sources import Sources
from vsync.modelcheck.tla.tla_source import modules_used
from vsync.modelcheck.tlc.engine_process import disk_needed, scratch_directory
from vsync.modelcheck.tlc.reached import HISTORY_PREMISES


@attrs.frozen(kw_only=True)
class _Task:
    model: Model
    texts: Mapping[Path, str]
    digest: str
    watches: bool


def run_on_cluster(
    models: Sequence[Model],
    scheduler: str,
    *,
    on_event: Callable[[ModelEvent], None],
    library: Sequence[Path] = (),
    watches: bool = False,
    until_refuted: bool = False,
) -> list[ModelResult]:
    """Checks models like `run_models`, but on the workers of a Dask cluster.

    `scheduler` is the address of the Dask scheduler. Raises EngineError if all workers are lost.
    """
    models = [model.with_snapshot() for model in models]
    digests = model_digests(models, library)
    tasks = [_task(model, digests[model.name], library, watches) for model in models]
    by_name = {model.name: model for model in models}
    results: dict[str, ModelResult] = {}

    def receive(result: ModelResult) -> None:
        model = by_name[result.model.name]
        results[model.name] = attrs.evolve(result, model=model)
        on_event(ModelFinished(result=results[model.name]))

    report = run_seeds(
        _check,
        tasks,
        failed=lambda result: until_refuted and result.refutes,
        max_failures=1,
        on_result=receive,
        scheduler=scheduler,
    )
    if report.error:
        raise EngineError(f"only {len(results)} of {len(models)} models were checked: {report.error}")
    return [results[model.name] for model in models if model.name in results]


def _task(model: Model, digest: str, library: Sequence[Path], watches: bool) -> _Task:
    folders = model.sources.search_path(library)
    modules = modules_of(model, folders)
    if premises := next(filter(Path.is_file, (folder / f"{HISTORY_PREMISES}.tla" for folder in folders)), None):
        modules = [*modules_used(premises, folders).values(), *modules]
    portable = attrs.evolve(model, config=GeneratedConfig(name=model.name, text=model.config_text))
    texts = {each.path.absolute(): each.text for each in modules}
    return _Task(model=portable, texts=texts, digest=digest, watches=watches)


def _check(task: _Task) -> ModelResult:
    """Checks one model on a Dask worker, in a temporary folder with copies of its modules.

    The result names the user's original files, and not the copies.
    """
    with scratch_directory("vsync-task-") as folder:
        with disk_needed():
            for path, text in task.texts.items():
                (folder / path.name).write_text(text, encoding="utf-8")
        model = attrs.evolve(task.model, module=folder / task.model.module.name, sources=Sources(folders=(folder,)))
        if model_digests([model], ())[model.name] != task.digest:
            raise InputError(f"a worker would check {model.name} with another TLC: give all the same VSYNC_TLA2TOOLS")
        result = run_model(model, on_event=_stop_if_cancelled, watches=task.watches)
    if result.tlc is None:
        return result
    originals = {path.name: path for path in task.texts}
    files = tuple(originals.get(path.name, path) for path in result.tlc.files)
    return attrs.evolve(result, tlc=attrs.evolve(result.tlc, files=files))


def _stop_if_cancelled(_: ModelEvent) -> None:
    """Stops TLC, by raising EngineStopped, if the Dask task has been cancelled.

    This is called for each event of a model. TLC reports its progress once a minute, so a cancelled check ends within a
    minute.
    """
    if cluster.is_cancelled():
        raise EngineStopped("the check was cancelled")
