"""An address is an integer, but people see its text."""

from vsync.types import Address


def test_an_address_in_a_column_is_its_text():
    """Only a format that is meant for numbers gives the integer."""
    address = Address.parse("2.1.3")
    assert f"{address}|{address:>7}|{address:7}|{address:*^7s}" == "2.1.3|  2.1.3|2.1.3  |*2.1.3*"
    for numeric in ("d", "x", "020", "0>20", ","):
        assert format(address, numeric) == format(int(address), numeric)
