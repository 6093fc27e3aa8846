A multicast to other destinations waits until the previous ABCAST has its number

1.1.1 multicasts m1 to 2.1.1, and then m2 to 3.1.1. m1 is slow, so m3, from 3.1.1 to 2.1.1, overtakes it and
gets the smaller sequence number. If 3.1.1 had delivered m2 by then, m1 would causally precede m3. Causal
order would require 2.1.1 to deliver m1 first, and the numbers would require m3 first: a deadlock. So m2 waits
until m1 has its number.

Source: Birman and Joseph 1987, section 3.1: ABCASTs are ordered among CBCASTs by causality, too.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
run

the scenario begins
hold Data from 1.1 to 2.1
1.1.1 multicasts m1 to 2.1.1 by ABCAST
1.1.1 multicasts m2 to 3.1.1
run
expect not 3.1.1 delivers m2
3.1.1 multicasts m3 to 2.1.1 by ABCAST
run
release
run
expect 2.1.1 delivers m3 before m1
expect 3.1.1 delivers m2
