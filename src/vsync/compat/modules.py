"""The old names of modules: those that a release or its manual offered, and those that its examples import."""

_PROTOCOLS = "abcast cbcast cbcast_lists failure_detector flush gbcast groups link site_views state_transfer"
_CALLBACKS = "application cars faults fixtures group machine replicas"

MODULES: dict[str, str] = {
    **{name: f"protocols.{name}" for name in _PROTOCOLS.split()},
    **{f"testing.{name}": f"testing.callbacks.{name}" for name in _CALLBACKS.split()},
    "bench": "vsync_dev.bench",  # `vsync dev bench --beside` imports it from the other release
    "campaign": "testing.campaign",
    "check.judge": "check.checker",
    "check.judgement": "check.results",
    "check.properties": "check.guarantees.properties",
    "check.trace": "traces.format",
    "course": "learn.course",
    "directory": "protocols.groups.directory",
    "examples": "learn.examples",
    "link_format": "wire.link_format",
    "linked_site": "site.linked_site",
    "monitors": "site.monitors",
    "node.local": "testing.local",
    "node.settings": "node.values.settings",
    "protocols.directory": "protocols.groups.directory",
    "protocols.monitors": "site.monitors",
    "protocols.newcomers": "protocols.groups.newcomers",
    "protocols.state_blocks": "protocols.state_transfer.blocks",
    "protocols.state_inbox": "protocols.state_transfer.inbox",
    "protocols.state_member": "protocols.state_transfer.member",
    "protocols.witness": "protocols.site_views.witness",
    "runtime.codec": "wire.codec",
    "runtime.fuzz": "vsync_dev.fuzz.fuzzer",
    "sim.moves": "sim.environment.moves",
    "sim.stage": "sim.scenario_runner",
    "tools.background": "tools.rpc.background",
    "tools.cohorts": "tools.members.cohorts",
    "tools.log": "tools.logs.log",
}
