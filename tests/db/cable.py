"""A way to a server that can fail at a chosen byte."""

import contextlib
import socket
import threading


class Cable:
    """Carries connections to a server, and goes dead in the middle of what the server sends."""

    def __init__(self, server):
        self.server, self.left = server, None
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.host, self.port = self.listener.getsockname()
        self.dead = threading.Event()
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            near, _ = self.listener.accept()
            if self.dead.is_set():
                near.close()
                continue
            far = socket.create_connection(("127.0.0.1", self.server.port))
            threading.Thread(target=self._carry, args=(near, far, False), daemon=True).start()
            threading.Thread(target=self._carry, args=(far, near, True), daemon=True).start()

    def _carry(self, come, go, counts):
        with contextlib.suppress(OSError):
            while data := come.recv(4096):
                if counts and self.left is not None:
                    self.left -= len(data)
                    if self.left < 0:
                        self.dead.set()
                        break
                go.sendall(data)
        for end in (come, go):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
