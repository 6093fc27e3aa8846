"""The settings of a node: from arguments, the environment and a file, checked before anything starts."""

from __future__ import annotations

import hashlib
import ipaddress
import os
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Any, Final

import msgspec

from vsync.errors import InputError

PREFIX: Final = "VSYNC_"
_LISTS: Final = ("cluster", "machines", "keys")


class Settings(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """What a node is told; the manual explains each field.  Errors: ``InputError`` for what cannot work."""

    address: str = ""
    cluster: tuple[str, ...] = ()
    machines: tuple[str, ...] = ()
    socket: str = ""
    directory: str = ""
    listen: str = ""
    keys: tuple[str, ...] = ()
    insecure: bool = False
    new: bool = False
    trace: str = ""
    steps: bool = False
    journal: str = ""
    metrics: str = ""
    unread_bytes_max: Annotated[int, msgspec.Meta(ge=1)] = 1 << 25
    unread_seconds_max: Annotated[float, msgspec.Meta(gt=0)] = 30
    lease_seconds: Annotated[float, msgspec.Meta(ge=0.1, le=60)] = 0.8
    trust_refusals: bool | None = None

    def __post_init__(self) -> None:
        if self.address or not self.socket:
            self.check_site()

    def check_site(self) -> None:
        """Raise ``InputError`` unless a site can run with these settings."""
        for name in ("address", "cluster"):
            if not getattr(self, name):
                raise InputError(f"expected the {name} of the node; none came: give it, or set {PREFIX}{name.upper()}")
        if self.machines and len(self.machines) != len(self.cluster):
            raise InputError(f"expected a machine for each node of the cluster; {', '.join(self.machines)} came")
        if self.steps and not self.trace:
            raise InputError("expected a trace to record the steps in; none came: set trace")
        if len({split(each) for each in self.cluster}) < len(self.cluster):
            raise InputError(f"expected each node once in the cluster; {', '.join(self.cluster)} came")
        if split(self.address) not in map(split, self.cluster):
            raise InputError(
                f"expected the address {self.address} among those of the cluster; {', '.join(self.cluster)} came: "
                "write it as it stands there, and set listen if the node has to listen elsewhere"
            )
        far = [each for each in (*self.cluster, self.listen or self.address) if not is_loopback(each)]
        if far and not self.keys and not self.insecure:
            raise InputError(
                f"expected a key, for {far[0]} is no loopback address; none came: make one with `vsync key "
                "cluster.key` and give it to each node, or set insecure if the network is yours alone"
            )
        if self.metrics:
            split(self.metrics)

    @property
    def nodes(self) -> dict[int, str]:
        """The addresses by the numbers of their sites. The order in which they were listed does not matter."""
        return dict(enumerate(sorted(self.cluster, key=split), start=1))

    @property
    def number(self) -> int:
        """The number of this node's sites."""
        return sorted(map(split, self.cluster)).index(split(self.address)) + 1

    @property
    def digest(self) -> str:
        """What stands for the list of nodes when two compare theirs."""
        listed = [(*split(address), self.machine_of(address)) for address in self.nodes.values()]
        return hashlib.blake2b(repr(listed).encode(), digest_size=8).hexdigest()

    @property
    def lease_ms(self) -> int:
        """The length of this node's leases."""
        return round(self.lease_seconds * 1000)

    @property
    def trusts_refusals(self) -> bool:
        """Whether a refused connection proves that a node has ended. Unless set, only on loopback."""
        return all(map(is_loopback, self.cluster)) if self.trust_refusals is None else self.trust_refusals

    def machine_of(self, address: str) -> str:
        """The name of the machine of a node in the list: its host, unless ``machines`` has another."""
        return self.machines[self.cluster.index(address)] if self.machines else split(address)[0]


def settings_of(given: Mapping[str, Any], environment: Mapping[str, str] = os.environ) -> Settings:
    """The settings that are given; others from the environment; others from the TOML file that ``config`` names.

    Errors: ``InputError`` if some are missing, unknown or wrong.
    """
    names = (*Settings.__struct_fields__, "config")
    values = {name: value for name in names if (value := environment.get(PREFIX + name.upper()))}
    chosen: dict[str, Any] = values | {name: _plain(value) for name, value in given.items() if value is not None}
    if "config" in chosen:
        chosen = _read(Path(chosen.pop("config"))) | chosen
    for name in _LISTS:
        if isinstance(chosen.get(name), str):
            chosen[name] = [each.strip() for each in chosen[name].split(",") if each.strip()]
    try:
        return msgspec.convert(chosen, Settings, strict=False)
    except msgspec.ValidationError as error:
        raise InputError(f"expected settings of a node ({', '.join(names)}), but: {error}") from None


def split(address: str) -> tuple[str, int]:
    """The host and the port of an address.  Errors: ``InputError`` if it has another form."""
    host, _, port = address.strip().lower().rpartition(":")
    if not host or not port.isdecimal() or not 0 < int(port) < 1 << 16:
        raise InputError(f"expected an address like 127.0.0.1:7001 or [::1]:7001; {address!r} came")
    return host.strip("[]"), int(port)


def is_loopback(address: str) -> bool:
    """Whether only this machine can reach the address."""
    host, _ = split(address)
    try:
        return host == "localhost" or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


def _plain(value: Any) -> Any:
    if isinstance(value, list | tuple):
        return [_plain(each) for each in value]
    return os.fspath(value) if isinstance(value, os.PathLike) else value


def _read(path: Path) -> dict[str, Any]:
    try:
        data = path.read_bytes()
        return tomllib.loads(data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig"))
    except (OSError, ValueError) as error:
        raise InputError(f"{path}: expected a TOML file with the settings of a node, but: {error}") from None
