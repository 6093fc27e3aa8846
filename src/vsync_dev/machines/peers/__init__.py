"""The state machines of the protocols between a node and its peers: links, failure detection, leases and watermarks.

A mistake in one of these does harm only when the timing is unlucky, which a short run rarely is. So each protocol has
*rules*, which say what every single input must return. A wrong step then shows at once, long before it does harm. The
searches also check what the protocol guarantees, in case the code and its rules are wrong in the same way.

- Links: `link_rules` has the rules for one end, and `checked_links` those for all links of a site. `linked_sites` is
  the part that the searches over datagrams (`vsync_dev.machines.link_search`) and over streams (`stream_search`) share.
- The failure detector: `detector_rules` has the rules. `detector_search` runs one detector among peers that do whatever
  is drawn, and `vsync_dev.machines.failure_detector_search` runs several that watch each other.
- Heartbeats: `heartbeat_rules` and `heartbeats_search`.
- Leases: `lease_rules` and `lease_search`.
- Watermarks: `watermarks_search`, which contains its few rules.

`expecting` has the comparison that all rules use.
"""
