"""An HTTP client that an application's proxy settings and HTTP mocks do not affect.

Mocks patch `http.client` (vcrpy) or `socket` (HTTPretty, Mocket), so this module uses `_socket`, which lies below both.
"""

import _socket
import re
from contextlib import closing
from urllib.parse import urlsplit


def send(method: str, url: str, body: bytes, timeout_s: float) -> tuple[int, bytes]:
    """Returns the response's status and body. Raises `OSError`, or `ValueError` for an invalid URL or response."""
    parts = urlsplit(url)
    if parts.scheme != "http" or parts.hostname is None:
        raise ValueError("expected a URL that starts with http://")
    target = f"{parts.path}?{parts.query}" if parts.query else parts.path
    # In HTTP/1.0, the response is never chunked, and ends when the connection closes.
    head = (
        f"{method} {target} HTTP/1.0\r\n"
        f"Host: {parts.netloc}\r\n"
        "Content-Type: application/json\r\n"
        f"Content-Length: {len(body)}\r\n\r\n"
    )
    response = b""
    with closing(connect(parts.hostname, parts.port or 80, timeout_s)) as connection:
        connection.sendall(head.encode() + body)
        while chunk := connection.recv(65536):
            response += chunk
    match = re.fullmatch(rb"HTTP/1\.\d (\d{3}).*?\r\n\r\n(.*)", response, re.DOTALL)
    if match is None:
        raise ValueError("the connection closed without an HTTP response")
    return int(match[1]), match[2]


def connect(host: str, port: int, timeout_s: float) -> _socket.socket:
    failure = OSError(f"{host} has no address")
    for family, kind, _, _, address in _socket.getaddrinfo(host, port, 0, _socket.SOCK_STREAM):
        connection = None
        try:
            connection = _socket.socket(family, kind)
            connection.settimeout(timeout_s)
            connection.connect(address)
            return connection
        except OSError as error:
            failure = error
            if connection is not None:
                connection.close()
    raise failure
