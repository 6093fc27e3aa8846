"""The application's side of a node. It reaches its site only through ``vsync.node.values.calls``."""
