"""TEMPORARY: import this from ``vsync.protocols.state_transfer``."""

from vsync.protocols.state_transfer import MemberMachine

__all__ = ["MemberMachine"]
