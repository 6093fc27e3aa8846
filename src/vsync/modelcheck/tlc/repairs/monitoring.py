"""Keeps TLC from reporting to Java's monitoring tools, which nobody reads here. That changes no result."""

from typing import Final

# TLC's first event starts Java's flight recorder, and its first management bean starts the JMX server. Together, they
# take half the time that a small model needs.
NO_MONITORING: Final = """
class TLAFlightRecorder:
    @override
    def progress(is_final, diameter, states, distinct, unseen, states_per_minute, distinct_per_minute):
        return

    @override
    def message(text):
        return text

class TLCStandardMBean:
    @override
    def registerMBean(self, name):
        return True

    @override
    def unregister(self):
        return True
"""
