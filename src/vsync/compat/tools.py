"""Old names of the toolkit."""

MODULES: dict[str, str] = {}

NAMES: dict[str, dict[str, object]] = {}
