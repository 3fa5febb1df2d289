"""Azurite, which is Microsoft's emulator of Azure Blob Storage."""

import base64
import contextlib
import email.utils
import hmac
import http.client
import os

from ..paths import WORK_DIR, free_port, run, spawn, wait_until
from .service import Service

PACKAGE = "azurite@3.35.0"
ACCOUNT, KEY = "conformance", b"key-of-the-test-store"


def azurite():
    """Returns the path of the blob service's program, and installs it if necessary."""
    program = WORK_DIR / PACKAGE / "node_modules" / ".bin" / "azurite-blob"
    if not program.exists():
        print("installing Azurite ...", flush=True)
        run("npm", "install", "--prefix", WORK_DIR / PACKAGE, "--ignore-scripts", "--no-audit", "--no-fund", PACKAGE)
    return program


class Server(Service):
    """Azurite with one empty container."""

    def __init__(self, directory, container):
        self.log = directory / "azurite.log"
        self.container = container
        self.port = free_port()

    def spawn(self):
        command = [azurite(), "--blobPort", str(self.port), "--inMemoryPersistence", "--disableTelemetry"]
        accounts = {"AZURITE_ACCOUNTS": f"{ACCOUNT}:{base64.b64encode(KEY).decode()}"}
        return spawn([*command, "--skipApiVersionCheck"], self.log, os.environ | accounts)

    def prepare(self):
        wait_until(self.create_container, f"no container; see {self.log}", interval=0.2)

    def options(self):
        """Returns the value of `ottla.remote.storage.options`."""
        endpoint = f"http://127.0.0.1:{self.port}/{ACCOUNT}"
        return f"endpoint={endpoint},account_name={ACCOUNT},account_key={base64.b64encode(KEY).decode()}"

    def create_container(self):
        """Sends the request with Shared Key authorization, and returns whether it has succeeded."""
        path = f"/{ACCOUNT}/{self.container}"
        headers = {"x-ms-date": email.utils.formatdate(usegmt=True), "x-ms-version": "2023-11-03"}
        # The empty lines stand for the standard headers.
        lines = ["PUT", *[""] * 11, *map(":".join, headers.items()), f"/{ACCOUNT}{path}", "restype:container"]
        signature = base64.b64encode(hmac.digest(KEY, "\n".join(lines).encode(), "sha256")).decode()
        headers["authorization"] = f"SharedKey {ACCOUNT}:{signature}"
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        with contextlib.suppress(OSError), contextlib.closing(connection):
            connection.request("PUT", f"{path}?restype=container", headers=headers)
            return connection.getresponse().status == 201
        return False
