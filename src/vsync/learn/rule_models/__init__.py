"""The two models with which TLC checks a student's rule.

`lesson_models` writes the small model of a step, whose runs TLC tries completely. `comparison` compares the student's
rule with the lesson's own, in random runs of a larger model.
"""
