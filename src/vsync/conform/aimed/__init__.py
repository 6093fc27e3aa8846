"""Aimed runs: runs for situations that a random search seldom reaches, such as a crash during a flush.

`families` defines the prepared scenarios. The grader of the course plays the scenarios of each stage, and `vsync
conform` plays the scenarios that `selection` chooses for its settings. The runs of `secrets` are not prepared in
advance: they watch the program, and make those nodes fail that know something which the others do not. The runs of
`miscounts` combine such a minority with a pending leave or join, with duplicate answers, or with old answers.
"""
