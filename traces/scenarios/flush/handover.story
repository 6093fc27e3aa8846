A survivor hands over the last message of a crashed sender

gamma multicasts hello, and crashes when only alpha has it. alpha has delivered it, so beta must deliver it too,
before they install a view without gamma. In the flush, each survivor sends the other all messages that it may lack,
and that is how beta gets hello.

Source: Birman and Joseph 1987, section 3.1: all operational destinations receive a multicast, or none.

---
1.1.1 is called alpha
2.1.1 is called beta
3.1.1 is called gamma
the system begins with 1.1, 2.1 and 3.1
1.1.1, 2.1.1 and 3.1.1 start
1.1.1 creates chat
run
2.1.1 and 3.1.1 join chat
run with timers
expect 1.1.1, 2.1.1 and 3.1.1 are in view 3 of chat with 1.1.1, 2.1.1 and 3.1.1

the scenario begins
3.1.1 multicasts hello to chat
Data from 3.1 arrives at 1.1
3.1 crashes losing Data to 2.1
expect 1.1.1 delivers hello
expect not 2.1.1 delivers hello

1.1 and 2.1 suspect 3.1
run
expect hello comes to 2.1 by Flush from 1.1
expect 1.1.1 and 2.1.1 deliver hello in view 3 of chat
expect 1.1.1 and 2.1.1 are in view 4 of chat with 1.1.1 and 2.1.1
