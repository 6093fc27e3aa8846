"""The wire format: how packets and datagrams between sites are encoded and validated."""
