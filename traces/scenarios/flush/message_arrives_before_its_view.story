A message arrives before its view is installed, and the next flush has to carry it

5.1 joins. 1.1 installs the view with it, while 3.1 still waits for the Ready of 4.1. 1.1.1 multicasts m1 in the
new view, and 1.1 crashes when only 3.1 has the message. 3.1 is told of a third view before it has installed
the second. Its flush carries m1, although that is not a message of its current view, so 2.1.1 delivers m1 too.

Source: Birman, Schiper and Stephenson 1991, section 5: failures during a flush.

---
the system begins with 1.1, 2.1, 3.1 and 4.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g
run
2.1.1 joins g
run
3.1.1 joins g
run

the story begins
hold Ready from 4.1 to 3.1
5.1 starts
run
expect 1.1 and 2.1 are in view 2 of sites with 1.1, 2.1, 3.1, 4.1 and 5.1
1.1.1 multicasts m1 to g
Data from 1.1 arrives at 3.1
1.1 crashes losing Data to 2.1
expect not 3.1.1 delivers m1

2.1 suspects 1.1
run
expect not 3.1 installs view 2 of sites
release
run
expect 3.1.1 delivers m1
expect 2.1.1 delivers m1
expect 2.1, 3.1, 4.1 and 5.1 are in view 3 of sites with 2.1, 3.1, 4.1 and 5.1
