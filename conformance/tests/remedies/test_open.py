"""A node without authentication that other machines can reach."""

import contextlib
import http.client
import socket
import struct

import pytest

from harness.cluster.network import namespaces
from harness.paths import run
from harness.remedies.nodes import DrillCluster

pytestmark = [pytest.mark.remedies, pytest.mark.soak]

PRIVATE = "172.17.0.1"
PUBLIC = "203.0.113.1"
API_VERSIONS = struct.pack(">ihhih", 10, 18, 0, 1, -1)


class OpenCluster(DrillCluster):
    def listener_settings(self, node):
        return {
            "listeners": f"PLAINTEXT://0.0.0.0:{node.port},CONTROLLER://0.0.0.0:{node.controller_port}",
            "ottla.http.listener": f"0.0.0.0:{node.http_port}",
        }


@pytest.fixture
def cluster(drill):
    """One node in a network of its own, which also has an address of each kind for clients."""
    drill.cleanup.enter_context(namespaces())
    for address in (PRIVATE, PUBLIC):
        run("ip", "address", "add", f"{address}/32", "dev", "lo")
    return drill.start(cluster=OpenCluster(drill.dir))


def is_served(port, source):
    with socket.create_connection(("127.0.0.1", port), timeout=30, source_address=(source, 0)) as connection:
        try:
            connection.sendall(API_VERSIONS)
            return bool(connection.recv(1))
        except ConnectionError:
            return False


def http_status(port, source, path):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30, source_address=(source, 0))
    with contextlib.closing(connection):
        connection.request("GET", path)
        return connection.getresponse().status


def served(node, source):
    statuses = [http_status(node.http_port, source, path) for path in ("/metrics", "/healthz")]
    return is_served(node.port, source), is_served(node.controller_port, source), *statuses


def test_public_address_is_served_only_if_it_is_trusted(drill, cluster):
    node = cluster.nodes[0]
    assert served(node, PRIVATE) == (True, True, 200, 200)
    assert served(node, PUBLIC) == (False, False, 403, 200)

    cluster.restart(node, {"ottla.trusted.networks": "0.0.0.0/0"})
    assert served(node, PUBLIC) == (True, True, 200, 200)
    drill.expect("open_listeners", saying="anyone can use")


@pytest.mark.provokes("open_listeners")
def test_node_listens_on_all_interfaces(drill, cluster):
    node = cluster.nodes[0]
    local = {"listeners": node.properties["listeners"].replace("0.0.0.0", "127.0.0.1")}

    problem = drill.expect("open_listeners", saying="anyone in a private or trusted network")
    drill.follow(problem, ("listen only on localhost", lambda: cluster.restart(node, local)))
    drill.expect_cleared()
