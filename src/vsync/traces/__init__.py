"""The trace format, with the code that reads and writes traces and holds them in memory.

A trace is the record of one run: a JSON Lines file with a header, and then one line for each event, such as a
multicast, a delivery or the install of a view. Nodes, simulators and other systems all produce this format. Nothing
here decides whether a run was correct; that is the job of `vsync.check`. Begin with `format`, which defines the header
and the events, and has the reader that validates them.

The package uses these terms:

- A *service event* is an event that an application can see, such as an install, a multicast or a delivery. An event is
  identified by its *line*, the number of its line in the trace.
- A *log* is the part of a run that one node or process has recorded. A *joined* trace is made of several logs.
- The service event `"event": "mark"` is a note with a label. A *gap* is a `mark` event that says that events are
  missing. An *end marker* is a `mark` event on the last line, which shows that the log is complete.
- A *part* is one file of a log that a node has rotated.
- The *origin* of an event is the file and line that it was copied or imported from, as in `a.log:12`.
- A message is *safe* if the system has reported it as stable.
- A message's *route* is its destination (a group, or a list of groups and processes) together with its primitive.
- A *span* is the part of one process's log that lies in one view of one group.

Writing:

- `writer` writes a whole trace, and gives the file its name only when it is complete.
- `recorder` lets any Python program log its own events, with one call for each.
- `calls` makes the steps by which the simulator and nodes record what a process asks of its site.
- `adapters/` converts the text logs of other systems, such as Corosync and JGroups.

From files to lines:

- `limits` says how large a trace or a history may be.
- `files` opens files and pipes, limits the length of lines, and recognizes misspelt event names.
- `jepsen_store` recognizes the output of Jepsen, and finds the client histories in its folders.
- `decoding` decompresses a stream and converts UTF-16; `json_lines` parses it, and tolerates a truncated last line.
- `ends` says whether a log is complete, ends early, or has lost events.
- `joined` combines the log files of several nodes into one trace, and `headers` their headers. `rotated` puts the parts
  of a node's rotated trace back in order for it. (`adapters/rotation` orders the rotated text logs of other systems.)
- `concatenated` does the opposite: it splits a file that contains several traces.

From lines to something that can be checked:

- `merge` sorts events into causal order, and `groups` decides to which groups each event belongs.
- `record` holds a trace as indexed event objects, for explanations and diagrams.
- `compact` holds a trace as arrays of integers, so that long traces fit in memory. It decodes lines quickly with
  `rows`, and numbers the messages with `message_numbers`.
- `spans` splits a compact trace into what each process did in each of its views.
- `view_numbers` numbers views that have no numbers, or that share one across a partition.

Only the order of each process's own lines has a meaning. Suppose that p multicasts m, q delivers it, and somebody puts
q's log before p's. A checker that followed the file would see q deliver a message that nobody has sent. So `merge`
holds back the delivery, and all later events of q, until the multicast has been read. Timestamps play no part in this,
because the clocks of two hosts may disagree.

docs/reference/trace-format.md specifies the format. A node writes its own trace in `vsync.node.site.recorder`. Only the
names in the API reference are public.
"""
