"""Describes a counterexample in English: what happens, step by step, and why that violates the formula.

Nothing here is specific to one model. The wording comes from the comments of the specification
(`vsync.modelcheck.tla.comments`) and from the sentences for trace events (`vsync.check.narration`). So an edited
specification and a user's own model are described as well as a bundled one.

- `story` assembles the description, and converts a counterexample into a trace. Begin here.
- `sentences` describes a step: the packet that arrives, the action, the events of the processes, and the packets sent.
- `conclusion` explains the violation. If the trace checker finds it too, the explanation is that of `vsync explain`.
- `argument` explains the violation of any other formula, down to the values that make the formula false.
- `order_cycles` says who has delivered what, and when, if the order of the messages has a cycle.
- `value_words` formats views, messages and packets.

`picture` turns a counterexample and its description into an HTML page that plays the run.

Terms:

- A *story* is the whole description of a counterexample. It ends with a *conclusion*.
- In a conclusion, the *finding* names the violated formula, and the *rule* says what that formula means. The *argument*
  is a list of sentences that show why the run violates it, and the *legend* explains the argument's notation.
- A *fact* is one finding of TLC's evaluator about a subformula of the violated formula, such as its value in a state. A
  *term* is an expression in a fact, together with its value.
- A *service event* is an event that an application sees, such as a multicast, a delivery or an installed view.
- A *mechanism* is what the page draws besides those events: packets, notes and the progress of flushes.
"""
