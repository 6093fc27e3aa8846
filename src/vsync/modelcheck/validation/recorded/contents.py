"""Translates what each process has received into TLA+ for TraceContents, together with what was sent to it.

Spec: TraceContents.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, Final

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded.configurations import Configurations
from vsync.modelcheck.validation.recorded.packed import Packed
from vsync.modelcheck.validation.recorded.writing import Line, Steps, Writer, quoted, record, truth, what_is_wrong
from vsync.traces import calls
from vsync.traces.calls import digest_of, message_digest


def _steps(trace: Sequence[Line]) -> list[Steps]:
    run, number = _Run(), 0
    steps: defaultdict[str, Packed[tuple[int, str]]] = defaultdict(Packed)
    subjects: defaultdict[str, Packed[str]] = defaultdict(Packed)
    if not any(map(calls.records_contents, trace)):
        return []
    try:
        for number, line in enumerate(trace, start=2):  # noqa: B007  (the error names the line)
            run.survey(line)
        for number, line in enumerate(trace, start=2):
            for process, action, fields in run.steps_of(line):
                steps[process].append((number, record({"action": f'"{action}"', **fields})))
                subjects[process].append(_subject(line))
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise InputError(f"line {number} is not a valid step of a process: {what_is_wrong(error)}") from error
    return [
        Steps(prologue=f"isHanded |-> {truth(p in run.handed)}", steps=own, process=p, subjects=subjects[p])
        for p, own in steps.items()
    ]


class _Run:
    """Translates the lines of one trace into steps of TraceContents, in two passes.

    Call `survey` for every line first, to learn what was sent. Then call `steps_of` for every line.
    """

    def __init__(self) -> None:
        self.handed: set[str] = set()  # the processes whose nodes record each event that they pass to them
        self._messages: dict[str, tuple[str, str]] = {}  # the description and the digest of each, by its name
        self._states: dict[tuple[str, int, str, str], str] = {}  # by group, view, donor and joiner
        self._configurations = Configurations()
        self._started: set[str] = set()  # the processes so far whose contents are recorded
        self._sites: set[str] = set()  # the sites of those processes
        self._site_views: dict[str, Sequence[str]] = {}  # the members of each site's latest view

    def survey(self, line: Line) -> None:
        """Notes any message, state or setting that `line` sends, for a later comparison with what is received."""
        self._configurations.follow(line)
        match line.get("action"):
            case "Groups!Multicast":
                sent = line["arguments"]
                for name, payload in zip(sent["ids"], sent["payloads"], strict=False):
                    envelope = name.rpartition(":")[0], sent["kind"], sent["to"]
                    self._messages[name] = _described(*envelope), message_digest(*envelope, payload)
            case calls.SAVE_STATE:
                saved = line["arguments"]
                key = saved["g"], saved["view"], line["process"], saved["joiner"]
                self._states.setdefault(key, _digests_of_state(saved))
            case calls.HAND | calls.CATCH_UP:
                self.handed.add(line["process"])

    def steps_of(self, line: Line) -> Iterator[tuple[str, str, dict[str, Any]]]:
        """Yields the step of TraceContents that corresponds to `line`, if there is one.

        A step consists of the process that takes it, the name of its action, and its arguments.
        """
        p = line.get("process", "")
        match line.get("action"):
            case None if p in self._started:
                yield from ((p, action, fields) for action, fields in self._released(line))
            case calls.START if calls.records_contents(line):
                self._started.add(p)
                self._sites.add(_site_of(p))
            case "Flush!Forward" if "site" in line:
                self._site_views[line["site"]] = line["arguments"]["view"]["members"]
            case calls.CONFIGURE:
                yield p, "CallConfigure", {"setting": _setting(line["arguments"]["g"], line["arguments"])}
            case "Groups!Configure" if line["arguments"]["p"] in self._started:
                asked = line["arguments"]
                yield asked["p"], "Configure", {"setting": _setting(asked["g"], asked)}
            case calls.REPLY:
                to, digest = line["arguments"]["to"], quoted(line["arguments"]["digest"])
                arrives = to in self._started and _site_of(to) in self._site_views.get(_site_of(p), ())
                reply = record({"sender": quoted(p), "digest": digest, "mayBeLost": truth(not arrives)})
                yield to, "CallReply", {"reply": reply}
            case calls.HAND:
                yield p, *self._handed(line["arguments"])
            case calls.GIVE_UP:
                yield p, "GiveUp", {"group": quoted(line["arguments"]["g"])}
            case calls.ASK_TO_SAVE:
                asked = line["arguments"]
                yield p, "AskToSave", {"group": quoted(asked["g"]), "view": quoted(f"view {asked['view']}")}
            case calls.CATCH_UP:
                yield p, "CatchUp", {}
            case calls.SAVE_STATE:
                yield from self._state(p, "SaveState", line["arguments"], p, line["arguments"]["joiner"])
            case calls.LOAD_STATE:
                yield from self._state(p, "LoadState", line["arguments"], line["arguments"]["donor"], p)

    def _released(self, line: Line) -> Iterator[tuple[str, dict[str, Any]]]:
        """Yields the step of TraceContents for a service event, as the name of its action and its arguments.

        Nothing is yielded if the event is not checked.
        """
        match line.get("label") or line.get("event"):
            case "deliver" if "digest" in line:
                what, sent = self._messages.get(line["message"], ("message", "nothing"))
                yield "Deliver", {"got": _event(what, "", line["digest"]), "sent": quoted(sent)}
            case calls.GETS_REPLY:
                # A node of an earlier release does not record its replies.
                action = "DeliverReply" if _site_of(line["of"]) in self._sites else "Release"
                what = _described(line["of"], "cbcast", [line["process"]])
                yield action, {"got": _event(what, "", line["digest"]), "sender": quoted(line["of"])}
            case "install" if line["process"] in self.handed:
                yield "Release", {"got": _view(line["group"], line["view"])}
            case "leave" if line["process"] in self.handed:
                yield "Release", {"got": _event("leave", line["group"], "")}
            case calls.IS_CONFIGURED if line["process"] in self.handed:
                yield "Release", {"got": _setting(line["of"], line)}

    def _handed(self, got: Line) -> tuple[str, dict[str, Any]]:
        if "digest" in got:
            return "Hand", {"got": _event(_described(got["sender"], got["kind"], got["to"]), "", got["digest"])}
        if "key" in got:
            return "Hand", {"got": _setting(got["g"], got)}
        if "view" not in got:
            return "Hand", {"got": _event("leave", got["g"], "")}
        view = _view(got["g"], got["view"])
        if "configuration" not in got:
            return "Hand", {"got": view}
        sent = self._configurations.at_view.get((got["g"], got["view"]["id"]), "nothing")
        return "Join", {"view": view, "got": quoted(got["configuration"]), "sent": quoted(sent)}

    def _state(
        self, p: str, action: str, got: Line, donor: str, joiner: str
    ) -> Iterator[tuple[str, str, dict[str, Any]]]:
        """Yields a step that compares a transferred state with the state that the donor has saved.

        `got` has the digests of the transferred state. If the donor has not recorded its state, nothing is yielded, and
        so the line is not checked.
        """
        for whom in (joiner, ""):  # a donor that cannot stream saves for all joiners at once
            if saved := self._states.get((got["g"], got["view"], donor, whom)):
                yield p, action, {"got": _digests_of_state(got), "sent": saved}
                return


def _subject(line: Line) -> str:
    """Describes what a process receives in `line`, such as "message 2.1.1:3".

    The result is empty if the process receives nothing.
    """
    match line:
        case {"event": "deliver", "message": name}:
            return f"message {name}"
        case {"label": calls.GETS_REPLY, "of": sender}:
            return f"a direct reply of {sender}"
        case {"action": calls.SAVE_STATE | calls.LOAD_STATE, "arguments": {"g": group}}:
            return f"the state of {group}"
        case {"arguments": {"sender": sender, "kind": kind, "to": to}}:
            return f"a message ({_described(sender, kind, to)})"
        case {"group": group, "view": {"id": number}} | {"arguments": {"g": group, "view": {"id": number}}}:
            return f"view {number} of {group}"
        case {"of": group, "key": key} | {"arguments": {"g": group, "key": key}}:
            return f"the setting {key!r} of {group}"
        case {"event": "leave", "group": group} | {"action": calls.HAND, "arguments": {"g": group}}:
            return f"the end of its membership of {group}"
    return ""


def _digests_of_state(arguments: Line) -> str:
    return record({"digest": quoted(arguments["digest"]), "borders": quoted(arguments.get("borders", ""))})


def _event(what: str, group: str, digest: str) -> str:
    return record({"what": quoted(what), "group": quoted(group), "digest": quoted(digest)})


def _described(sender: str, kind: str, to: Iterable[str]) -> str:
    return f"{kind} of {sender} to {' '.join(sorted(to))}"


def _view(group: str, view: Line) -> str:
    return _event(f"view {view['id']}", group, " ".join(view["members"]))


def _setting(group: str, fields: Line) -> str:
    return _event("setting", group, digest_of([fields["key"], fields["value"]]))


def _site_of(process: str) -> str:
    return process.rpartition(".")[0]


TRACE_CONTENTS: Final = Writer(module="TraceContents", steps=_steps, constants={})
