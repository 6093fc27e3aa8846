"""The grader finds a student's program among whatever else was uploaded, and under the names that platforms give."""

import shutil
import stat
import tempfile
import zipfile
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from vsync.learn.course.class_folders import entries_of, read_class, unpack_class
from vsync.learn.course.submissions import NODE, SeveralPrograms, unpack


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(*names):
    for path in map(Path, names):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("init_ok")


def graded_file():
    (submission,) = read_class(Path("class"), NODE).submissions.values()
    return unpack(submission, Path("copy"), NODE).origin


@pytest.mark.parametrize("file", ["node_modules/a/node.js", "node_modules/a/run.sh", "env/lib/site-packages/node.py"])
def test_an_installed_library_is_copied_but_not_graded(file):
    write("class/ada/mine.js", f"class/ada/{file}")
    assert graded_file() == "mine.js"
    assert Path("copy", file).is_file()


@pytest.mark.parametrize("form", ["folder", "zip", "tar", "class zip", "class tar"])
def test_the_copy_has_the_folders_that_a_build_may_write_into(form):
    """Those are the empty ones, and those with only what a copy leaves out. A link to a folder is still left out."""
    write("class/bo.py", "class/ada/node.py", "class/ada/kept/.gitkeep", "class/ada/.git/x/y", "class/ada/src/target/x")
    Path("class/ada/bin/deep").mkdir(parents=True)
    submission = Path("class/ada")
    if "zip" not in form:  # which would store the folder in place of the link
        Path("class/ada/link").symlink_to("bin")
    if form.startswith("class"):
        submission = unpack_class(Path(shutil.make_archive("all", form[-3:], ".", "class")), Path("opened")) / "ada"
    elif form != "folder":
        submission = Path(shutil.make_archive("ada", form, submission))
    unpack(submission, Path("copy"), NODE)
    copied = {path.relative_to("copy").as_posix() for path in Path("copy").rglob("*")}
    assert copied == {"node.py", "kept", "src", "bin", "bin/deep"}


def test_a_student_without_a_program_has_a_row_if_the_names_only_look_like_those_of_canvas():
    """As with plain names, a file beside a program of the same name is no further student."""
    write("class/hw_1_01_ada.py", "class/hw_1_01_ada.pdf", "class/hw_1_02_bo.py", "class/hw_1_03_cy.7z")
    roster = read_class(Path("class"), NODE)
    assert [*roster.submissions] == ["hw_1_01_ada.py", "hw_1_02_bo.py", "hw_1_03_cy.7z"]
    assert [path.name for path in roster.ignored] == ["hw_1_01_ada.pdf"]


def test_of_several_archives_the_one_with_a_program_is_opened():
    write("code/node.py", "report/answers.pdf", "report/plot.txt")
    for name in ("code", "report"):
        shutil.make_archive(f"class/ada/{name}", "zip", name)
    assert graded_file() == "node.py in code.zip"


def test_the_only_source_file_counts_beside_several_archives():
    """It need not have the word, since it may add `_ok` to the type of any request."""
    write("code/node.py")
    for name in ("monday", "friday"):
        shutil.make_archive(f"class/ada/{name}", "zip", "code")
    with pytest.raises(SeveralPrograms, match="several archives"):
        unpack(Path("class/ada"), Path("refused"), NODE)
    Path("class/ada/mine.py").write_text("answer = kind + '_ok'")
    assert graded_file() == "mine.py"


def test_a_helper_on_canvas_takes_no_row_from_several_archives():
    write("class/bo_8_4_node.py", "code/node.py")
    for name in ("1_monday", "2_friday"):
        shutil.make_archive(f"class/ada_7_{name}", "zip", "code")
    Path("class/ada_7_3_plot.py").write_text("")
    assert {"ada_7_1_monday.zip", "ada_7_2_friday.zip"} < {*read_class(Path("class"), NODE).submissions}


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
    assert [*read_class(unpack_class(archive, Path("extracted")), NODE).submissions] == ["ada"]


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


@pytest.mark.parametrize(
    ("names", "graded"),
    [
        (["1_main.py", "2_backup.zip"], "1_main.py"),
        (["1_main.py", "2_test_main.py"], "1_main.py"),
        (["9_node.py", "10_node-1.py"], "10_node-1.py"),
    ],
)
def test_the_folder_decides_that_a_students_files_are_from_canvas(names, graded):
    """By themselves, these files might be several people's programs."""
    write("class/bo_8_3_node.py", *(f"class/ada_7_{name}" for name in names))
    roster = read_class(Path("class"), NODE)
    assert (roster.platforms, [*roster.submissions]) == (["Canvas"], ["ada_7", "bo_8"])
    assert unpack(roster.submissions["ada_7"], Path("copy"), NODE).origin == f"ada_7_{graded}"


@pytest.mark.parametrize("students", [["ada_7"], ["ada_7", "bo_8"]])
def test_a_download_from_canvas_may_have_two_usual_names_for_everybody(students):
    for number, student in enumerate(students, start=1):
        write(f"class/{student}_{number}0_node.py")
        for upload, name in enumerate(["links.py", "node.js"], start=1):
            Path(f"class/{student}_{number}{upload}_{name}").write_text("")
    roster = read_class(Path("class"), NODE)
    assert (roster.platforms, [*roster.submissions]) == (["Canvas"], students)


@pytest.mark.parametrize(
    ("ada", "bo", "other"),
    [
        ("hw_1_01", "hw_1_02", "extra_2_03_cy.py"),
        ("hw_1_1", "hw_1_2", "hw_2_3_cy.py"),
        ("hw_1_1", "hw_1_2", "extra_1_3_cy.py"),
        ("a_1_1", "a_1_2", "b_2_1_cy.py"),
        ("hw_1_1", "hw_1_2", "notes_2027_03_01.txt"),
    ],
)
def test_a_teachers_own_names_make_no_archive_a_backup(ada, bo, other):
    """Canvas could have made each of these names, but not all of them together."""
    write(f"class/{ada}_ada.py", f"class/{other}", "code/node.py")
    shutil.make_archive(f"class/{bo}_bo", "zip", "code")
    assert {f"{ada}_ada.py", f"{bo}_bo.zip"} < {*read_class(Path("class"), NODE).submissions}


@pytest.mark.parametrize(
    ("later", "graded", "ignored"), [("init_ok", "10_node-1.go", ["ada_7_9_node.go"]), ("", "9_node.go", [])]
)
def test_of_two_programs_of_one_usual_name_only_the_later_is_taken(later, graded, ignored):
    """Go could not build both together. A file that is no program replaces none."""
    write("class/bo_8_3_node.py", "class/ada_7_9_node.go")
    Path("class/ada_7_10_node-1.go").write_text(later)
    roster = read_class(Path("class"), NODE)
    assert unpack(roster.submissions["ada_7"], Path("copy"), NODE).origin == f"ada_7_{graded}"
    assert [path.name for path in roster.ignored] == ignored


def test_the_teacher_is_told_how_the_folder_was_read(vsync):
    write(*(f"class/{name}" for name in ("ada_7_1_a.py", "ada_7_2_b.py", "ada_7_3_c.pdf", "bo_8_4_d.pdf", "venv/e")))
    assert vsync("grade", "causal", "class", "--csv", "grades.csv", "--unconfined", "--cores", 1) == 0
    for words in ("from Canvas", "which file of ada_7", "Ignoring ada_7_3_c.pdf", "Ignoring venv", "3 submissions"):
        assert words in vsync.out
    shutil.rmtree("class")
    write("class/ada.pdf", "class/ada.txt")
    assert vsync("grade", "causal", "class", "--csv", "grades.csv", "--unconfined", "--cores", 1, "--json") == 0
    assert (vsync.json["platforms"], vsync.json["entries"]) == ([], [{"entry": "ada.pdf", "name": "ada"}])
    assert [each["entry"] for each in vsync.json["ignored"]] == ["ada.txt"]


PREFIXES = ["", "ada", "ada_1", "ada_1_2_", "ada_1_3_", "ada_late_1_4_", "bo_5_6_", "hw_1_01_", "hw_1_02_"]
PREFIXES += ["Cy_7_assignsubmission_file_", *(f"W_di_attempt_2025-03-0{day}-10-00-00_" for day in (1, 2))]
ENDINGS = [".py", ".pdf", ".zip", "node.py", "node-1.py", "mine.py", "run.sh", "notes.txt", "target", "work"]


@given(
    st.dictionaries(
        st.builds(str.__add__, st.sampled_from(PREFIXES), st.sampled_from(ENDINGS)),
        st.sampled_from(["init_ok", "text", "folder", "empty folder"]),
        max_size=8,
    ),
    st.sampled_from([None, "zip", "tar"]),
)
def test_each_entry_of_a_class_is_in_one_row_or_named_as_ignored(contents, form):
    """That also holds for the archive of the class."""
    contents |= {"zoe.py": "init_ok"}
    with tempfile.TemporaryDirectory() as scratch:
        (folder := Path(scratch, "class")).mkdir()
        for name, content in contents.items():
            if content == "folder":
                write(folder / name / "node.py")
            elif content == "empty folder":
                (folder / name).mkdir()
            else:
                (folder / name).write_text(content)
        if form:
            folder = unpack_class(Path(shutil.make_archive(str(folder), form, folder)), Path(scratch, "extracted"))
        roster = read_class(folder, NODE)
    in_rows = [path for submission in roster.submissions.values() for path in entries_of(submission)]
    assert sorted(path.name for path in (*in_rows, *roster.ignored)) == sorted(contents)
