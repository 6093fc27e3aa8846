"""Keeps TLC off the network. A JVM gets one of these two repairs."""

from typing import Final

# TLC's set of fingerprints is a UnicastRemoteObject, for the sake of the distributed mode. The constructor of that
# class offers the object for remote calls, on a TCP port of every network interface. So any model opened a port,
# through which others could add fingerprints, and thereby hide states from the search. The set now extends
# RemoteServer, the superclass of UnicastRemoteObject, which opens no port.
NO_PORT: Final = """
class FPSet(RemoteServer):
    pass
"""

# The server and the workers of the distributed mode need remote calls, but vsync runs them all on one host. Java has no
# option that binds their ports to an address. It does let a program supply the sockets.
LOOPBACK_ONLY: Final = """
class LoopbackSockets(RMISocketFactory):
    def createServerSocket(self, port: int) -> ServerSocket:
        return ServerSocket(port, 0, InetAddress.getLoopbackAddress())

    def createSocket(self, host: str, port: int) -> Socket:
        return Socket(InetAddress.getLoopbackAddress(), port)

class TLCServer:
    @override
    def main(arguments):
        RMISocketFactory.setSocketFactory(LoopbackSockets())
        original(arguments)

class TLCWorker:
    @override
    def main(arguments):
        RMISocketFactory.setSocketFactory(LoopbackSockets())
        original(arguments)
"""
