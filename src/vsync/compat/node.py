"""Old names of nodes."""

MODULES: dict[str, str] = {"node.write_off": "node.force_quorum", "node.orders": "node.operator_commands"}

NAMES: dict[str, dict[str, object]] = {
    "node.client.group": {"Group.came": "_event_count", "Group.process": "_process"},
    "node.node": {"Node.begin_anew": "acknowledge_exclusion", "Node.process": "_sending_process"},
}
