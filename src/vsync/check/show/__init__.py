"""Draws a run as two pictures: the state of its processes at one step, and a space-time diagram of all steps.

`vsync show`, replays, the reports of `vsync conform`, notebooks and the lessons all draw with this package. It uses
these terms:

- A *step* is one position of the viewer's slider. The *caption* describes the current step in words.
- The *stage* is the upper picture, which shows the state at one step. It has a *card* (a box) for each process, and
  *links* between the cards. A packet in flight is a *pill* (a rounded label) on its link.
- The *history* is the lower picture: the space-time diagram, with a horizontal line for each process. It is not related
  to the client histories of `vsync.check.histories`. In identifiers, a `mark` is an event's symbol on such a line.
- A *seat* is the index of a process's position on the stage, and of its line in the diagram.
- *Service events* are the events that an application can see, such as installs, multicasts and deliveries. They are
  identified by their line numbers in the trace. The *marked* events are highlighted, because they show a violation.
- A *mechanism* has what a trace of service events lacks: packets, and the internal state of the protocols.
- The *model* is a run that is prepared for drawing. It is not a TLA+ model.
- A *moment* is the number by which events are grouped into steps, if there is no mechanism.
- An *outline* is a trace stored as arrays of integers, and an *excerpt* has just the events needed to draw some steps.
- The *playback* is the JSON data from which the viewer in the browser shows each step.

Begin with `model`. A picture is made in four phases:

1. `selection` chooses one group, a part of a long trace, and the step to show first. `parts/` finds the few events that
   the picture of that part needs. `naming` finds the names of its processes, groups and messages.
2. `steps` divides the run into the steps of the slider, and `model` has what each of them changes. `flushes` finds in a
   trace when each process was flushing.
3. `stage` draws the state at a step, with `cards` for the processes where `seating` puts them, and the `network`
   between them. `history` draws the diagram, from `shapes` and the `spans` along its lines. Both use `style` for the
   colours, `labels` to measure text, `markup` to escape it, and `captions` for the words.
4. `svg` puts both pictures into a file, and `notebook` has `vsync.Trace`, which displays that file. `playback` collects
   the pictures of all steps, and `page` embeds them in one HTML file, with the `legend` and the viewer in `assets/`.

All drawing is done here, in Python. The script of a page only chooses the pieces of a step and moves the packets, so
pages, slides and notebooks always look alike.

A trace of service events has no packets. Its steps come from `moments`. They follow the trace's lines if one program
has recorded the whole run, and logical time otherwise. Timestamps are never used: if p multicasts m at 10:00:05 by its
own clock, and q delivers it at 10:00:03 by a slower one, the arrow would point into the past.

A caller that knows more passes a `Mechanism` (`mechanism`), and the steps then follow the real order of the run.
Mechanisms are built where runs are made, for instance in `vsync.sim.replaying.narrator` and `vsync.conform.packets`. If
`vsync replay` can narrate a run in the terminal, the picture uses the same steps, numbers and sentences
(`vsync.check.narration.steps`). `applications` draws such narrated steps without a trace.

Only the names in the API reference are public.
"""
