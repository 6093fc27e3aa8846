"""The seats of a theatre, sold by several servers. Each server has a replica of the bookings.

Whoever books a seat first gets it, and later guests wait for it. So all servers must see the bookings in the same
order: they are sent by ABCAST.

Start it once for each address in VSYNC_CLUSTER, with its VSYNC_ADDRESS. `test_seats.py` tests it under faults.
"""

import json
from dataclasses import dataclass

import vsync


@dataclass(frozen=True)
class Booking:
    seat: str
    guest: str


class Seats:
    """One server's replica: for each seat the guest who has it, and then those who wait."""

    def __init__(self) -> None:
        self.guests: dict[str, list[str]] = {}

    def apply(self, booking: Booking) -> None:
        guests = self.guests.setdefault(booking.seat, [])
        if booking.guest not in guests:
            guests.append(booking.guest)

    def save(self) -> bytes:
        """Return what a new server is given. Equal states must give equal bytes, so that tests can compare them."""
        return json.dumps(self.guests, sort_keys=True).encode()

    def load(self, data: bytes) -> None:
        self.guests = json.loads(data)


async def book(node: vsync.Node, seat: str, guest: str) -> None:
    """Send a booking to all servers, this one included."""
    await node.abcast("seats", Booking(seat, guest))


async def serve(node: vsync.Node, seats: Seats) -> None:
    """Keep a replica up to date. Whenever all servers are there, a new seat is offered, and each has a customer."""
    async with node.join("seats", state=seats, messages=Booking) as group:
        async for event in group:
            match event:
                case vsync.View(members) if len(members) == len(node.cluster):
                    await book(node, f"A{len(seats.guests) + 1}", f"guest {node.number}")
                case vsync.Message(booking):
                    seats.apply(booking)
                    print(f"{booking.seat}: {', '.join(seats.guests[booking.seat])}")


async def main(node: vsync.Node) -> None:
    await serve(node, Seats())


if __name__ == "__main__":
    vsync.run(main)
