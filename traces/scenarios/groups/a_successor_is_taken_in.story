A member adds its successor and leaves

1.1.1, the only member of g, adds 2.1.1 and leaves, while its site is busy with a change of another group. The
calls of a process take effect in order, so it leaves only when 2.1.1 is a member, and g continues with 2.1.1.

Source: Birman and Joseph 1987, section 3.8: process migration.

---
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates g
run
3.1.1 creates other
run

the scenario begins
3.1.1 sets colour=red in other
Close from 3.1 arrives at 1.1
1.1.1 adds 2.1.1 to g
1.1.1 leaves g
run until 2.1.1 installs view 2 of g
expect 2.1.1 is in view 2 of g with 1.1.1 and 2.1.1
run
expect 1.1.1 is out of g
expect 2.1.1 is in view 3 of g with 2.1.1
