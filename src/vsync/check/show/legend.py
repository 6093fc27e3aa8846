"""The legend of a page: what each shape means, and a summary of the protocols whose packets the run shows."""

import re
from collections.abc import Iterable
from typing import Final

from vsync.check.show.labels import cross, tick
from vsync.check.show.mechanism import Packet
from vsync.check.show.model import Model

_PILL: Final = '<rect class="{}" x="2" y="3" width="30" height="14" rx="7"/>'
_KEYS: Final = {
    "The present, above": (
        (_PILL.format("f0"), "a packet that carries a message"),
        (_PILL.format("paper s0 outlined"), "a packet that carries none"),
        ('<path class="rule" d="M4 2Q4 17 30 17"/>', "a link with no packet on it"),
    ),
    "The history, below": (
        ('<circle class="f0" cx="17" cy="10" r="7"/>', "multicast; the message keeps its colour"),
        ('<circle class="t0 s0 outlined" cx="17" cy="10" r="7.5"/>' + tick(17, 10, "s0"), "delivery"),
        ('<path class="wire carries s0" d="M4 17L30 3"/>', "a message, from sending to arrival"),
        ('<path class="wire" d="M4 17L30 3"/>', "another packet, named where it is sent"),
        ('<path class="wire dashed" d="M4 17L30 3"/>', "a packet that is still in flight"),
        ('<rect class="plain" x="12" y="1" width="10" height="18" rx="5"/>', "the voting on a view"),
        ('<path class="cut" d="M17 2V18"/>', "a view is installed"),
        ('<path class="hold f0" d="M2 5h30v4H2z"/><path class="hold f1" d="M12 11h20v4H12z"/>',
         "a stripe for each message held back"),
        ('<rect class="flush" x="2" y="2" width="30" height="16" rx="4"/>', "flush, until the next view"),
        (cross(17, 10, 6), "a crash, or a lost packet"),
        ('<rect class="plain" x="12" y="5" width="10" height="10"/>', "a process leaves, or stops"),
        ('<circle class="muted" cx="17" cy="10" r="3.5"/>', "a step inside a process"),
        ('<path class="plain" d="M17 3l7 7l-7 7l-7 -7z"/>', "any other event"),
        ('<circle class="violation" cx="17" cy="10" r="8"/>', "events that together break a guarantee"),
    ),
}  # fmt: skip
_RULES: Final = {
    r"Flush for (site )?view \d": (
        "<b>Flush.</b> Before a new view, each survivor sends the others a Flush with the messages that they may lack. "
        "It says Ready when it has every Flush, and installs the view when it has every Ready."
    ),
    r"propose \d+ for ": (
        "<b>ABCAST.</b> Each member proposes a number, and the sender makes the highest final. The lowest number is "
        "delivered first, once it is final. In a tie, the sender that comes first in the view wins."
    ),
}
"""A short explanation of each protocol.

The key is a regular expression that matches the label of one of its packets.
"""


def legend() -> str:
    """Returns the HTML of the legend, which explains each shape in the pictures."""
    shape = '<svg class="vsync" width="34" height="20" aria-hidden="true">{}</svg><span>{}</span>'
    parts = (f"<b>{heading}</b>{''.join(shape.format(*key) for key in keys)}" for heading, keys in _KEYS.items())
    return f'<div class="legend">{"".join(parts)}</div>'


def protocol_rules(models: Iterable[Model]) -> str:
    """Returns a paragraph of HTML for each protocol whose packets these runs show."""
    labels = {each.label for model in models for each in model.mechanism.entries if isinstance(each, Packet)}
    shown = (rule for pattern, rule in _RULES.items() if any(re.match(pattern, label) for label in labels))
    return "".join(f"<p>{rule}</p>" for rule in shown)
