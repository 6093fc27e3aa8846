All members that have the state fail

2.1.1 joins the group and asks for its state. The only member that has it, 1.1.1, has sent one of three blocks
when its site crashes. No donor is left, so 2.1.1 starts from the initial state instead of waiting forever.
3.1.1, which joins after that, gets the new state.

Source: percona/galera 191: a joiner waits for a donor that has failed.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g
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
2.1.1 joins g with its state
run
StateBlock from 1.1 arrives at 2.1
1.1 crashes losing StateBlock to 2.1
2.1 and 3.1 suspect 1.1
run
expect 2.1.1 takes StateTransfer!Found
expect 2.1.1 is in view 3 of g with 2.1.1
2.1.1 multicasts m7 to g
3.1.1 joins g with its state
run
expect 3.1.1 has the state of g
expect not 3.1.1 delivers m7
expect 2.1.1 and 3.1.1 are in view 4 of g with 2.1.1 and 3.1.1
