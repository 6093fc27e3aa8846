"""Lessons as teachers write them: prose under headings, with lines like `> do: crash A`.

`docs/reference/lesson-format.md` describes the format.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final

import attrs

from vsync.check.guarantees import GUARANTEES
from vsync.errors import InputError
from vsync.files.text_files import read_text
from vsync.learn.mistakes import protocol
from vsync.learn.one_order import TOTAL_ORDER, UNIFORM_ORDERS, plain_name
from vsync.learn.pictures import CHANGE, SHOWN
from vsync.learn.run import KINDS, SENDS, Setting

LESSONS: Final = Path(__file__).parent / "lessons"
KEYS: Final[dict[str, tuple[str, ...]]] = {
    # The whole lesson.
    "minutes": (),  # how long it takes
    "sites": (),  # how many sites there are
    # The run.
    "protocol": (),  # begins a new run, of the correct protocol or of a mutant
    "do": (),  # the moves that are made before the step is shown
    # A question.
    "ask": ("fact", "choices", "why"),  # the question
    "choices": (),  # the answers to choose from
    "then": ("ask",),  # the moves that are made after the student has chosen
    "fact": ("ask",),  # the fact about the run that decides the answer
    "why": (),  # the reason for the answer, or for the result of a `try`
    "predict": (),  # an experiment, and its hidden result
    # A lab.
    "lab": ("protocol", "right"),  # the guarantee to break
    "goal": ("lab",),  # that goal in plain words
    "send": ("lab",),  # the multicasts that the student may make
    "allow": (),  # the faults that the student may inject
    "controls": ("lab",),  # which of CONTROLS it offers
    "hint": ("lab",),  # one hint
    "right": (),  # why the correct protocol cannot be broken in this way
    "seed": (),  # where the search for a winning run begins
    # The pictures.
    "show": (),  # which packets and stamps they show from here on
    "look": (),  # the event from which on a long history is in sight
    "value": (),  # a number that each member keeps, and what messages do to it
    # The specification and the code.
    "rule": (),  # a definition to show
    "line": ("rule",),  # one of its lines in words
    "model": ("rule",),  # the model that checks changes of it, and then additions to its configuration
    "reach": ("model",),  # a state that a changed definition must still reach
    "try": ("model",),  # a suggested change
    "action": (),  # an action to show
    "exercise": (),  # an exercise to set
    # Only in `teacher.md`.
    "win": (),  # moves that must win the lab
    "lose": (),  # moves that must not
}
"""Each key of a lesson, with the keys that it needs in the same step."""
CONTROLS: Final = ("undo", "hold", "step", "fork", "compare")
"""What a lab can offer beside its moves. Without the key `controls`, it has all."""
ARROW: Final = " => "
FENCE: Final = "```"


@attrs.define
class Section:
    """A heading, its prose, and the values of its keys, each with its file and line."""

    title: str  # the heading
    place: str  # the file and line of the heading
    prose: str = ""  # the lines that are not keys
    keys: dict[str, list[tuple[str, str]]] = attrs.field(factory=dict)  # by key: (place, value) for each line

    def text(self, key: str) -> str:
        """Return the value of a key. If the key has several lines, their values are joined by spaces."""
        return " ".join(value for _, value in self.keys.get(key, ()))

    def items(self, key: str) -> list[str]:
        """Return the comma-separated items in the value of a key."""
        return [item for _, item in self.located(key)]

    def located(self, key: str) -> list[tuple[str, str]]:
        """The items of a key, each with its file and line."""
        return [
            (at, " ".join(item.split()))
            for at, value in self.keys.get(key, ())
            for item in value.split(",")
            if item.strip()
        ]

    def pairs(self, key: str) -> Iterator[tuple[str, str, str]]:
        """Each line of a key: its file and line, and the two sides of its last arrow."""
        for place, value in self.keys.get(key, ()):
            left, arrow, right = value.rpartition(ARROW)
            with errors_at(place):
                if not arrow:
                    raise InputError(f"the arrow is missing: write `> {key}: ...{ARROW}...`")
            yield place, left, right

    def at(self, key: str) -> contextlib.AbstractContextManager[None]:
        """Return a context in which an ``InputError`` gets the file and line of this key."""
        return errors_at(self.keys[key][0][0] if key in self.keys else self.place)

    def number(self, key: str, default: int, among: range) -> int:
        """Return the value of a key as a number, which must be in the range ``among``."""
        with self.at(key):
            if not (text := self.text(key) or str(default)).isdecimal() or int(text) not in among:
                raise InputError(f"{text!r} is not a number from {among[0]} to {among[-1]}")
        return int(text)


@attrs.frozen
class Lab:
    """A task: violate this guarantee with this mutant. The search for a winning run starts at ``seed``."""

    setting: Setting
    mutant: str
    guarantee: str
    start: list[str]
    seed: int


@attrs.frozen
class Lesson:
    """The lesson in a folder. ``head`` is what stands before the first step."""

    folder: Path
    head: Section
    steps: list[Section]

    @classmethod
    def of(cls, folder: Path) -> Lesson:
        """Read a lesson. Raises ``InputError`` with the line that is wrong."""
        head, *steps = sections_of(folder / "lesson.md")
        labs = [step for step in steps if "lab" in step.keys]
        with errors_at(labs[-1].place if labs else head.place):
            if len(labs) > 1:
                raise InputError(f"{len(labs)} steps have `> lab:`, but a lesson has at most one")
        return cls(folder, head, steps)

    @property
    def setting(self) -> Setting:
        """The number of sites, and the kinds of move that the steps of this lesson may make.

        If any step lets packets overtake each other, no process may fail or join. Otherwise all other kinds are
        allowed.
        """
        overtakes = any("overtake" in step.items("allow") for step in self.steps)
        return Setting(sites=self.head.number("sites", 3, range(2, 6)), allows=KINDS[:1] if overtakes else KINDS[1:])

    def setting_of(self, step: Section) -> Setting:
        """Return the setting for a step. Its number of sites is that of the step which began the present run."""
        starts = [self.head, *(each for each in self.steps[: self.steps.index(step) + 1] if "protocol" in each.keys)]
        return attrs.evolve(self.setting, sites=starts[-1].number("sites", self.setting.sites, range(2, 6)))

    def pictured(self, setting: Setting, step: Section) -> Setting:
        """Return ``setting`` with the keys `show` and `value` that apply to a step, which say what its picture shows.

        A key stays in force until a later step sets it again.
        """
        sections = [self.head, *self.steps[: self.steps.index(step) + 1]][::-1]
        shows, value = (next((each for each in sections if key in each.keys), self.head) for key in ("show", "value"))
        for place, word in shows.located("show"):
            with errors_at(place):
                if word not in SHOWN:
                    raise InputError(f"unknown value {word!r} of `show`: choose from {', '.join(SHOWN)}")
        for number, (place, item) in enumerate(value.located("value")):
            with errors_at(place):
                if not (CHANGE.fullmatch(item) if number else re.fullmatch(r"\w+ -?\d{1,9}", item)):
                    raise InputError(f"cannot read {item!r}: write something like `stock 5, sale -1, double *2`")
        return attrs.evolve(setting, shows=shows.items("show"), value=value.items("value"))

    @property
    def has_lab(self) -> bool:
        """Whether one of its steps is a lab."""
        return any("lab" in step.keys for step in self.steps)

    @property
    def lab(self) -> Lab:
        """Its lab, if it has one."""
        step = next(step for step in self.steps if "lab" in step.keys)
        for key, known in (("lab", GUARANTEES), ("allow", KINDS), ("controls", CONTROLS)):
            for place, word in step.located(key):
                with errors_at(place):
                    if word not in known:
                        raise InputError(f"unknown value {word!r} of `{key}`: choose from {', '.join(known)}")
        for place, send in step.located("send"):
            with errors_at(place):
                if not re.fullmatch(rf"([A-E]'*\d?|\*) ({'|'.join(SENDS)}) (\w+|\*)", send):
                    raise InputError(f"{send!r} is not a multicast: write something like 'A multicasts hello'")
        with step.at("protocol"):
            protocol(step.text("protocol"))
        guarantee = plain_name(step.text("lab"))
        words = {*step.items("allow"), *(word for move in step.items("do") for word in move.split())}
        nobody_fails = words.isdisjoint(("crash", "kill", "suspect", "suspects", "leave"))
        one_order = step.text("lab") in UNIFORM_ORDERS or (guarantee == TOTAL_ORDER and nobody_fails)
        setting = attrs.evolve(
            self.setting_of(step), allows=step.items("allow"), sends=step.items("send"), one_order=one_order
        )
        setting = attrs.evolve(setting, given=step.items("do"))
        return Lab(setting, step.text("protocol"), guarantee, step.items("do"), step.number("seed", 0, range(10**9)))


def lessons_in(folder: Path = LESSONS) -> list[Lesson]:
    """The lesson in a folder, or those in its folders, by their names."""
    found = sorted([*folder.glob("lesson.md"), *folder.glob("*/lesson.md")])
    if not found:
        raise InputError(
            f"{folder}: no lesson.md is in this folder or its subfolders: vsync learn --copy DIR writes some"
        )
    return [Lesson.of(path.parent.absolute()) for path in found]


def sections_of(path: Path) -> list[Section]:
    """The sections of a file; the first is that of its title."""
    try:
        lines = read_text(path).removesuffix("\n").split("\n")
    except OSError as error:
        raise InputError(f"{path}: cannot read the file: {error.strerror}") from None
    sections: list[Section] = []
    is_code = False
    for number, line in enumerate(lines, start=1):
        place = f"{path}:{number}"
        with errors_at(place):
            if sections and (is_code or line.startswith(FENCE)):
                is_code ^= line.startswith(FENCE)
                sections[-1].prose += line.rstrip() + "\n"
            elif re.match(r"##\s" if sections else r"#\s", line):
                sections.append(Section(line.lstrip("#").strip(), place))
            elif not sections:
                if line.strip():
                    raise InputError("the title is missing: begin with `# `")
            elif line.startswith(">"):
                key, _, value = (part.strip() for part in line[1:].partition(":"))
                if key.lower() not in KEYS or not value:
                    raise InputError(
                        f"cannot read {line.strip()[:40]!r}: write `> key: value`, with one of {', '.join(KEYS)}"
                    )
                sections[-1].keys.setdefault(key.lower(), []).append((place, value))
            else:
                sections[-1].prose += line.rstrip() + "\n"
    if not sections:
        raise InputError(f"{path}: the file is empty: give it a title and steps")
    for section in sections:
        for key in section.keys:
            with section.at(key):
                if missing := [other for other in KEYS[key] if other not in section.keys]:
                    raise InputError(f"`> {key}:` needs `> {missing[0]}:` in the same step")
    return sections


@contextlib.contextmanager
def errors_at(place: str) -> Iterator[None]:
    """Put this file and line before the message of any ``InputError`` that the block raises."""
    try:
        yield
    except InputError as error:
        file, _, line = place.rpartition(":")
        raise InputError(f"{file}: line {line}: {error}") from None
