"""The methods that a recording names, and their parameters, are part of its format.

An entry has the name of a method, and its arguments by position or by keyword. The stored recordings lack some inputs,
so their replays would not notice each change.
"""

from vsync.node.site.recording_format import _METHODS, _parameters

RECORDED = {
    "site.bootstrap": "now_ms",
    "site.join": "contacts",
    "site.suspect": "site now_ms",
    "site.trust": "site",
    "site.change_nodes": "nodes",
    "site.restrict": "excludable spared",
    "site.require_voters": "voters_min",
    "site.allow_for_older_nodes": "are_left",
    "site.count_on": "witnesses evicted",
    "site.summon": "",
    "site.testified": "witness answer",
    "site.received": "source payload now_ms",
    "site.heard": "source now_ms",
    "site.overheard": "source",
    "site.timer_fired": "timer now_ms",
    "site.start": "process",
    "site.process_crashed": "process",
    "site.create_group": "process name credentials",
    "site.join_group": "process name credentials create with_state",
    "site.leave_group": "process group",
    "site.add_member": "process other group",
    "site.kill_group": "process group credentials",
    "site.configure": "process group key value",
    "site.multicast": "process to payload kind cached now_ms more",
    "site.reply": "process to data",
    "site.flush": "process ticket",
    "site.state_taken": "process group view blocks",
    "site.state_withheld": "process group",
    "site.bulk_received": "block",
    "site.bulk_broken": "process group kept",
    "site.monitor_sites": "ticket number owner",
    "site.monitor_group": "ticket group process owner",
    "site.cancel_monitor": "ticket",
    "links.datagram_received": "data now_ms more",
    "links.timer_fired": "timer now_ms",
    "links.reconnected": "site now_ms",
    "lease.observe": "now_ms has_accepted unwanted voters_min",
    "lease.view_installed": "view lengths_ms",
    "lease.renew": "",
    "lease.request_received": "request",
    "lease.grant_received": "by request",
    "lease.site_ended": "site",
    "lease.review": "",
    "trace.crashed": "process leaving",
    "trace.marked": "site label sites",
    "trace.record_step": "step",
}


def test_each_input_keeps_its_name_and_its_parameters():
    """You may add an input, or a last parameter with a default. Other changes leave stored recordings unreadable."""
    assert {name: " ".join(_parameters(name)) for name in _METHODS} == RECORDED
