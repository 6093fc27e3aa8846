"""Four programming assignments, with staged tests, and their grading (`vsync assignment`, `vsync grade`).

In three of them (causal order, total order and the flush) a student writes a program for `vsync.conform`. In the
fourth, a student writes a replicated key-value store in Python, which runs on the simulated nodes of `vsync.testing`.
Begin with `assignments`, which lists the stages of each with their points; `stages` defines what a stage can test.
`handouts` assembles what a student gets: a handout from `texts/`, pages of the manual, and a program from `starters/`.
`stage_table` makes the table of stages in a handout. `texts/teacher.md` answers the handouts' questions.

A submission is graded like this:

1. `class_folders` finds the submissions of a class. `submissions` unpacks each folder, archive or file into a scratch
   copy (`copies`), chooses its program, and works out how to build and run that.
2. `grading` starts a worker process, which builds the program and tests each stage, and adds up the points. The worker
   itself is `vsync.cli.conformance.stage_worker`. It runs in a `sandbox`, with a `go_cache` of its own.
3. A stage is of one of three kinds. A search makes random conformance runs, and then `fixed_runs`, which do not
   depend on the seed: `scripted_runs` has the cases in the handout, `vsync.conform.aimed` the rare situations,
   `timed_runs` losses just before a timer, and `extreme_runs` long waits and large backlogs. A budget limits the
   packets, bytes and delays of a fixed run (`budgets`). For the store, `store_runs` injects faults and checks what the
   clients were told. `ready_made` notices the parts of vsync that would solve the exercise.
4. `spreadsheet` writes the grades of the class as CSV. `report_files` keeps the reports apart from students' work.

A student's store runs inside the worker. If that were not a separate process, one endless loop would stop the grading
of the whole class; as it is, the worker is killed at its time or memory limit, and the next stage gets a new one.
The worker knows its deadline, and stops shrinking a failing run in time to report it.
Within the worker, `store_module` loads the student's module again for each simulated process. A store that kept its
data in a global variable would otherwise share it among all servers, and seem perfectly replicated without sending a
message. `printed_output` keeps what the store prints.

The exercises inside the lessons are graded elsewhere, in `vsync.learn.grading`.
"""
