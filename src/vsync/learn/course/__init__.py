"""Four programming assignments, with staged tests, and their grading.

`assignments` lists the stages. `multicast_stages` and `store_stages` test one stage, `submissions` finds and builds
the students' programs, and `grading` runs the stages within limits. The handouts are pages of the manual.
"""
