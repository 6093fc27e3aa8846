"""Old names of nodes."""

NAMES: dict[str, dict[str, object]] = {
    "node.client.group": {"Group.came": "_event_count", "Group.process": "_process"},
    "node.client.journal": {name: f"node.client.journal_format:{name}" for name in ("HEAD", "entries_of")},
    "node.durability.restarts": {"Verdict": "RestartVerdict"},
    "node.net.network": {"in_words": "describe_error"},
    "node.node": {"Node.begin_anew": "acknowledge_exclusion", "Node.process": "_sending_process"},
    "node.values.settings": {
        name: f"node.host.environment:{name}" for name in ("SettingsArguments", "expanded", "key_files", "settings_of")
    },
}
