A flush keeps the sequence number that one member knows

3.1.1 multicasts m2 while its clock is low, and m2 stays in flight for a long time. Meanwhile 1.1.1 gives m1
its sequence number, which reaches 2.1, where m1 is delivered; then 1.1 crashes. By the senders' clocks, m2
precedes m1. But m1 has a sequence number, which 2.1 passes to 3.1 in the flush, so 3.1 delivers m1 before m2,
as 2.1 does.

Source: Birman and Joseph 1987, section 3.1; Birman and Joseph, Reliable Communication in the Presence of
Failures, 1987.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g
run
2.1.1 and 3.1.1 join g
run

the scenario begins
1.1.1 multicasts m0 to 1.1.1 by ABCAST
run
hold Data from 3.1 to 2.1
3.1.1 multicasts m2 to g by ABCAST
hold NumberGiven from 1.1 to 3.1
1.1.1 multicasts m1 to g by ABCAST
run
expect 2.1.1 delivers m1
expect not 3.1.1 delivers m1
1.1 crashes losing NumberGiven to 3.1

release
2.1 and 3.1 suspect 1.1
run
expect never 3.1 takes Abcast!ReceiveOrder
expect 2.1.1 and 3.1.1 deliver m1 before m2
