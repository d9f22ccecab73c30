"""A relay between clients and a server, for what goes over the network."""

import contextlib
import socket
import threading


class Relay:
    """Listens on loopback in front of a server; .sent is all that clients sent to it.

    What contains .hold sets .holding, and is passed on only once .released is set.
    """

    def __init__(self, server):
        self.server, self.sent = server, b""
        self.hold, self.holding, self.released = None, threading.Event(), threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.host, self.port = self.listener.getsockname()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):  # closed
            while True:
                client, _ = self.listener.accept()
                server = socket.create_connection((self.server.host, self.server.port))
                threading.Thread(target=self.copy, args=(client, server, True), daemon=True).start()
                threading.Thread(target=self.copy, args=(server, client, False), daemon=True).start()

    def copy(self, source, target, keep):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                if keep:
                    self.sent += data
                if self.hold and self.hold in data:
                    self.holding.set()
                    self.released.wait()
                target.sendall(data)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_WR)
