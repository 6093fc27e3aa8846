"""Lessons in which a student drives the real protocols, and the judges grade the runs. `README.md` is the manual."""
