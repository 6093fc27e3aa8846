The sender of two causally related ABCASTs crashes when one member knows the number

Group g consists of 1.1.1 and 2.1.1. 3.1.1 multicasts m2 to 2.1.1, and then m3 to g. It crashes before 2.1 has
learned any sequence number. m1 is also in flight to g, and never gets a number, because 4.1 has crashed. If
m3 had a number by then and m2 had none, 1.1.1 would deliver m3 before m1, but 2.1.1 would deliver m3 after
its causal predecessor m2, which follows m1. So 3.1 does not start m3 until m2 has its number: a numbered
message never waits for an unnumbered one.

Source: Birman and Joseph 1987, section 3.1; Birman and Joseph, Reliable Communication in the Presence of
Failures, 1987.

---
the system begins with 1.1, 2.1, 3.1, 4.1 and 5.1
1.1.1, 2.1.1, 3.1.1, 4.1.1 and 5.1.1 start
1.1.1 creates g
run
2.1.1 joins g
run

the scenario begins
4.1 crashes
1.1.1 multicasts m1 to g and 4.1.1 by ABCAST
hold NumberGiven from 3.1 to 2.1
3.1.1 multicasts m2 to 2.1.1 by ABCAST
3.1.1 multicasts m3 to g by ABCAST
run
3.1 crashes losing NumberGiven to 2.1
1.1, 2.1 and 5.1 suspect 3.1
1.1, 2.1 and 5.1 suspect 4.1
run
expect 1.1.1 and 2.1.1 deliver m1 and m3 in one order
expect 2.1.1 delivers m2 before m3

# Both install the next view of the group, so that the checker compares their deliveries.
5.1.1 joins g
run
