"""A relay between a replica and its source that knows where one event ends, and hangs up there."""

import contextlib
import socket
import threading

GTID_EVENTS = (33, 42)  # the second one with a tag


class Stream:
    """`port` leads to `server`. `cut_after(types)` lets the next event of these types through and then breaks the connection, once."""

    def __init__(self, server):
        self.server = server
        self.types = ()
        self.cut = threading.Event()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.ends = []
        self.acceptor = threading.Thread(target=self._accept, daemon=True)
        self.acceptor.start()

    def cut_after(self, types):
        self.cut.clear()
        self.types = types

    def close(self):
        """close() alone leaves a socket open while a thread waits on it, and MySQL does not shut down while its source is silent in a login."""
        self.listener.shutdown(socket.SHUT_RDWR)
        self.acceptor.join()
        self.listener.close()
        for end in self.ends:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
            end.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                replica = self.listener.accept()[0]
                self.ends.append(replica)
                source = socket.create_connection((self.server.host, self.server.port))
                self.ends.append(source)
                threading.Thread(target=self._to_source, args=(replica, source), daemon=True).start()
                threading.Thread(target=self._to_replica, args=(source, replica), daemon=True).start()

    @staticmethod
    def _to_source(replica, source):
        with contextlib.suppress(OSError):
            while data := replica.recv(65536):
                source.sendall(data)
            source.shutdown(socket.SHUT_RDWR)

    def _to_replica(self, source, replica):
        with contextlib.suppress(OSError), source.makefile("rb") as packets:
            while len(header := packets.read(4)) == 4:
                body = packets.read(int.from_bytes(header[:3], "little"))
                replica.sendall(header + body)
                event = body[3:] if body[1:2] == b"\xef" else body[1:]  # semi-sync puts two bytes before it
                if self.types and len(event) >= 19 and event[4] in self.types and int.from_bytes(event[9:13], "little") == len(event):
                    self.types = ()
                    break
            for end in (replica, source):
                end.shutdown(socket.SHUT_RDWR)
            self.cut.set()
