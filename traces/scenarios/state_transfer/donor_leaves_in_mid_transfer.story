The donor leaves in mid-transfer

2.1.1 joins the group and asks for its state, which has six blocks. The only member that has it, 1.1.1, leaves
the group when it has sent four. Its site still sends the others, and 2.1.1 gets the state as it was at its
join.

Source: Birman and Joseph 1987, section 3.2: a process migrates when another joins with the state, and it
leaves.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1 and 2.1.1 start
1.1.1 creates g
run
1.1.1 multicasts m1 to g
1.1.1 multicasts m2 to g
1.1.1 multicasts m3 to g
1.1.1 multicasts m4 to g
1.1.1 multicasts m5 to g
1.1.1 multicasts m6 to g
1.1.1 multicasts m7 to g
1.1.1 multicasts m8 to g
1.1.1 multicasts m9 to g
1.1.1 multicasts m10 to g
1.1.1 multicasts m11 to g
1.1.1 multicasts m12 to g
1.1.1 multicasts m13 to g
run with timers

the scenario begins
hold StateBlock from 1.1
2.1.1 joins g with its state
run
1.1.1 leaves g
release
run
expect 2.1.1 has the state of g
expect 2.1.1 is in view 3 of g with 2.1.1
