"""Finds the stored twin of a planted bug, which `vsync.modelcheck.catalog.twins` defines."""

from collections.abc import Sequence

from vsync.modelcheck.catalog.models import DEADLOCK, Model


class StoredTwins:
    """Looks for the twins of planted bugs among the models that hold."""

    def __init__(self, models: Sequence[Model]) -> None:
        holding = [model for model in models if model.verdict == "holds" and not model.random]
        self._settings = {model: model.configuration.settings for model in holding}
        self._right = {setting for settings in self._settings.values() for setting in settings.items()}

    def of(self, bug: Model) -> Model | None:
        """Returns the stored twin of a planted bug, if it has one."""
        own = bug.configuration.settings
        for model, settings in self._settings.items():
            added = own.items() - settings.items()
            if (
                (model.checks == bug.checks or bug.name.startswith(f"{model.name}_"))
                and bug.by in _checked_by(model)
                and settings.items() < own.items()
                # what a holding model has too is no bug, but another environment
                and all(value.startswith("<-") and (name, value) not in self._right for name, value in added)
            ):
                return model
        return None


def _checked_by(model: Model) -> tuple[str, ...]:
    listed = model.configuration.listed
    return (*listed.invariants, *listed.properties, *([DEADLOCK] if model.deadlock else []))
