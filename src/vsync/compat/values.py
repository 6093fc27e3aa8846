"""Old names of values, the wire format, site views, links and state transfer."""

MODULES: dict[str, str] = {
    "failure_detector": "protocols.failure_detector",
    "link": "protocols.link",
    "site_views": "protocols.site_views",
    "state_transfer": "protocols.state_transfer",
    "link_format": "wire.link_format",
    "runtime.codec": "wire.codec",
}

NAMES: dict[str, dict[str, object]] = {}
