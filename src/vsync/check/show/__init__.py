"""Draws traces as space-time diagrams, with the processes side by side and time running downwards.

`vsync show`, the reports of `vsync conform`, notebooks and the lessons all draw with this package. Begin with `layout`,
whose `laid_out` turns events into a diagram. A picture is made in four steps:

1. `selection` chooses what to draw: one group, and a part of a long trace.
2. `moments` gives each event a logical time, and `rows` decides what stands side by side.
3. `layout` computes the positions. `columns` places the processes and routes the arrows between them, and `labels`
   chooses and wraps the text. The result is a `Diagram` (`diagram`): plain data, in pixels.
4. `svg` draws that, with the shapes and colours. `page` puts diagrams and explanations into a self-contained HTML page,
   which `player.js` plays step by step. `notebook` has `vsync.Trace`, which displays itself in a notebook. `markup`
   escapes text for XML and HTML.

The vertical axis is logical time, not the line number or a timestamp. If p multicasts m at 10:00:05 by its own clock,
and q delivers it at 10:00:03 by a slower one, the arrow would otherwise point into the past. The installs of a view
share one moment wherever the trace allows it, so that a view change appears as one line across its members.

Service events do not show packets. A caller that knows them passes a `Mechanism` (`mechanism`), with packets, notes on
the protocol and held-back messages, and the rows then follow the real order of its steps. Mechanisms are built where
runs are made, for instance in `vsync.sim.replaying.narrator` and `vsync.conform.packets`.

Only the names that `vsync.public` lists are public.
"""
