"""Settings are validated before a node starts, and come from arguments, the environment and a file."""

from __future__ import annotations

from pathlib import Path

import pytest

from vsync.errors import InputError
from vsync.node.host.environment import settings_of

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
    ({"address": "node..b:1", "cluster": ["node..b:1"]}, "invalid host name 'node..b'"),
    ({"address": ":7001", "cluster": [":7001"]}, "invalid address"),
    ({"address": A, "cluster": [A], "listen": ":7001"}, "cluster key is required"),
    ({"address": A, "cluster": [A], "failure_seconds": 0.1}, "failure_seconds"),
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


def test_settings_are_read_as_people_write_them() -> None:
    """With schemes, spaces in place of commas, no host for all interfaces, and yes for true."""
    written = {
        "ADDRESS": f"tcp://{A}",
        "CLUSTER": f"tcp://{A}/ {B}\n",
        "METRICS": ":7009",
        "NEW": "Yes",
        "INSECURE": "off",
    }
    settings = settings_of({}, {f"VSYNC_{name}": value for name, value in written.items()})
    assert settings == settings_of({"address": A, "cluster": [A, B], "metrics": ":7009", "new": True}, {})


def test_a_tilde_is_the_home_directory_unless_data_is_stored_under_that_name(tmp_path: Path, monkeypatch) -> None:
    """Version 0.1.0 made a folder named ~, which must still open."""
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)
    given = {"address": A, "cluster": [A], "directory": "~/data", "keys": "~/a.key, ~/b.key"}
    settings = settings_of(given, {})
    assert [settings.directory, *settings.keys] == [str(tmp_path / "home" / x) for x in ("data", "a.key", "b.key")]
    (tmp_path / "~" / "data").mkdir(parents=True)
    assert settings_of(given, {}).directory == "~/data"
