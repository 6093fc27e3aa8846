"""Fixed uses of the data tools, for promises that need more steps in a row than random calls ever make.

One program at a time works on a second instance of the tool, so each result is known exactly. An exercise may have a
preparation. The faults of the run come between the two, so what is prepared has to survive transfers and restarts.

`running` makes one exercise part of each run. They are in `maps`, `lifetimes`, `queues` and `small_tools`.
"""
