"""How the releases in headers are ordered."""

from vsync.traces.headers import release_order


def test_releases_are_ordered_as_pip_orders_them():
    """A version under development comes before its release, and a text that is no version before all."""
    releases = ["my build", "0.9.0", "0.10.0", "0.13.0.dev0", "0.13.0"]
    assert sorted(reversed(releases), key=release_order) == releases
    assert release_order(None) == release_order("my build")
