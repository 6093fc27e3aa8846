The donor has not taken a snapshot

3.1.1 joins the group and asks for its state. While the join is in progress, the oldest member, 1.1.1,
crashes. Its site keeps running, but has no snapshot. 3.1.1 asks 1.1.1 first, learns that it has nothing, and
gets the state from 2.1.1.

Source: Birman and Joseph 1987, section 3.2: join_and_xfer is restarted if interrupted.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g
run
2.1.1 joins g with its state
run
1.1.1 multicasts m1 to g
1.1.1 multicasts m2 to g
run with timers

the scenario begins
hold Close from 1.1
3.1.1 joins g with its state
run
1.1.1 crashes
release
run
expect 1.1.1 takes StateTransfer!Forfeit
expect 1.1.1 takes StateTransfer!Decline
expect 3.1.1 has the state of g
expect 2.1.1 and 3.1.1 are in view 4 of g with 2.1.1 and 3.1.1
