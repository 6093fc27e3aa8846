"""Settings are validated before a node starts, and come from arguments, the environment and a file."""

from __future__ import annotations

from pathlib import Path

import pytest

from vsync.errors import InputError
from vsync.node.settings import settings_of

A, B = "127.0.0.1:7001", "127.0.0.1:7002"


@pytest.mark.parametrize(("given", "message"), [
    ({"cluster": [A]}, "set VSYNC_ADDRESS"),
    ({}, "set VSYNC_ADDRESS.*set VSYNC_SOCKET"),
    ({"address": A, "cluster": [B]}, "is not in the cluster"),
    ({"address": A, "cluster": [A, A]}, "lists a node twice"),
    ({"address": "127.0.0.1", "cluster": [A]}, "invalid address"),
    ({"address": A, "cluster": [A, "node.invalid:7001"]}, "cluster key is required"),
    ({"address": A, "cluster": [A], "listen": "0.0.0.0:7001"}, "cluster key is required"),
    ({"address": A, "cluster": [A], "seeds": [B]}, "unknown field `seeds`"),
    ({"address": A, "cluster": [A], "new": "perhaps"}, "Expected `bool`"),
    ({"config": "missing.toml"}, "cannot read settings"),
])  # fmt: skip
def test_wrong_settings_are_refused(given: dict, message: str) -> None:
    """Nothing has started by then."""
    with pytest.raises(InputError, match=message):
        settings_of(given, {})


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_arguments_override_the_environment_which_overrides_the_file(encoding: str, tmp_path: Path) -> None:
    """The order of the cluster's list does not matter."""
    path = tmp_path / "node.toml"
    path.write_bytes(f'address = "{A}"\r\ncluster = ["{B}", "{A}"]\r\ntrace = "file"\r\n'.encode(encoding))
    environment = {"VSYNC_CONFIG": str(path), "VSYNC_ADDRESS": B, "VSYNC_TRACE": "environment", "VSYNC_NEW": "true"}
    settings = settings_of({"trace": Path("argument")}, environment)
    assert (settings.address, settings.number, settings.trace, settings.new) == (B, 2, "argument", True)
    assert settings.digest == settings_of({"address": A, "cluster": f"{A}, {B}"}, {}).digest
