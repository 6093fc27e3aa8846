"""The fuzzer of the decoders of messages and packets, for `vsync dev fuzz`.

A decoder must either reject its input with `RemoteProtocolError`, or return a value that encodes to the same bytes. The
second half matters: a decoder that ignored trailing bytes would never crash, and yet accept malformed input.

Begin with `fuzzer`, which applies that rule and also watches time and memory. Random bytes rarely get far into a
decoder, so `samples` makes valid packets from the types of their fields, and `mutations` damages their encodings. An
input depends only on the seed and its number, so each finding can be repeated. `planted` has broken decoders, which
show that the fuzzer finds each kind of failure.
"""
