"""The lessons that are shipped, and the teachers' solutions of their exercises."""

from vsync.learn.lesson import lessons_in, sections_of

ALL = lessons_in()
LABS = [lesson for lesson in ALL if lesson.has_lab]


def solution_of(lesson, key="win"):
    """The teacher's moves that win the lab, or with `lose` those that do not."""
    return next(each for each in sections_of(lesson.folder / "teacher.md") if key in each.keys).items(key)


SOLUTIONS = {
    step.text("exercise"): (lesson.folder / "teacher.md").read_text(encoding="utf-8").split("```python")[1].strip("`\n")
    for lesson in ALL
    for step in lesson.steps
    if "exercise" in step.keys
}
