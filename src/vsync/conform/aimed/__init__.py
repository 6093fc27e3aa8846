"""Aimed runs: runs for situations that a random search seldom reaches, such as a crash during a flush.

`families` defines them. The grader of the course plays those of each stage, and `vsync conform` those that `selection`
chooses for its settings. The runs of `secrets` are not prepared: they watch the program, and choose their victims.
"""
