"""The commands that test a program of the user's.

- `conform` tests a program in any language with the harness `vsync.conform`, and is the place to begin.
  `conform_report` presents its result as text, JSON and JUnit XML. `saved_runs` replays its failing runs,
  and `run_steps` describes their steps.
- `assignment` writes the handout and the starter of an assignment of `vsync.learn.course`.
- `grade` runs the stages of an assignment on one submission, or on those of a class. Each submission is tested by
  `stage_worker`, in a process of its own and in a copy of its folder, so that a student's code that crashes or hangs
  does not end the grading of the others.
"""
