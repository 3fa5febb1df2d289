"""The cluster of a drill on a node that runs with --secure."""

import json
import ssl

from .. import brokers
from ..cluster import nodes
from ..security import certificates
from .nodes import DrillCluster


class SecureNode(nodes.Node):
    settings = ()  # further properties

    def command(self):
        settings = {"advertised.listeners": f"SASL_SSL://{self.bootstrap}", "ottla.ssl.reload.interval.ms": 200}
        return self.ottla_command(
            brokers.ottla_binary(), settings | dict(self.settings), "--secure", "--listen", self.host
        )


class SecureDrillCluster(DrillCluster):
    """One node. The commands, the console and the drill's clients log in as its admin."""

    node_class = SecureNode

    def __init__(self, directory):
        super().__init__(directory)
        self.node = self.nodes[0]
        self.node.environment = self.environment  # the node saves a profile
        self.files = self.node.data / "security"

    def start(self):
        self.node.start()
        self.node.wait_for(self.node.ready_file.exists, "is not ready")

        password = (self.files / "admin.password").read_text().strip()
        self.log_in_to_console("admin", password)
        self.http_tls = ssl.create_default_context(cafile=self.files / "ca.pem")
        self.flags = ["--config", self.files / "client.properties"]

        lines = (self.files / "librdkafka.conf").read_text().splitlines()
        self.client_properties = dict(line.split("=", 1) for line in lines if line and not line.startswith("#"))

    def install_certificate(self, days):
        """Replaces the node's certificate with one from the same CA that is valid for `days`."""
        secrets = json.loads((self.files / "cluster.secrets").read_text())
        authority = certificates.Authority(self.dir, "ca")
        authority.root.cert.write_text(secrets["ca_certificate"])
        authority.root.key.write_text(secrets["ca_key"])

        identity = authority.issue("node", host=self.node.host, days=days)
        certificates.replace_file(self.files / "node.pem", identity.pem())
