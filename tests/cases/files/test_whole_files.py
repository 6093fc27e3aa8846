"""A file appears under its name only when it is complete."""

import stat

import pytest

from vsync.errors import InputError
from vsync.files.whole_files import whole_file, write_whole


def test_a_failure_leaves_the_old_file_and_nothing_else(tmp_path):
    """Half of the new content is never seen."""
    path = tmp_path / "report"
    path.write_text("old")

    def fail_halfway():
        with whole_file(path) as partial:
            partial.write_text("half")
            raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        fail_halfway()
    assert path.read_text() == "old"
    assert list(tmp_path.iterdir()) == [path]


@pytest.mark.parametrize(
    ("before", "private", "after"), [(0o600, False, 0o600), (0o664, False, 0o664), (0o664, True, 0o600)]
)
def test_a_replaced_file_keeps_its_permissions_unless_it_is_private(tmp_path, before, private, after):
    """Writing a file again does not let others read it, and a link to it stays a link."""
    path, link = tmp_path / "report", tmp_path / "link"
    path.touch()
    path.chmod(before)
    link.symlink_to(path)
    with whole_file(link, private=private) as partial:
        partial.write_text("new")
    assert path.read_text() == "new"
    assert stat.S_IMODE(path.stat().st_mode) == after


@pytest.mark.parametrize("name", ["loop", "missing/report", "file/report", "."])
def test_a_place_that_cannot_be_written_is_an_error_of_input(tmp_path, name):
    """The message names the place."""
    (tmp_path / "loop").symlink_to("loop")
    (tmp_path / "file").touch()
    with pytest.raises(InputError, match=str(tmp_path / name)):
        write_whole(tmp_path / name, "text")
