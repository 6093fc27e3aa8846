"""The network on which commands, ``Admin`` and ``backup`` reach a node, and the key that they present to it."""

from __future__ import annotations

import os
import ssl
from collections.abc import Sequence
from functools import cached_property

from vsync.node.host.environment import is_insecure, key_files
from vsync.node.net.keys import Keys, user_key
from vsync.node.net.network import Connection, HandshakeFailed, Network
from vsync.node.values.settings import is_loopback


class OperatorNetwork(Network):
    """The network through which an operator's command connects to nodes, and authenticates with the cluster's key.

    ``keys`` names the key files, and defaults to ``VSYNC_KEYS``. Raises ``InputError`` if a key cannot be loaded.

    Without any key files, the user's default key is presented to loopback addresses, unless ``VSYNC_INSECURE`` is set.
    Other addresses are dialled without a key, because a node there never uses the user's key by default.
    """

    def __init__(self, keys: Sequence[str | os.PathLike[str]] | None = None) -> None:
        super().__init__(key_files(keys))
        self._may_use_user_key = not (self.keys.files or is_insecure())

    async def dial(self, address: str, connection: Connection) -> None:
        """Connect to a node, or raise ``OSError``. Raise ``InputError`` if the user's key cannot be made or loaded."""
        try:
            await super().dial(address, connection)
        except HandshakeFailed:
            if not self._may_use_user_key:
                raise
            raise HandshakeFailed(
                "Pass the key of its cluster with --key or VSYNC_KEYS, or set VSYNC_INSECURE=true if it has none"
            ) from None

    def _tls_for(self, address: str) -> ssl.SSLContext | None:
        keys = self._user_keys if self._may_use_user_key and is_loopback(address) else self.keys
        return keys.dialling

    @cached_property
    def _user_keys(self) -> Keys:
        return Keys([user_key()])
