"""Old names of the site, the multicast protocols and groups."""

MODULES: dict[str, str] = {
    "abcast": "protocols.abcast",
    "cbcast": "protocols.cbcast",
    "cbcast_lists": "protocols.cbcast_lists",
    "directory": "protocols.directory",
    "flush": "protocols.flush",
    "gbcast": "protocols.gbcast",
    "groups": "protocols.groups",
    "monitors": "protocols.monitors",
    "layers": "site.layers",
    "linked_site": "site.linked_site",
}

NAMES: dict[str, dict[str, object]] = {}
