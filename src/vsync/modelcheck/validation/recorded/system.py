"""Translates the steps of whole sites into TLA+ for TraceSystem, which checks all layers of a site together.

The layers are SiteViews, the multicast protocols and Groups.

A step in one layer of a site can trigger a step in another layer, as when Groups delivers a message that the multicast
protocols have passed up. In the specification, such a triggered step happens before any other site takes a step. In the
merged logs of real nodes, the lines of other sites may come in between. A triggered step depends on no other site, so
its line is moved up to follow its cause.

Spec: TraceSystem.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, TypeVar

from vsync.errors import InputError
from vsync.modelcheck.validation.recorded import boundary, gbcast, groups, site_views
from vsync.modelcheck.validation.recorded.configurations import Configurations
from vsync.modelcheck.validation.recorded.packed import Packed, PackedLines
from vsync.modelcheck.validation.recorded.writing import (
    Line,
    Steps,
    Writer,
    actions,
    initial_sites,
    record,
    truth,
    what_is_wrong,
)
from vsync.protocols.site_views import WITNESSES, earlier
from vsync.traces.calls import records_contents, records_packets
from vsync.types import Address

_LAYERS: Final = {
    "SiteViews": "views",
    **dict.fromkeys(gbcast.MODULES, "casts"),
    "Groups": "groups",
    "Boundary": "boundary",
}
#: The steps of Groups that handle what the multicast protocols have passed up.
_UPCALLS: Final = frozenset(
    f"Groups!{name}"
    for name in ("Deliver", "Kill", "ReceiveRequest", "ReceiveWelcome", "Inform", "ApplyChanges", "ApplySites")
)
#: The steps of Groups after which the multicast protocols begin a multicast.
_DOWNCALLS: Final = frozenset(
    f"Groups!{name}" for name in ("Multicast", "AskToJoin", "AskAgain", "AskToKill", "TellDirectory", "Welcome")
)
#: The steps with which an initial site installs view 1.
_STARTS: Final = ("Flush!Forward", "Gbcast!InstallNext", "Groups!ApplySites")
#: The steps that stop all layers of a site. The multicast protocols record that too, as Flush!Crash.
_STOPS: Final = ("SiteViews!Crash", "SiteViews!Cease")
#: After so many steps, TLC drops the finished messages from the histories.
SHORTEN_EVERY: Final = 50
#: The operators that read whole histories, each with its replacement that reads the shortened histories.
OF_SHORT_HISTORIES: Final = {name: f"{name}Here" for name in ("NextNumber", "ContentOf", "Delivered", "EpochOf")}
#: The operators that are replaced only for the traces that need it: see `_Run.replacements`.
IF_NEEDED: Final = {
    "ToldDeparted": "[Groups] NoDeparted",
    "Informs": "[Groups] InformsAgain",
    "HasSeen": "[Groups] HasEverSeen",
    "Few": "[CbcastLists] FewHere",
    "InTurn": "[Gbcast] InTurnByPlace",
}
#: To sort the n GBCASTs of an epoch, Gbcast!InTurn tries n^n sequences. For more than these, that takes too long.
SORTED_GBCASTS_MAX: Final = 4

Numbered = tuple[int, Line]
T = TypeVar("T")


def is_of_whole_sites(trace: Sequence[Line]) -> bool:
    """Returns whether `trace` has steps both of process groups and of the multicast protocols below them.

    TraceSystem checks all layers of such a trace together.
    """
    return bool(actions(trace, ("Groups",), "site") and actions(trace, gbcast.MODULES, "site"))


def _system_steps(trace: Sequence[Line]) -> Steps | list[Steps]:
    """Translates the steps of all layers of the sites in `trace` into TLA+ for TraceSystem.

    Returns an empty list if the trace does not have all those layers.
    """
    if not is_of_whole_sites(trace):
        return []
    initial = initial_sites(trace)
    if initial is None:
        raise InputError("the steps of sites can be checked only if the trace has its move `found`")
    run = _Run(trace, initial)
    every = boundary.with_boundary(enumerate(trace, start=2))
    packed = PackedLines()
    lines = _with_effects_in_place(
        [
            (number, packed.add(line) if _is_of_boundary(line) else line)
            for number, line in every
            if _is_of_a_layer(line)
        ]
    )
    for _ in _each(run.survey, lines):
        pass
    run.names.number_groups()
    steps = Packed(_with_shortening((number, step) for number, written in _each(run.write, lines) for step in written))
    names, rules = run.names, f"few |-> {run.few}"
    questioners = {line["site"] for line in trace if records_packets(line)} & run.sites
    rules += f", questioners |-> {names.sites.set(sorted(questioners))}"
    return Steps(
        prologue=f"{rules}, {site_views.prologue(trace, names.sites)}, names |-> {names.of_groups()}",
        names=names.numbers(),
        initial=[*map(names.sites, initial)],
        steps=steps,
        replaced=run.replacements(),
        lacks=("the requests of processes, and the returns of flush",) if boundary.lacks_calls(trace) else (),
    )


def _large_view_threshold(trace: Sequence[Line]) -> int:
    """Returns the number of sites above which a view counts as large, if a simulated run has overridden that threshold.

    Returns 0 if the run uses the default.
    """
    match next((line for line in trace if "move" in line), None):
        case {"thresholds": {"ACKNOWLEDGE_SITES": int(few)}}:
            return few
    return 0


def _is_of_boundary(line: Line) -> bool:
    return str(line["action"]).startswith("Boundary!")


def _is_of_a_layer(line: Line) -> bool:
    return "site" in line and str(line.get("action")).partition("!")[0] in _LAYERS


def _each(read: Callable[[Line], T], lines: list[Numbered]) -> Iterator[tuple[int, T]]:
    """Yields the number of each line with the result of ``read`` for that line.

    If ``read`` fails on a malformed line, this raises an InputError that names the line.
    """
    for number, line in lines:
        try:
            yield number, read(line)
        except (AttributeError, KeyError, TypeError, ValueError, IndexError, InputError) as error:
            raise InputError(f"line {number} is not a valid step of a site: {what_is_wrong(error)}") from error


def _with_shortening(steps: Iterable[tuple[int, str]]) -> Iterator[tuple[int, str]]:
    """Yields `steps`, and regularly inserts a step in which TLC drops the finished messages from its histories.

    Spec: TraceSystemHistory.
    """
    shorten = record({"layer": '"history"', "s": 0, "starts": truth(False), "step": record({"action": '""'})})
    for count, (number, step) in enumerate(steps, start=1):
        yield number, step
        if count % SHORTEN_EVERY == 0:
            yield number, shorten


def _with_effects_in_place(lines: list[Numbered]) -> list[Numbered]:
    """Reorders `lines`, so that a step which another layer of its site has triggered directly follows its cause.

    The specification allows no step of another site in between.
    """
    chains: list[list[Numbered]] = []
    last: dict[str, list[Numbered]] = {}
    stops = {line["site"]: [(number, line)] for number, line in reversed(lines) if line["action"] in _STOPS}
    if lines[-1][1]["action"] == "Flush!Crash" and lines[-1][1]["site"] not in stops:
        lines = lines[:-1]  # a prefix ends between the two lines of a crash, and the second one is the step
    for number, line in lines:
        site, action = line["site"], line["action"]
        chain = last.get(site)
        if site in stops and action == "Flush!Crash":
            stops[site].append((number, line))
        elif site in stops and number == stops[site][0][0]:
            chains.append(stops[site])
            last.pop(site, None)
        elif action.startswith(("SiteViews!", "Boundary!")):
            chains.append([(number, line)])
        elif chain and (action in _UPCALLS or chain[-1][1]["action"] in _DOWNCALLS):
            chain.append((number, line))
        else:
            last[site] = [(number, line)]
            chains.append(last[site])
    return [each for chain in chains for each in chain]


class _Run:
    """Translates the lines of one trace into steps of TraceSystem, in two passes.

    Call ``survey`` for every line first. Then call ``write`` for every line.
    """

    def __init__(self, trace: Sequence[Line], initial: Sequence[str]) -> None:
        self.names = groups.GroupNames()
        self.sites: set[str] = set()  # all sites that take a step
        self.with_contents: set[str] = set()  # the sites that record what their processes receive
        self.configurations = Configurations()
        self.few = _large_view_threshold(trace)
        self.by_older_rule: set[str] = set()  # the actions that some site takes as in a wire version below 8
        self.by_present_rule: set[str] = set()  # the actions that some site takes as currently specified
        self.gbcasts: Counter[tuple[int, int]] = Counter()  # by view and epoch
        self.witnesses = site_views.marked(trace, WITNESSES)
        self.starts = {(site, action) for site in initial for action in _STARTS}
        self.before: dict[tuple[str, str], Mapping[str, Any]] = {}  # the last variables, by site and layer
        self.ended: dict[str, tuple[int, int]] = {}  # the view and the epoch that each site has ended last
        self.changes: dict[tuple[int, int], Any] = {}  # the group changes applied at the end of each epoch

    def survey(self, line: Line) -> None:
        """Collects facts from `line` in a first pass, because `write` may need them to translate earlier lines."""
        self.sites.add(line["site"])
        if records_contents(line):
            self.with_contents.add(line["site"])
        if line["action"] == "Gbcast!End":
            self.ended[line["site"]] = int(line["variables"]["current"]), int(line["variables"]["epoch"]) - 1
        elif line["action"] == "Groups!ApplyChanges" and line["site"] in self.ended:
            self.changes.setdefault(self.ended[line["site"]], line["arguments"]["changes"])
        elif line["action"] == "Groups!Create":
            self.names.created(line["arguments"])
        elif line["action"] in ("Groups!TellDirectory", "Groups!Welcome"):
            is_older = line["arguments"].get("older", True)  # up to 0.6.0 there is no such argument
            (self.by_older_rule if is_older else self.by_present_rule).add(line["action"])
        elif line["action"] == "Gbcast!MulticastAlone":
            self.gbcasts[int(line["variables"]["current"]), int(line["variables"]["epoch"])] += 1

    def replacements(self) -> dict[str, str]:
        """Returns the optional replacements of definitions, from `IF_NEEDED`, that this trace needs.

        For the other entries, TLC uses the specification's own definitions.
        """
        is_needed = {
            "ToldDeparted": "Groups!TellDirectory" in self.by_older_rule,
            "Informs": "Groups!TellDirectory" in self.by_older_rule & self.by_present_rule,  # an upgrade has ended
            "HasSeen": "Groups!Welcome" in self.by_older_rule,
            "Few": self.few > 0,
            "InTurn": max(self.gbcasts.values(), default=0) > SORTED_GBCASTS_MAX,
        }
        return {name: by for name, by in IF_NEEDED.items() if is_needed[name]}

    def write(self, line: Line) -> list[str]:
        """Translates one line into TLA+ steps, and returns their texts.

        Usually that is one step. An extra step precedes it if the line receives a packet from a witness, or if TLC
        first has to learn of a joiner's earlier incarnations.
        """
        site, action, sites = line["site"], line["action"], self.names.sites
        layer = _LAYERS[action.partition("!")[0]]
        starts = (site, action) in self.starts
        self.starts.discard((site, action))
        steps = [(layer, starts, self._step(layer, line))]
        if layer == "views" and (q := line["arguments"].get("q")) in self.witnesses:
            steps.insert(0, ("witness", False, record({"action": '""', "q": sites(q)})))
        if action == "SiteViews!Ask" and (unnamed := self._unnamed_before(*line["arguments"]["c"][:2])):
            # These sites have not crashed. TLC can see that only if some step has brought them into its scope.
            steps.insert(0, ("history", False, record({"action": '""', "sites": sites.set(unnamed)})))
        self.before[site, layer] = line.get("variables", {})
        return [
            record({"layer": f'"{name}"', "s": sites(site), "starts": truth(is_start), "step": step})
            for name, is_start, step in steps
        ]

    def _unnamed_before(self, change: str, who: str) -> list[str]:
        """Returns the earlier incarnations of the joining site `who` that no step has mentioned so far.

        The result is empty unless `change` is "join".
        """
        unnamed = sorted(self.sites - self.names.sites.numbers.keys()) if change == "join" else []
        return [site for site in unnamed if earlier(Address.parse(site), Address.parse(who))]

    def _step(self, layer: str, line: Line) -> str:
        before = self.before.get((line["site"], layer))
        if layer == "views":
            return site_views.site_step(line, self.names.sites)
        if layer == "boundary":
            return boundary.boundary_step(line, self.names)
        if layer == "groups":
            settings = self.configurations.follow(line)
            return groups.group_step(line, self.names, before, settings if line["site"] in self.with_contents else ())
        fields = gbcast.member_step(line, self.names.sites, before)
        if line["action"] == "Gbcast!MulticastAlone":
            epoch = int(line["variables"]["current"]), int(line["variables"]["epoch"])
            fields["epoch"] = self.names.changes(self.changes.get(epoch, ()))
        return record(fields)


TRACE_SYSTEM: Final = Writer(
    module="TraceSystem",
    steps=_system_steps,
    constants={
        "Process": "ProcessHere",
        "Site": "RecordedProcesses",
        "FirstSites": "NoSites",
        "SiteOf": "SiteOfHere",
        "GroupList": "GroupListHere",
        "Admits": "AdmitsHere",
    },
    replaced={
        "Earlier": "[SiteViewsDefinitions] EarlierHere",
        "Remembers": "[SiteViewsDefinitions] RemembersHere",
        "WrittenOff": "[SiteViewsDefinitions] WrittenOffHere",
        "NodeOf": "[SiteViewsNodes] NodeOfHere",
        "FirstView": "[SiteViewsDefinitions] FirstViewHere",
        "Voters": "[SiteViewsDefinitions] VotersHere",
        "MayRelist": "[SiteViewsDefinitions] MayRelistHere",
        "WithNodes": "[SiteViewsDefinitions] WithNodesHere",
        "Named": "[Groups] NamedHere",
        "CausalPast": "[VSProperties] NoCauses",
        **OF_SHORT_HISTORIES,
    },
    view="Position",
    ended="Ended",
)
