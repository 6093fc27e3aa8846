"""The grader finds a student's program among whatever else was uploaded, and under the names that platforms give."""

import shutil
import stat
import zipfile
from pathlib import Path

import pytest

from vsync.learn.course.submissions import main_file, submissions_in, unpack, unpack_class


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(*names):
    for path in map(Path, names):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("init_ok")


def graded_file():
    (submission,), origins = submissions_in(Path("class")).values(), {}
    folder = unpack(submission, Path("copy"), is_in_python=False, origins=origins)
    return origins[main_file(folder, is_in_python=False)]


@pytest.mark.parametrize("file", ["node_modules/a/node.js", "node_modules/a/run.sh", "env/lib/site-packages/node.py"])
def test_an_installed_library_is_copied_but_not_graded(file):
    write("class/ada/mine.js", f"class/ada/{file}")
    assert graded_file() == "mine.js"
    assert Path("copy", file).is_file()


def test_of_several_archives_the_one_with_a_program_is_opened():
    write("code/node.py", "report/answers.pdf", "report/plot.txt")
    for name in ("code", "report"):
        shutil.make_archive(f"class/ada/{name}", "zip", name)
    assert graded_file() == "node.py in code.zip"


def test_a_tar_file_may_be_uploaded_to_canvas_again():
    write("code/node.py")
    Path(shutil.make_archive("class/code", "gztar", "code")).rename("class/ada_1_2_code.tar-1.gz")
    assert graded_file() == "node.py in ada_1_2_code.tar-1.gz"


def test_the_files_of_a_late_upload_stay_together():
    write("class/ada_late_1_2_node.py", "class/ada_late_1_3_links.py")
    assert graded_file() == "ada_late_1_2_node.py"


def test_the_archive_of_a_class_may_have_a_single_store():
    write("class/ada/store.py", "class/ada/README.md")
    archive = Path(shutil.make_archive("all", "zip", "class"))
    assert [*submissions_in(unpack_class(archive, Path("extracted")))] == ["ada"]


def test_a_zipped_report_on_canvas_is_no_second_submission():
    write("code/node.py", "report/answers.pdf")
    for number, name in enumerate(("code", "report")):
        shutil.make_archive(f"class/ada_1_{number}_{name}", "zip", name)
    assert graded_file() == "node.py in ada_1_0_code.zip"


def test_a_link_in_a_zip_file_is_left_out_as_in_a_folder():
    Path("class").mkdir()
    link = zipfile.ZipInfo("node.py")
    link.external_attr = (stat.S_IFLNK | 0o777) << 16
    with zipfile.ZipFile("class/ada.zip", "w") as archive:
        archive.writestr("mine.py", "init_ok")
        archive.writestr(link, "mine.py")
    assert graded_file() == "mine.py in ada.zip"
