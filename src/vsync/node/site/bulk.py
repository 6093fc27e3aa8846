"""Bulk channels: a large state goes to a joiner over its own connection, so that it delays no multicast.

Nodes use them only while a node without state streams (``vsync.node.site.transfers``) is in the view. The donor keeps
dialling until the joiner's node has answered. From then on that node notices a broken connection, and the joiner asks
for the remaining blocks.

Spec: StateTransfer (the bulk channel).
Paper: Birman and Joseph 1987, section 3.8.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable

from vsync.effects import OpenBulk
from vsync.errors import InputError, RemoteProtocolError
from vsync.messages import StateBlock
from vsync.node.net.network import Connection, Network
from vsync.node.net.peers import REDIAL_SECONDS
from vsync.node.site.driver import Driver
from vsync.node.values.frames import SILENT_SECONDS_MAX, Block, Bulk, Frame, Ping
from vsync.types import Address
from vsync.wire.codec import decode, encode


async def send_blocks(
    effect: OpenBulk, system: str, address: str, network: Network, is_needed: Callable[[], bool]
) -> None:
    """Send the blocks to the node at this address, retrying while ``is_needed`` returns true."""
    head = Bulk(system, str(effect.process), str(effect.group), len(effect.blocks))
    answered = asyncio.Event()
    while not answered.is_set() and is_needed():
        with contextlib.suppress(OSError):
            await _send_once(head, effect.blocks, address, network, answered)
        await asyncio.sleep(REDIAL_SECONDS)


async def _send_once(
    head: Bulk, blocks: tuple[StateBlock, ...], address: str, network: Network, answered: asyncio.Event
) -> None:
    def received(connection: Connection, frame: Frame) -> None:
        if isinstance(frame, Bulk):
            answered.set()
        if not silence.expired():
            silence.reschedule(asyncio.get_running_loop().time() + SILENT_SECONDS_MAX)

    async with asyncio.timeout(SILENT_SECONDS_MAX) as silence:
        with contextlib.closing(network.connection(received)) as connection:
            await network.dial(address, connection)
            connection.send(head)
            for block in blocks:
                if connection.closed.done():
                    return
                connection.send(Block(encode(block)))
                await asyncio.sleep(0)
                await connection.writable.wait()
            await connection.ended()


def receive_blocks(connection: Connection, head: Bulk, driver: Driver) -> None:
    """Pass the blocks that arrive on this connection to the site, and tell it if the connection ends early."""
    try:
        process, group, left = Address.parse(head.process), Address.parse(head.group), head.blocks
    except InputError as error:
        raise RemoteProtocolError(str(error)) from None

    def received(connection: Connection, frame: Frame) -> None:
        nonlocal left
        if isinstance(frame, Ping):
            return
        block = decode(frame.data) if isinstance(frame, Block) else None
        if not isinstance(block, StateBlock) or driver.ended:
            raise RemoteProtocolError("the frame is not a state block, or the site has ended")
        driver.do(driver.site.bulk_received(block))
        left -= 1
        if not left:
            connection.close()

    def ended(_: object) -> None:
        if left and not driver.ended:
            driver.do(driver.site.bulk_broken(process, group))

    connection.on_frame = received
    connection.closed.add_done_callback(ended)
    connection.send(head)
