"""The trace format with its reader and writer, and the in-memory forms of a trace that the checkers use.

Only the names that `vsync.public` lists are public.
"""
