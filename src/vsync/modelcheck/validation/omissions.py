"""Lists the things in a recorded run that TLC's verdict does not cover, as phrases for the report."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from vsync.check.wording import listed
from vsync.modelcheck.validation.recorded.writing import Line
from vsync.traces import calls


def not_compared(trace: Sequence[Line]) -> Iterator[str]:
    """Yields a phrase for each kind of data in `trace` that TLC does not compare with the specification.

    The report lists these phrases, so that the user knows the limits of the verdict.
    """
    actions = {str(line.get("action")) for line in trace}
    is_of_nodes = any("clock" in line for line in trace)
    deliveries = [line for line in trace if line.get("event") == "deliver"]
    starts = [line for line in trace if line.get("action") == calls.START]
    if not all(map(calls.records_contents, starts)) or (deliveries and not starts):
        yield "bodies, replies, configurations, states and recipients, which releases before 0.7.0 do not record"
    elif is_of_nodes and calls.HAND not in actions and any(line.get("event") == "install" for line in trace):
        yield "states, and what nodes hand to their processes, which only the setting steps records"
    if any(map(calls.records_contents, starts)) and deliveries and not any("digest" in line for line in deliveries):
        yield "bodies, which a replay writes only with --bodies"
    states = (line for line in trace if line.get("action") in (calls.SAVE_STATE, calls.LOAD_STATE))
    if any("borders" not in line["arguments"] for line in states):
        yield "where the chunks of a state end, which releases up to 0.7.0 do not record"
    if batched := {line["message"] for line in deliveries if "+" in str(line.get("message"))}:
        batches = {name.partition("+")[0] for name in batched}
        yield f"the single messages of a batch ({len(batched) + len(batches):,} were sent as {len(batches):,})"
    yield "refusals, lookups and monitors"
    if calls.REPLY in actions:
        yield "whether the last replies arrive"
    if calls.FLUSH in actions and not is_of_nodes:
        yield "the packets of flush(), which only nodes record"
    if is_of_nodes:
        yield "whether a call, such as an ABCAST, reaches the site unchanged"
        yield "when a node answers calls, and what it says of its lease and of backpressure"
        if not all(calls.records_packets(line) for line in trace if line.get("action") == "Lease!Install"):
            yield "the packets of leases, lifecycles, watermarks and flush(), which releases before 0.7.0 do not record"
        yield "the packets that open a connection, check a view or give up a lease"
        yield "what a process makes of its events, such as the results of tools"
        if sites := _without_leases(trace):
            yield f"the leases of {listed(sites)}, whose steps are missing"


def _without_leases(trace: Sequence[Line]) -> list[str]:
    """Returns the sites whose steps of Lease are missing from the trace.

    These sites have acted for their processes, which requires a lease, but have recorded no step of Lease.
    """
    serving = {
        line["site"]
        for line in trace
        if line.get("action") in ("Groups!Multicast", "Groups!AskToJoin", "Groups!Create")
    }
    return sorted(serving - {line.get("site") for line in trace if str(line.get("action")).startswith("Lease!")})
