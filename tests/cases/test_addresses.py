"""An address is an integer, but people see its text."""

from vsync.types import Address


def test_an_address_with_a_format_is_its_integer():
    """Programs may have stored such strings as keys that sort. ``!s`` pads the text."""
    address = Address.parse("2.1.3")
    assert f"{address}|{address!s:>7}" == "2.1.3|  2.1.3"
    for spec in ("d", "x", "020", "20", ">20", ","):
        assert format(address, spec) == format(int(address), spec)
