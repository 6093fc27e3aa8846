"""Chooses the moves of a random run from its seed, and advances the protocol simulator's virtual time.

`vsync.sim.simulation` puts three parts together, which share one seeded random generator:

- `agenda` is the event queue and the clock; begin here. It takes the earliest event, sets the time to that event's, and
  makes the move. Then it schedules the consequences: each packet that was sent gets a random latency, and each timer a
  time between its limits. It also decides the fate of datagrams, and defers the events of paused and slow sites.
  `FixedAgenda` is the variant with constant latencies, for measurements and sample runs.
- `fault_phase` bootstraps the system and fills the agenda: multicasts, joins, leaves, migrations, restarts and faults,
  at random times, and as many as the configuration asks for.
- `faults` has one method for each kind of fault, which picks its victims: crashes, wrong suspicions, pauses, delays and
  partitions.

Random latencies must not break the assumptions of the protocols. Suppose that a site sends two packets to the same
peer, and they draw 20 ms and 1 ms. The second would overtake the first, although channels are FIFO. So the agenda never
schedules a packet before its predecessor in the channel. Only datagrams may overtake each other, since the link
protocol is there to restore their order.

Faults also have to end. A message that waits behind a partition for ever looks just like one that a stuck protocol
never delivers. So after the fault phase the simulation ends all lasting faults, and only then expects the system to
settle.

Whole nodes have their own virtual time in `vsync.testing.virtual_loop`, and their own faults in
`vsync.testing.campaign.faults`.
"""
