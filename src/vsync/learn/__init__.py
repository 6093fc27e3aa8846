"""Lessons in which a student drives the real protocols, and the checker grades the runs.

`docs/start/teaching.md` is the manual, and `docs/reference/lesson-format.md` describes the files.
"""
