"""`vsync force-quorum` and `vsync node`: the confirmation, and errors that need no running node."""

import io

import pytest

from support.command_line import CommandLine
from vsync.node.force_quorum import QuorumLoss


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

    monkeypatch.setattr("vsync.cli.force_quorum.find_quorum_loss", find)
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
