A block of a crashed donor is late

3.1.1 joins the group and asks for its state, which has three blocks. The oldest member, 1.1.1, sends two of
them at once, and its site crashes while they are in flight. 2.1.1 sends the state from the beginning. When
the first block arrives from both donors, 3.1.1 takes that of 2.1.1, so it gets exactly the state of 2.1.1.
Then 2.1.1 leaves the group, and 3.1.1 continues alone.

Source: etcd-io/etcd 1763 and camunda/camunda 14367: an old part of a snapshot was taken, or one came twice.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g
run
2.1.1 joins g with its state
run
1.1.1 multicasts m1 to g
1.1.1 multicasts m2 to g
1.1.1 multicasts m3 to g
1.1.1 multicasts m4 to g
1.1.1 multicasts m5 to g
1.1.1 multicasts m6 to g
run with timers

the scenario begins
hold StateBlock from 1.1
3.1.1 joins g with its state
run
1.1 crashes
2.1 and 3.1 suspect 1.1
hold StateBlock from 2.1
run
StateBlock from 2.1 arrives at 3.1
StateBlock from 1.1 arrives at 3.1
expect not 3.1.1 has the state of g
release
run
expect 3.1.1 has the state of g
expect 2.1.1 and 3.1.1 are in view 4 of g with 2.1.1 and 3.1.1

2.1.1 leaves g
run
expect 3.1.1 is in view 5 of g with 3.1.1
