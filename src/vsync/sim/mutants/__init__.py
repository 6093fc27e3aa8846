"""Planted bugs of the protocols, a module for each. Lessons show what they break."""
