"""The application's side of a node. It reaches its site through `vsync.node.calls` alone, wherever that site is."""
