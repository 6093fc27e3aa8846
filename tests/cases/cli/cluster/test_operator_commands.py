"""The operator's commands: their confirmation, keys, remedies and options, as far as these need no running node."""

import io
import logging

import pytest

from support.command_line import CommandLine
from vsync.errors import InputError
from vsync.node.operations.force_quorum import QuorumLoss


@pytest.mark.parametrize(("typed", "code"), [("", 2), ("y\n", 2), ("no\n", 2), ("Yes\n", 0)])
def test_a_quorum_is_forced_only_after_a_yes(
    vsync: CommandLine, monkeypatch: pytest.MonkeyPatch, typed: str, code: int
) -> None:
    """The warning names both sets of nodes and the risk. Any other answer aborts, on a line of its own."""
    forced = []

    async def find(address: str, network: object) -> QuorumLoss:
        return QuorumLoss([address], {"2.1": "127.0.0.1:7002"})

    async def force(self: QuorumLoss, network: object) -> bool:
        forced.append(self)
        return True

    monkeypatch.setattr("vsync.cli.cluster.force_quorum.find_quorum_loss", find)
    monkeypatch.setattr(QuorumLoss, "force_quorum", force)
    monkeypatch.setattr("sys.stdin", io.StringIO(typed))
    assert vsync("force-quorum", "127.0.0.1:7001") == code
    assert len(forced) == (code == 0)
    for part in ("continue:    127.0.0.1:7001", "evicted:  127.0.0.1:7002", "split brain"):
        assert part in vsync.err
    assert vsync.err.endswith("\nvsync: Aborted. Nothing has changed.\n") == (code == 2)


def test_a_daemon_needs_a_socket(vsync: CommandLine) -> None:
    """The error says how to give one."""
    assert vsync("node", "--address", "127.0.0.1:7001", "--cluster", "127.0.0.1:7001") == 2
    assert "pass --socket PATH" in vsync.err


@pytest.mark.parametrize("command", ["status", "evict 2.1.1", "force-quorum", "force-recovery jobs"])
def test_the_key_comes_from_the_option_or_else_the_environment(
    vsync: CommandLine, monkeypatch: pytest.MonkeyPatch, command: str
) -> None:
    """The key is read before any connection is made."""
    used = []

    def network(keys: list[str]) -> None:
        used.append(keys)
        raise InputError("no such key")

    monkeypatch.setattr("vsync.node.net.network.Keys", network)
    monkeypatch.setenv("VSYNC_KEYS", "new.key, old.key")
    name, *rest = command.split()
    assert vsync(name, "127.0.0.1:7001", *rest) == vsync(name, "127.0.0.1:7001", *rest, "--key", "own.key") == 2
    assert used == [["new.key", "old.key"], ["own.key"]]


def test_a_remedy_repeats_the_key(vsync: CommandLine, monkeypatch: pytest.MonkeyPatch) -> None:
    """It can be copied as it is, from the status and from an error. A lobby is shown as what it means."""

    async def status_of(address: str, network: object) -> dict[str, object]:
        return {
            "address": address, "ready": False, "waits_for": f"a log: run `vsync force-recovery {address} jobs`",
            "sites": {}, "unconnected": {}, "groups": {"vsync.lobby jobs": {"id": 1, "members": ["1.1.1"]}},
            "queues": {}, "slows_senders": False, "rates": {"multicasts": 0, "deliveries": 0, "datagrams": 0},
            "nodes": [], "releases": {}, "sick_members": [], "could_split": [], "space_alarms": {}, "disk": None,
            "watermarks": {}, "list_version": 0,
        }  # fmt: skip

    monkeypatch.setattr("vsync.cli.cluster.status.status_of", status_of)
    monkeypatch.setattr("vsync.cli.cluster.status.OperatorNetwork", lambda keys: None)
    assert vsync("status", "127.0.0.1:7001", "--key", "my key") == 1
    assert "`vsync force-recovery 127.0.0.1:7001 jobs --key 'my key'`" in " ".join(vsync.out.split())
    assert "jobs waits to restart from its logs: 1.1.1" in vsync.out
    assert vsync("evict", "127.0.0.1:7001", "2.1", "--key", "k") == 2
    assert "`vsync status --key k`" in " ".join(vsync.err.split())


@pytest.mark.parametrize(("options", "level"), [((), logging.INFO), (("--log-level", "error"), logging.ERROR)])
def test_a_daemon_logs_at_the_given_level(
    vsync: CommandLine, monkeypatch: pytest.MonkeyPatch, options: tuple[str, ...], level: int
) -> None:
    """The default is info."""
    configured = {}

    async def serve(settings: object) -> dict[str, object]:
        return {}

    monkeypatch.setattr("vsync.cli.cluster.node._serve", serve)
    monkeypatch.setattr("logging.basicConfig", configured.update)
    assert vsync("node", "--socket", "s", "--address", "127.0.0.1:7001", "--cluster", "127.0.0.1:7001", *options) == 0
    assert configured["level"] == level


def test_the_help_of_a_daemon_names_the_settings_without_an_option(vsync: CommandLine) -> None:
    """They need the file or the environment."""
    assert vsync("node", "--help") == 0
    for name in ("machines", "unread_bytes_max", "unread_seconds_max", "lease_seconds", "trust_refusals"):
        assert name in vsync.out
