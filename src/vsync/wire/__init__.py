"""The wire format: how packets and datagrams between sites are encoded and validated.

A packet of ``vsync.messages`` becomes bytes in three steps, which ``vsync.site.linked_site`` takes in this order, and
the receiver in reverse::

    packet  --codec-->  bytes  --parts-->  messages of a link  --link_format-->  datagrams

- ``codec``: encodes a packet as a version byte and MessagePack, and decodes it. Begin here.
- ``rules``: the constraints that the types of the fields cannot express, such as that views are consecutive.
- ``parts``: splits a large packet, and omits the contents of forwarded messages that the receiver already has.
- ``link_format``: the header of a datagram, with its sequence number, acknowledgement and CRC. The link
  (``vsync.protocols.link``) decides what goes into each datagram.
- ``sizes``: the size limit of a process's request, and estimates of the size of a message.

The decoders are strict. Bytes that are no valid packet raise ``RemoteProtocolError``, so the state machines see only
well-formed packets. Checks that depend on the receiver's state, such as whether the sender is a member, belong to the
protocols (see ``genuine``). Beyond that, sites trust each other to forward messages unchanged.

Strictness limits how the format can grow. Suppose that A is upgraded first, and its views have gained a field. If A
sent that field, even empty, B would reject every packet with a view in it. That is why ``codec.trimmed`` omits the list
of nodes from a view that has none.

On a real network a datagram is carried in a frame of a TCP connection. Frames are in ``vsync.node.values.frames``, and
the encoding of an application's message bodies is in ``vsync.node.values.bodies``.

This package is internal.
"""
