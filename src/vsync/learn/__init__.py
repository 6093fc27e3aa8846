"""Lessons in which a student drives the real protocols, and the checker grades the runs (`vsync learn`).

A student chooses the moves of a run in a web page: who multicasts, which packet arrives, who crashes. The sites are
those of `vsync.sim`, and `vsync.check` gives the verdict. Begin with `run`, which turns moves in words into moves of
the simulator, and then read `answers`, the one interface between the page and Python.

The page keeps the list of moves, and sends all of it with each request. Python plays the run from its start, and
remembers nothing in between. So going back is just a shorter list, and the same code can answer from a local server
(`server`) or from Pyodide in the browser, when `export` has written the lessons as static files.

What the student has done is kept by the page: in the file of `student_work`, or, on an exported site, in the browser.

A lesson:

- `lesson` parses the Markdown files in `lessons/`, and `facts` computes the answers to their questions from the run.
- `pages` plays every step beforehand and builds the site, with the scripts and styles in `page/`.
- `checking` plays a lesson from end to end for its author (`vsync learn --check`).

A run:

- `world` has the group and the names of its members, and `disk` an external disk that checks fencing tokens.
- `mistakes` selects the broken protocols that students are asked to defeat.
- `one_order` lets the checker report two orders of ABCASTs at once, without waiting for a view change.
- `schedules` plays, draws and shrinks lists of moves, and `saved_runs` repeats a run that a student has saved.
- `frames` collects what the page shows after a move, and `pictures` chooses what the viewer draws of a run.

Exercises in code and on the specification:

- `exercises` puts a student's function in place of a protocol's decision or a checker; the templates are in `tasks/`.
- `grading` runs that function on prepared and random schedules, and `loop_limit` stops its endless loops.
- `rules` presents a TLA+ definition that the student may change, `model_checking` checks the change with TLC on
  the small and the larger model of `rule_models`, and `counterexamples` draws what TLC finds.

Grading cannot look at violations alone. If A multicasts a message and the student's function never lets anybody deliver
it, no safety guarantee is broken. So a function also fails if the members get less far than they do with the right
protocol after the same moves.

Two subpackages are independent of the lessons, and are not exported with them: `course/` has the programming
assignments and grades their submissions, and `examples/` has the sample applications. `docs/start/teaching.md` is the
manual, and `docs/reference/lesson-format.md` describes the files.
"""
