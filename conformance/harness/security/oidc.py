"""Runs an OpenID Connect server (npm oidc-provider)."""

import base64
import json
import urllib.request

from .. import agents, install
from ..paths import WORK_DIR, free_port
from .logins import password_of

AUDIENCE = "kafka"
# This client's tokens are valid, but for another audience.
FOREIGN_CLIENT = "foreign"


def install_server():
    install.node_clients("-oidc", install.CLIENTS / "node" / "oidc" / "oidc_server.js")


class OidcServer:
    """A server that issues tokens. The subject of each token is the ID of the client that requested it."""

    def __init__(self, directory, client_ids):
        port = free_port()
        self.issuer = f"http://127.0.0.1:{port}"
        self.token_url, self.jwks_url = f"{self.issuer}/token", f"{self.issuer}/jwks"
        audiences = dict.fromkeys(client_ids, AUDIENCE) | {FOREIGN_CLIENT: "another-service"}
        self.clients = {name: {"secret": password_of(name), "audience": value} for name, value in audiences.items()}
        command = ["node", WORK_DIR / "node-oidc" / "oidc_server.js", str(port)]
        self.agent = agents.Agent("the OIDC server", command, directory / "oidc.log")
        self.rotate_key()

    def add_application(self, client_id, redirect_uri):
        """Registers a web application through which people sign in."""
        self.clients[client_id] = {"secret": password_of(client_id), "redirect_uri": redirect_uri}
        self.rotate_key()

    def rotate_key(self):
        """Signs with a new key, and stops publishing the previous one."""
        self.agent.request(op="configure", clients=self.clients)

    def token(self, client_id):
        credentials = base64.b64encode(f"{client_id}:{password_of(client_id)}".encode()).decode()
        headers = {"Authorization": f"Basic {credentials}"}
        request = urllib.request.Request(self.token_url, b"grant_type=client_credentials", headers)
        with urllib.request.urlopen(request, timeout=30) as response:
            return json.load(response)["access_token"]

    def close(self):
        self.agent.close()
