"""The verdict of a user's trace module on the steps of one run."""

from typing import Any

import attrs

from vsync.modelcheck.validation.own.steps import Counts


@attrs.frozen(kw_only=True)
class StepsVerdict:
    """The verdict of a user's trace module on the steps of one run.

    Attributes:
        module: The name of the trace module.
        counts: Statistics of the run's steps. They are empty unless all steps were accepted.
        line: The line that is rejected, or that cannot be checked.
        explanation: The report of the rejected step, without its headline.
        problem: Why that line cannot be checked. If this is set, the run is neither accepted nor rejected.
        steps_before: How many steps come before the rejected step.
        warnings: TLC's warnings.
    """

    module: str
    counts: Counts = attrs.field(factory=Counts)
    line: int | None = None
    explanation: tuple[str, ...] = ()
    problem: str = ""
    steps_before: int = 0
    warnings: tuple[str, ...] = ()

    @property
    def is_accepted(self) -> bool:
        """Whether the specification allows all steps."""
        return self.line is None

    def told(self, file: str) -> list[str]:
        """Returns the report of the rejected step, beginning with its headline; nothing if none is rejected."""
        headline = f"the specification does not allow the step at {file}:{self.line}"
        return [headline, *self.explanation] if self.explanation else []

    def error(self, file: str) -> str:
        """Returns the message that says why the run could not be checked, beginning with `file` and the line.

        Returns an empty string if the run has a verdict.
        """
        return f"{file}:{self.line}: {self.problem}" if self.problem else ""

    def as_json(self) -> dict[str, Any]:
        """Returns the verdict as a JSON object.

        Where possible, the object has the same keys as a verdict of vsync's own trace modules.
        """
        rejected = {
            "module": self.module,
            "line": self.line,
            "steps_before": self.steps_before,
            "reason": "the specification does not allow this step here",
            "explanation": list(self.explanation),
        }
        return {
            "module": self.module,
            "accepted": self.is_accepted,
            "steps": self.counts.actions.total(),
            **self.counts.as_json(),
            "rejected": rejected if self.explanation else None,
            "unusable": f"line {self.line}: {self.problem}" if self.problem else None,
            "warnings": list(self.warnings),
        }
