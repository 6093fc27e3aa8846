"""The model of the whole system: all protocols together, as whole sites. Its rules are in `site_model`: begin there.

A stateful model has four parts, and passes too easily if one of them is weak.

1. **Rules** say what may happen next. Between two rules, the `environment` lets packets, timers and suspicions take
   their course, so that the next rule finds work in progress. `workload` has the calls that rules are made of, and
   `strategies` their choices.
2. **Oracles** say what must not happen, and what must have happened once the system is at rest. They see the calls as
   the application made them, and what the sites answered. They use none of the protocols' logic.
   `observed` has their base class, and the facts that they share. `recording` shows a run to them, and writes it as a
   trace.

   - `calls_oracle`: each call gets its answer, in order, and no refusal is without cause.
   - `delivery_oracle`: who delivers a multicast, and in which order; `flush`; replies.
   - `views_oracle`: the views of groups, lookups, and the states of joiners.
   - `monitors_oracle`: notifications.
   - `sites_oracle`: the views of the sites, and the votes for them. It also asks for `leftovers`, which are leaks.
   - `experiments`: promises that can be checked only if nothing else is in the way, such as fairness.

3. **Situations** are the hard cases that the runs must reach (`situations`). A run without a delivery breaks no rule.
4. The **loop** makes the runs, and has TLC check some of them against the specification, step by step (`loop`).
   A failing run is made small (`shrinking`, `schedules`), and then goes to TLC too.
   `campaign` lets `vsync verify` do the same on several cores, and `saved_runs` repeats a run that has failed.
"""
