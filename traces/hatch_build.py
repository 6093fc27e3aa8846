"""A hatch build hook that generates the sample traces which are not in git, so that the wheel contains them."""

import sys
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class GenerateTraces(BuildHookInterface):
    """Writes the generated traces into this folder before the files of the wheel are collected."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Generate the traces with the code that is being built."""
        sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "src"))
        from vsync.sim.generated_traces import update_generated_traces

        update_generated_traces()
