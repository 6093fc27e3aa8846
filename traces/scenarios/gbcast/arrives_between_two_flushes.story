A GBCAST reaches one survivor during a flush, and its sender crashes

1.1 gets the GBCAST after its own Flush, and must keep it for the next flush, which takes it to 2.1.

Source: spec/multicast/Gbcast.tla, Closed.

---
the system begins with 1.1, 2.1, 3.1, 4.1 and 5.1
1.1.1, 2.1.1, 3.1.1 and 4.1.1 start
1.1.1 creates g
run
2.1.1 joins g
run
4.1.1 joins g
run

the scenario begins
hold Close from 4.1 to 1.1, 2.1 and 3.1
5.1 crashes
4.1.1 multicasts m1 to g by GBCAST
1.1 suspects 5.1
run
Close from 4.1 arrives at 1.1
run
4.1 crashes losing Close to 2.1 and 3.1
1.1, 2.1 and 3.1 suspect 4.1
run
release
run
expect 1.1.1 delivers m1
expect 2.1.1 delivers m1
