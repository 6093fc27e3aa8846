"""Builds the files of the lessons' web pages.

Each step of a lesson is played here in advance, so a student can go through the steps without any Python running.

Spec: the definition of each action.
"""

from __future__ import annotations

import inspect
import json
import re
import textwrap
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from importlib import metadata
from pathlib import Path
from pkgutil import resolve_name
from typing import Any, Final

import attrs

from vsync.actions import ACTIONS
from vsync.check.show.legend import legend
from vsync.check.show.page import ASSETS, viewer_style
from vsync.check.show.svg import as_file
from vsync.errors import InputError
from vsync.files.locate import spec_text
from vsync.learn.counterexamples import with_playback
from vsync.learn.exercises import EXERCISES
from vsync.learn.facts import answer_to
from vsync.learn.frames import frame_of
from vsync.learn.lesson import CONTROLS, Lesson, Section, errors_at
from vsync.learn.mistakes import RIGHT, mistake_in, planted, protocol, right
from vsync.learn.pictures import model_of, step_with
from vsync.learn.rules import RECORDED, Rule
from vsync.learn.run import LessonRun, Setting
from vsync.learn.schedules import played
from vsync.modelcheck.tla.pruned import definitions_in

PAGE: Final = Path(__file__).parent / "page"
VIEWER: Final = ASSETS / "viewer.js"
_LIVE_SETTING: Final = Setting(
    allows=("crash", "suspect", "restart", "join", "timers"),
    sends=("* multicasts *", "* abcasts *"),
    shows=("flushes",),
)
_LIVE_START: Final = ("A multicasts m1",)
_LIVE_HANDOVER: Final = (*_LIVE_START, "arrive A>B", "crash A", "lose A>C", "B suspects A", "settle")
EDITOR: Final = ("ace.js", "mode-python.js")
_CODE: Final = re.compile(r"^```\w*(.*)\n((?:.*\n)*?)```.*$", re.MULTILINE)
Located = list[tuple[str, str]]


def files_of(lessons: Sequence[Lesson], backend: dict[str, Any]) -> dict[str, Callable[[], bytes]]:
    """The name of each file, and what makes it. Data comes as scripts, because a page on disk may fetch nothing."""
    course = {
        "lessons": [
            {
                "name": each.folder.name,
                "title": each.head.title,
                "minutes": each.head.number("minutes", 15, range(1, 600)),
            }
            for each in lessons
        ],
        "backend": backend,
        "legend": legend(),
        "editor": [name for name in _editor() if name.endswith(".js")],
    }
    data: dict[str, Callable[[], object]] = {
        "course": lambda: course,
        "actions": _actions,
        "free": _free_play,
        "live": live_group,
    }
    data |= {f"lesson-{number}": partial(steps_of, each) for number, each in enumerate(lessons, start=1)}
    files: dict[str, Callable[[], bytes]] = {path.name: path.read_bytes for path in (*sorted(PAGE.iterdir()), VIEWER)}
    return (
        files
        | _editor()
        | {"viewer.css": lambda: viewer_style().encode()}
        | {f"{name}.js": partial(_script, name, of) for name, of in data.items()}
    )


def steps_of(lesson: Lesson) -> list[dict[str, Any]]:
    """The steps with their frames and answers. Raises ``InputError`` with the line that is wrong."""
    steps = []
    for section, setting, name, before, after in _walk(lesson):
        step: dict[str, Any] = {"title": section.title, "prose": _html(_CODE.sub("", section.prose)), "protocol": name}
        step["code"] = [{"title": title.strip(), "text": text} for title, text in _CODE.findall(section.prose)]
        shown, step["frame"] = written_run(setting, name, before, section.items("then"))
        step["mistake"] = mistake_in(name)
        step["setting"] = attrs.asdict(setting)
        step["any_moves"] = attrs.asdict(setting_of_any_moves(lesson, section))
        if "ask" in section.keys:
            run, step["then"] = written_run(setting, name, after)
            with section.at("fact"):
                answer = answer_to(section.text("fact"), run)
            with section.at("choices"):
                if missing := sorted(answer - {*section.items("choices")}):
                    raise InputError(f"the right answer is not among the choices: add {missing[0]}")
            step |= {key: _html(section.text(key)) for key in ("ask", "why")}
            step |= {"choices": section.items("choices"), "answer": sorted(answer, key=section.items("choices").index)}
            step["is_one"] = len(answer) == 1 and section.text("fact").startswith("first")
        if "look" in section.keys:
            with section.at("look"):
                step["look"] = step_with(section.text("look"), model_of(shown)[0])
        if "lab" in section.keys:
            step |= {"lab": lesson.lab.guarantee, "right": _html(section.text("right"))}
            step["goal"] = _html(section.text("goal") or f"Make the checker report that {step['lab']} is violated.")
            step["controls"] = section.items("controls") or CONTROLS
            step["hints"] = [_html(hint) for _, hint in section.keys.get("hint", ())]
        step["predictions"] = [(case, _html(result)) for _, case, result in section.pairs("predict")]
        if "rule" in section.keys:
            step["rule"] = _rule(Rule.of(section), lesson)
        for key, known in (("action", ACTIONS), ("exercise", EXERCISES)):
            with section.at(key):
                if (value := section.text(key)) and value not in known:
                    raise InputError(f"unknown {key} {value!r}: choose from {', '.join(known)}")
            step[key] = value
        steps.append(step | ({"task": EXERCISES[value].task} if value else {}))
    return steps


def answers_of(lesson: Lesson) -> Iterator[tuple[Section, list[str]]]:
    """Yield each step that has a question, with the right choices. ``steps_of`` must have accepted the lesson."""
    for section, setting, name, _, after in _walk(lesson):
        if "ask" in section.keys:
            answer = answer_to(section.text("fact"), written_run(setting, name, after)[0])
            yield section, [choice for choice in section.items("choices") if choice in answer]


def setting_of_any_moves(lesson: Lesson, step: Section) -> Setting:
    """Return a setting that allows any move of the lesson, for a run that was saved when this step had another task."""
    one_order = "lab" in step.keys and lesson.lab.setting.one_order
    return attrs.evolve(lesson.pictured(lesson.setting, step), one_order=one_order)


def slides_of(lesson: Lesson) -> Iterator[tuple[str, str]]:
    """The name and the SVG of each picture of a lesson that is not the same as the one before."""
    shown = None
    for number, (section, setting, name, before, after) in enumerate(_walk(lesson), start=1):
        for part, moves in (("", before), ("-answer", after)):
            if moves != shown:
                model, found = model_of(written_run(setting, name, shown := moves)[0])
                picture = as_file(model, section.title, next(iter(found), None), step=len(model.steps) - 1)
                yield f"{lesson.folder.name}-{number:02}{part}.svg", picture


def written_run(
    setting: Setting, name: str, moves: Located, coming: Sequence[str] = ()
) -> tuple[LessonRun, dict[str, Any]]:
    """The run of moves that a teacher has written, and its frame. One that cannot be made is refused with its line."""
    run = LessonRun(setting, recording=True)
    with planted(protocol(name)):
        for place, move in moves:
            with errors_at(place):
                run.make(move)
        return run, frame_of(run, coming)


def _walk(lesson: Lesson) -> Iterator[tuple[Section, Setting, str, Located, Located]]:
    """Each step with its setting, its protocol, and the moves before and after its question."""
    name, moves = RIGHT, Located()
    for section in lesson.steps:
        if "protocol" in section.keys:
            name, moves = section.text("protocol"), []
            with section.at("protocol"):
                protocol(name)
        before = moves + section.located("do")
        moves = before + section.located("then")
        setting = lesson.lab.setting if "lab" in section.keys else lesson.setting_of(section)
        yield section, lesson.pictured(setting, section), name, before, moves


def _free_play() -> dict[str, Any]:
    prose = (
        "Here you have the right protocol, and no task. Nothing happens by itself.\n\n"
        "A **partition** is a set of held links. To cut C off, use the button **more** on the cards: at C, hold the "
        "links to A and to B, and at A and at B, the link to C. No timeout ends by itself either, so let A suspect C, "
        "and then let it run."
    )
    step = {"title": "Free play", "prose": _html(prose), "protocol": RIGHT, "setting": attrs.asdict(Setting())}
    return step | {"frame": written_run(Setting(), RIGHT, [])[1]}


def _rule(rule: Rule, lesson: Lesson) -> dict[str, Any]:
    checks = rule.recorded_checks(lesson.folder)
    try:
        recorded = [each | {"result": with_playback(each["result"])} for each in checks]
    except (AttributeError, LookupError, SyntaxError, TypeError, ValueError):
        raise InputError(
            f"{lesson.folder / RECORDED}: a run is damaged: write the file again with `vsync learn --record`"
        ) from None
    lines = [(line, _html(why)) for line, why in rule.lines]
    return attrs.asdict(rule) | {"lines": lines, "recorded": recorded, "whys": [*map(_html, rule.whys)]}


def _editor() -> dict[str, Callable[[], bytes]]:
    """The files of the code editor Ace, with its licence; none without the extra `editor`."""
    try:
        files = metadata.files("django-ace") or []
    except metadata.PackageNotFoundError:
        return {}
    names = {name: name for name in EDITOR} | {"LICENCE": "ace-licence.txt"}
    return {names[name]: path.read_binary for name in names for path in files if path.name == name}


def _actions() -> dict[str, tuple[str, str]]:
    """The formula and the method of each action."""
    texts = {module: definitions_in(spec_text(module)) for module in {name.partition("!")[0] for name in ACTIONS}}
    return {
        name: (texts[module].get(action, ""), textwrap.dedent(inspect.getsource(resolve_name(method))))
        for name, method in ACTIONS.items()
        for module, _, action in [name.partition("!")]
    }


def _script(name: str, data: Callable[[], object]) -> bytes:
    return f"DATA[{json.dumps(name)}] = {json.dumps(data())};\n".encode()


def _html(prose: str) -> str:
    """Render a lesson's Markdown as HTML, with only paragraphs, lists, emphasis and code spans.

    Everything else stays plain text, such as HTML, links, and the backslashes of TLA+.
    """
    from markdown_it import MarkdownIt  # only here: replaying a lesson's run needs this module, but no prose

    return str(MarkdownIt("zero").enable(["list", "emphasis", "backticks"]).render(prose))


def live_group() -> dict[str, Any]:
    """The group on the front page, as a step of a lesson. It runs by itself until the reader disturbs it.

    The page first makes the moves of a handover. Then it starts again, lets packets arrive, and lets the members
    multicast in turn. Pages that are opened from disk have no Python, and play `recorded` instead.
    """
    runs = (played(_LIVE_SETTING, right, moves, recording=True) for moves in (_LIVE_START, _LIVE_HANDOVER))
    start, recorded = map(frame_of, runs)
    setting = attrs.asdict(_LIVE_SETTING)
    return {"protocol": RIGHT, "setting": setting, "frame": start, "recorded": recorded, "controls": ["hold"]}
