"""A connection for hand-encoded Kafka requests, and the protocol's primitive types. `bench/` also uses this module."""

import socket
import struct


def string(value):
    data = value.encode()
    return struct.pack(">h", len(data)) + data


def array(items):
    items = list(items)
    return struct.pack(">i", len(items)) + b"".join(items)


def crc_of_byte(value):
    for _ in range(8):
        value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value


CRC_TABLE = [crc_of_byte(value) for value in range(256)]


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = CRC_TABLE[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


class Cursor:
    def __init__(self, data):
        self.data, self.position = data, 0

    def read(self, fmt):
        (value,) = struct.unpack_from(">" + fmt, self.data, self.position)
        self.position += struct.calcsize(fmt)
        return value

    def skip(self, count):
        self.position += count

    def string(self):
        length = max(self.read("h"), 0)
        self.skip(length)
        return self.data[self.position - length : self.position].decode()

    def array(self, read_item):
        """Reads an array, calling `read_item()` for each element."""
        return [read_item() for _ in range(self.read("i"))]


class Connection:
    """Sends one request at a time, always to the same node.

    `tls` is an `ssl.SSLContext`, and `source` the local IP address.
    """

    def __init__(self, port, host="127.0.0.1", timeout=30, client_id="conformance", tls=None, source=""):
        self.client_id = string(client_id)
        self.socket = socket.create_connection((host, port), timeout, (source, 0) if source else None)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.stream = self.socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.stream.close()
        self.socket.close()

    def call(self, api, version, body):
        """Returns the bytes of the response that follow the correlation ID."""
        self.send(api, version, body)
        return self.receive(int.from_bytes(self.receive(4), "big"))[4:]

    def send(self, api, version, body):
        frame = struct.pack(">hhi", api, version, 1) + self.client_id + body
        self.socket.sendall(struct.pack(">i", len(frame)) + frame)

    def exchange(self, api, version, body):
        return Cursor(self.call(api, version, body))

    def receive(self, size):
        if len(data := self.stream.read(size)) < size:
            raise ConnectionError("the node closed the connection")
        return data


def exchange(port, api, version, body, host="127.0.0.1"):
    """Sends one request on a new connection."""
    with Connection(port, host) as connection:
        return connection.exchange(api, version, body)
