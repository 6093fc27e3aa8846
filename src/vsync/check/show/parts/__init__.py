"""Draws a part of a long trace without making an object of each of its events.

The picture of 90 events depends on all earlier events: they decide which events share a step, the colour of a message,
and how many messages a card counts. All that can be computed from integers, which the checker has already read.

1. `outline` stores the trace as arrays of integers (an *outline*), and reads the full events of any lines on demand.
2. `groups` divides an outline into one outline for each group.
3. `excerpt` numbers the steps of an outline, and chooses the few events (an *excerpt*) that are needed to draw some
   steps.

An event is called *rare* if it is not about a message: for example an install, a leave or a crash. Rare events are
stored as objects. A message's *route* is its destination: a group, or an explicit list of groups and processes.

A whole run is drawn the same way, as the excerpt that has all steps.
"""
