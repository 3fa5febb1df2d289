"""An S3 server, and a proxy for it that adds latency and injects errors. `bench/` also uses this module."""

import collections
import contextlib
import hashlib
import hmac
import http.client
import os
import random
import re
import shutil
import socket
import struct
import threading
import time
import urllib.parse
from xml.etree import ElementTree

from .. import install
from ..paths import HarnessError, free_port, spawn, wait_until
from .service import Service

# The names are those of the example in docs/operate/object-store.md.
BUCKET, REGION, ACCESS_KEY, SECRET_KEY = "kafka", "us-east-1", "ottla", "secret-of-the-test-store"
PREFIX = "production"
URL = f"s3://{BUCKET}/{PREFIX}"
LATENCY_SECONDS = 0.05
BUFFER_BYTES, PACKET_BYTES = 1 << 20, 16 << 10
# A request that moves more than this is a transfer of records.
TRANSFER_BYTES = 1 << 20
SLOW_DOWN = b"<Error><Code>SlowDown</Code><Message>Injected by the proxy.</Message></Error>"


class Bucket:
    """A minimal S3 client with one connection."""

    def __init__(self, port):
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)

    def request(self, method, key="", body=None, query=(), headers=()):
        """Sends a request with AWS Signature Version 4, and returns the response's body."""
        path = urllib.parse.quote(f"/{BUCKET}/{key}".rstrip("/"))
        query = urllib.parse.urlencode(sorted(dict(query).items()), quote_via=urllib.parse.quote)
        now, payload = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body or b"").hexdigest()
        signed = {"host": f"127.0.0.1:{self.connection.port}", "x-amz-content-sha256": payload, "x-amz-date": now}
        names, scope = ";".join(signed), f"{now[:8]}/{REGION}/s3/aws4_request"
        canonical = "\n".join([method, path, query, *map(":".join, signed.items()), "", names, payload])
        text = "\n".join(["AWS4-HMAC-SHA256", now, scope, hashlib.sha256(canonical.encode()).hexdigest()])
        signature = f"AWS4{SECRET_KEY}".encode()
        for part in [*scope.split("/"), text]:
            signature = hmac.digest(signature, part.encode(), "sha256")
        credential = f"Credential={ACCESS_KEY}/{scope}, SignedHeaders={names}, Signature={signature.hex()}"
        headers = {**signed, **dict(headers), "authorization": f"AWS4-HMAC-SHA256 {credential}"}
        self.connection.request(method, f"{path}?{query}", body, headers)
        response = self.connection.getresponse()
        content = response.read()
        if response.status >= 300:
            raise HarnessError(f"{method} {path} failed with status {response.status}: {content[:300]}")
        return content

    def list(self, prefix=""):
        """Returns {key: size} of the objects whose keys start with `prefix` after that of URL."""
        objects, query = {}, {"list-type": 2, "prefix": f"{PREFIX}/{prefix}"}
        while True:
            page = ElementTree.fromstring(self.request("GET", query=query))
            objects |= {it.findtext("{*}Key"): int(it.findtext("{*}Size")) for it in page.findall("{*}Contents")}
            if page.findtext("{*}IsTruncated") != "true":
                return objects
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")


class Server(Service):
    """SeaweedFS with one empty bucket."""

    def __init__(self, directory):
        self.dir, self.port = directory / "s3", free_port()

    def spawn(self):
        if not install.provide("weed"):
            raise HarnessError("SeaweedFS is not installed: put `weed` or `micromamba` on PATH")
        shutil.rmtree(self.dir, ignore_errors=True)
        self.dir.mkdir(parents=True)
        command = ["weed", "server", f"-dir={self.dir}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3"]
        command += ["-s3.port.iceberg=0", "-master.peers=none", "-master.telemetry=false", "-volume.max=100"]
        command += ["-master.volumeSizeLimitMB=1024", f"-s3.port={self.port}", f"-s3.port.grpc={free_port()}"]
        command += [f"-{it}.port{kind}={free_port()}" for it in ("master", "volume", "filer") for kind in ("", ".grpc")]
        command += [f"-{it}.localSocket={self.dir / it}.sock" for it in ("filer", "s3")]
        keys = {"AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY}
        return spawn(command, self.dir / "weed.log", os.environ | keys)

    def prepare(self):
        wait_until(lambda: self.succeeds("PUT"), f"no bucket; see {self.dir / 'weed.log'}", interval=0.2)
        # The first write that needs a volume takes about 15 s.
        wait_until(lambda: self.succeeds("PUT", "probe", bytes(4 << 20)), "the S3 server rejects writes")

    def succeeds(self, *request):
        with contextlib.suppress(OSError, HarnessError):
            Bucket(self.port).request(*request)
            return True
        return False


class SlowLink:
    """A link that all connections of a proxy share, to a store that rejects every tenth request.

    Transfers are counted apart from the other requests, so that their share of the rejections is no matter of luck.
    """

    def __init__(self, bytes_per_second):
        self.bytes_per_second, self.lock, self.free_at = bytes_per_second, threading.Lock(), 0
        self.counts, self.carried_bytes, self.rejected_transfers = collections.Counter(), 0, 0

    def admits(self, request):
        with self.lock:
            kind = is_transfer(request)
            self.counts[kind] += 1
            is_rejected = self.counts[kind] % 10 == 3
            self.rejected_transfers += kind and is_rejected
        return not is_rejected

    def carry(self, data):
        with self.lock:
            self.carried_bytes += len(data)
            free_at = self.free_at = max(self.free_at, time.monotonic()) + len(data) / self.bytes_per_second
        time.sleep(max(0, free_at - time.monotonic()))


class StuckLink:
    """Never reads the body of the first transfer."""

    has_stuck = False

    def admits(self, request):
        if is_transfer(request) and not self.has_stuck:
            self.has_stuck = True
            threading.Event().wait()
        return True

    def carry(self, data):
        pass


def is_transfer(request):
    if span := re.search(rb"(?i)\nrange: *bytes=(\d+)-(\d+)", request):
        return int(span[2]) - int(span[1]) > TRANSFER_BYTES
    length = re.search(rb"(?i)\ncontent-length: *(\d+)", request)
    return bool(length) and int(length[1]) > TRANSFER_BYTES


class Proxy:
    """Delays each request. Fails the share `error_rate` of them with status 503, a reset or a lost response."""

    def __init__(self, server):
        self.server_port, self.port = server.port, free_port()
        self.error_rate, self.is_down, self.link = 0, False, None
        self.requests = []  # the method and the path of each request
        listener = socket.create_server(("127.0.0.1", self.port), backlog=512)
        start_thread(self.accept, listener)

    def settings(self, secret_key=SECRET_KEY):
        """Returns the properties with which Ottla uses the store through this proxy."""
        options = f"endpoint=http://127.0.0.1:{self.port},region={REGION}"
        options += f",access_key_id={ACCESS_KEY},secret_access_key={secret_key}"
        return {"ottla.remote.storage.url": URL, "ottla.remote.storage.options": options}

    def accept(self, listener):
        while True:
            start_thread(self.serve, listener.accept()[0])

    def serve(self, client):
        with contextlib.suppress(OSError), client, socket.create_connection(("127.0.0.1", self.server_port)) as server:
            for side in (client, server):
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with client.makefile("rb") as requests, server.makefile("rb") as responses:
                while self.exchange(client, requests, server, responses):
                    pass
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # closing sends a reset

    def exchange(self, client, requests, server, responses):
        """Handles one request. Returns False if the connection must be reset."""
        request = read_head(requests)
        self.requests.append(request.decode().split()[:2])
        time.sleep(LATENCY_SECONDS)
        fault = random.choice(["503", "reset", "lost"]) if random.random() < self.error_rate else None
        if self.is_down or fault == "reset":
            return False
        if self.link and not self.link.admits(request):
            fault = "503"
        is_head = request.startswith(b"HEAD")
        if fault == "503":
            copy_body(request, requests, self.over_link(lambda _: None))
            client.sendall(b"HTTP/1.1 503 Slow Down\r\nContent-Length: %d\r\n\r\n" % len(SLOW_DOWN))
            client.sendall(b"" if is_head else SLOW_DOWN)
            return True
        server.sendall(request)
        copy_body(request, requests, self.over_link(server.sendall))
        response = read_head(responses)
        # A write loses its whole response, and a read loses the body.
        if fault != "lost" or request.startswith(b"GET"):
            client.sendall(response)
        if fault != "lost" and not is_head:
            copy_body(response, responses, self.over_link(client.sendall))
        return fault != "lost"

    def over_link(self, write):
        def write_slowly(data):
            for start in range(0, len(data), PACKET_BYTES):
                packet = data[start : start + PACKET_BYTES]
                link.carry(packet)
                write(packet)

        link = self.link
        return write_slowly if link else write


def start_thread(target, *args):
    threading.Thread(target=target, args=args, daemon=True).start()


def read_head(stream):
    """Returns an HTTP message's lines, up to and including the empty one."""
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        if not (line := stream.readline()):
            raise ConnectionError("the connection is closed")
        head += line
    return head


def copy_body(head, stream, write):
    def copy(count):
        while count:
            if not (data := stream.read1(min(count, BUFFER_BYTES))):
                raise ConnectionError("the connection is closed")
            write(data)
            count -= len(data)

    if length := re.search(rb"(?i)\ncontent-length: *(\d+)", head):
        copy(int(length[1]))
    elif re.search(rb"(?i)\ntransfer-encoding: *chunked", head):
        size = None
        while size != 0:
            write(line := stream.readline())
            size = int(line or b"0", 16)
            copy(size + 2)
