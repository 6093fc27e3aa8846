"""A node with a logged list of numbers. It prints its length at the start; node 1 then adds more, and prints each."""

import asyncio
import itertools

import vsync
from vsync import tools


class Numbers(list):
    def update(self, number: int) -> None:
        self.append(number)

    def checkpoint(self):
        return [" ".join(map(str, self)).encode(), bytes(600_000)]  # so that a backup has several pieces

    def restore(self, chunks) -> None:
        text, _ = chunks
        self[:] = map(int, text.split())


async def main(node: vsync.Node) -> None:
    numbers = tools.Replicated(service := tools.Service(node, "numbers"), "numbers", Numbers)
    tools.Recovery(service)
    async with service:
        assert numbers.data == list(range(len(numbers.data)))
        print("has", len(numbers.data))
        for number in itertools.count(len(numbers.data)) if node.number == 1 else ():
            await numbers.update(number)
            print("acknowledged", number + 1)
            await asyncio.sleep(0.05)
        await service.serve()


if __name__ == "__main__":
    vsync.run(main)
