"""Describes a failed Assert, which is also what a failed `assert` of PlusCal becomes.

If an Assert in an action fails, TLC 2.15 prints no counterexample, although it does for other errors. So the model is
checked again with a stand-in for Assert, which prints the message and then fails with an ordinary error.
"""

import re
from typing import Final

STAND_IN: Final = "VsyncAssert"
DEFINITION: Final = (
    f"{STAND_IN}(vsyncHolds, vsyncMessage) ==\n"
    "    IF vsyncHolds THEN TRUE ELSE VsyncTLC!PrintT(vsyncMessage) /\\ CHOOSE vsyncNone \\in {} : TRUE"
)
"""The TLA+ definition of the stand-in for Assert. Its module must define `VsyncTLC` as an instance of TLC."""
REPLACEMENT: Final = f"CONSTANT Assert <- [TLC] {STAND_IN}\n"
"""The line of a configuration that replaces Assert by the stand-in."""


def failed_assertion(value: str, errors: str) -> str:
    """Returns a sentence that says which Assert has failed, and with which message.

    `value` is the Assert's message. `errors` is TLC's error output, which usually gives the Assert's line and module.
    """
    places = re.findall(r"^\d+\. Line (\d+), .+ in (?!Vsync)(\w+)$", errors, re.MULTILINE)
    which = f"The Assert in line {places[-1][0]} of module {places[-1][1]}" if places else "An Assert"
    return f"{which} fails, with the message {' '.join(value.split())}."
