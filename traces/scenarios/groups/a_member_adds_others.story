A member adds others

2.1.1 is not in g, so it may not add 3.1.1. 1.1.1 is a member and adds 2.1.1, which becomes a member in the
next view without asking. Then 2.1.1 adds 3.1.1, just as 3.1.1 asks to join with the state. It becomes a
member without the state, and learns that it was added before its request arrived, as if it had asked a moment
later.

Source: Birman and Joseph 1987, Table I: pg_addmember is done by a member, and is one GBCAST.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g with credentials sesame
run

the scenario begins
2.1.1 adds 3.1.1 to g
run
expect 2.1.1 is refused g: only a member takes in others
expect 1.1.1 is in view 1 of g
1.1.1 adds 2.1.1 to g
run
expect 1.1.1 and 2.1.1 are in view 2 of g with 1.1.1 and 2.1.1

expect never 3.1.1 has the state of g
3.1.1 joins g with credentials sesame with its state
2.1.1 adds 3.1.1 to g
run
expect 3.1.1 is refused g: it is a member already
expect 1.1.1, 2.1.1 and 3.1.1 are in view 3 of g with 1.1.1, 2.1.1 and 3.1.1
1.1.1 multicasts m1 to g
run
expect 1.1.1, 2.1.1 and 3.1.1 deliver m1 in view 3 of g
