A joiner survives all older members

2.1.1 joins a group, and the only older member crashes before anyone has heard that it welcomes 2.1.1. It may
not even have installed the view with the joiner, and then no member would move from the first view to the
second. So the group ends, and 2.1.1 has never been in it.

Source: Birman and Joseph 1987, section 3.2: all members see the same views in the same order.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1 and 2.1.1 start
1.1.1 creates g
run
expect 1.1.1 is in view 1 of g with 1.1.1

the scenario begins
2.1.1 joins g
run until 2.1 takes Groups!ApplyChanges
expect not 2.1.1 installs view 2 of g
1.1 crashes losing everything to 2.1 and 3.1
2.1 and 3.1 suspect 1.1
run
expect 2.1.1 is refused g: there is no such group
expect not 2.1 takes Groups!ReceiveWelcome
