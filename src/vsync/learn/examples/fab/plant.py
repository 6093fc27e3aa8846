"""The plant: the world outside, which no transaction undoes. Here it is a folder, with a file for each wafer."""

import asyncio
from pathlib import Path

WAFERS = tuple(f"wafer {number}" for number in range(1, 7))
STAGES = ("in the store", "at the bath", "coated", "shipped")


class Plant:
    """The physical plant. Each motion takes ``seconds``."""

    def __init__(self, folder: Path, seconds: float) -> None:
        self.folder = folder
        self.seconds = seconds

    def coats(self, wafer: str) -> int:
        """How often a wafer has been coated. A second coat spoils it."""
        path = self.folder / wafer
        return len(path.read_text().split()) if path.exists() else 0

    async def coat(self, wafer: str, microns: int) -> None:
        await asyncio.sleep(self.seconds / 2)
        with (self.folder / wafer).open("a") as file:
            print(microns, file=file)
        await asyncio.sleep(self.seconds / 2)

    async def drive(self) -> None:
        await asyncio.sleep(self.seconds)
