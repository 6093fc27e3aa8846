"""Old names of nodes."""

MODULES: dict[str, str] = {"node.write_off": "node.force_quorum", "node.orders": "node.operator_commands"}

NAMES: dict[str, dict[str, object]] = {}
