A member that is no destination keeps a number that it has passed on

3.1 is no destination of the ABCAST m1. It holds m1 and m2 only because m3 piggybacked them, and knows the number of m1
only because m2 waits for m1. It piggybacks both on m4, which is slow, and then learns that m2 is stable. All others
that know the number crash. 2.1 gets the number with m4, after it has sent its own Flush. So 3.1 must keep m2, and carry
it in its Flush: otherwise 1.1 would not know the number, and would deliver m0 before m1, while 2.1 delivers m1 first.

Source: spec/multicast/CbcastLists.tla, Forget; the proof same_numbers.

---
the system begins with 1.1, 2.1, 3.1, 4.1, 5.1, 6.1 and 7.1
1.1.1, 2.1.1, 3.1.1, 4.1.1, 5.1.1, 6.1.1 and 7.1.1 start
1.1.1 creates g
run
2.1.1 joins g
run with timers

the scenario begins
hold Data from 4.1 to 5.1
4.1.1 multicasts m0 to g and 5.1.1 by ABCAST
hold NumberGiven from 7.1 to 1.1, 2.1 and 5.1
7.1.1 multicasts m1 to g, 5.1.1 and 6.1.1 by ABCAST
run
expect 6.1.1 delivers m1
6.1.1 multicasts m2 to 5.1.1
run
5.1.1 multicasts m3 to 3.1.1
run
hold Data from 3.1 to 2.1
3.1.1 multicasts m4 to 2.1.1
NumberGiven from 7.1 arrives at 5.1
run with timers
expect 5.1.1 delivers m1 before m2

7.1 crashes losing NumberGiven to 1.1 and 2.1
5.1 crashes
6.1 crashes
1.1, 2.1, 3.1 and 4.1 suspect 5.1
1.1, 2.1, 3.1 and 4.1 suspect 6.1
1.1, 2.1, 3.1 and 4.1 suspect 7.1
run
expect 2.1 sends Flush
release
run
expect 1.1.1 and 2.1.1 deliver m0 and m1 in one order

# Both install the next view of the group, so that the checker compares their deliveries.
3.1.1 joins g
run
