"""A chat log: every server has the same lines in the same order. Each server greets the others at every view.

Start it once for each address in VSYNC_CLUSTER, with its VSYNC_ADDRESS. `test_worked.py` finds the mistake of `hasty`.
"""

import json

import vsync


class Log(list[str]):
    """One server's replica of the log."""

    def save(self) -> bytes:
        return json.dumps(self).encode()

    def load(self, data: bytes) -> None:
        self[:] = json.loads(data)


async def main(node: vsync.Node, *, total_order: bool = True) -> None:
    log = Log()
    async with node.join("chat", state=log, messages=str) as group:
        say = group.abcast if total_order else group.cbcast
        async for event in group:
            match event:
                case vsync.View():
                    await say(f"hi from {node.number}")
                case vsync.Message(line):
                    log.append(line)
                    print(line)


async def hasty(node: vsync.Node) -> None:
    """A mistake: causal order puts an answer after its question, but does not order two who speak at once."""
    await main(node, total_order=False)


if __name__ == "__main__":
    vsync.run(main)
