"""The lessons that are shipped, and the teachers' solutions of their exercises."""

from vsync.learn.lesson import lessons_in

ALL = lessons_in()


SOLUTIONS = {
    step.text("exercise"): (lesson.folder / "teacher.md").read_text(encoding="utf-8").split("```python")[1].strip("`\n")
    for lesson in ALL
    for step in lesson.steps
    if "exercise" in step.keys
}
