"""The wire format: how packets and datagrams between sites are encoded and validated.

Only the names that ``vsync.public`` lists are public.
"""
