"""Old names of `vsync.testing`, examples and lessons."""

MODULES: dict[str, str] = {}

NAMES: dict[str, dict[str, object]] = {}
