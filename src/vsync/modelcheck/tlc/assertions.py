"""Describes a failed Assert, which is also what a failed `assert` of PlusCal becomes.

If an action has the Assert, TLC 2.15 prints no run to it, although it prints one to any other error. So the model is
checked again with a stand-in for Assert, which prints the message and then fails with an ordinary error.
"""

import re
from typing import Final

STAND_IN: Final = "VsyncAssert"
DEFINITION: Final = (
    f"{STAND_IN}(vsyncHolds, vsyncMessage) ==\n"
    "    IF vsyncHolds THEN TRUE ELSE VsyncTLC!PrintT(vsyncMessage) /\\ CHOOSE vsyncNone \\in {} : TRUE"
)
"""The stand-in, for a module in which `VsyncTLC` is an instance of TLC."""
REPLACEMENT: Final = f"CONSTANT Assert <- [TLC] {STAND_IN}\n"
"""What the configuration needs for it."""


def failed_assertion(value: str, errors: str) -> str:
    """Returns a sentence on the Assert with this message. TLC's errors mostly list the expressions around it."""
    places = re.findall(r"^\d+\. Line (\d+), .+ in (?!Vsync)(\w+)$", errors, re.MULTILINE)
    which = f"The Assert in line {places[-1][0]} of module {places[-1][1]}" if places else "An Assert"
    return f"{which} fails, with the message {' '.join(value.split())}."
