"""The cases that run a secured cluster under the load and the checks of `conformance/cluster`."""

import argparse
import contextlib
import dataclasses
import socket
import time

from ..cluster import faults, network
from ..cluster.load import CLIENTS, GROUPS, TOPICS
from ..cluster.nodes import ClusterFailure
from ..cluster.runner import Runner
from . import certificates
from .connection import ALL, GROUP, READ, SASL_AUTHENTICATION_FAILED, TOPIC, TOPIC_AUTHORIZATION_FAILED
from .logins import password_of
from .nodes import NODE_USER, RELOAD_INTERVAL_MS, Layout, SecureCluster, keystore

OTTLA_NODES = ["ottla"] * 3
MIXED_BROKERS = ["kafka", "ottla", "ottla"]
PROBED_TOPIC = "plain"


class SecureRunner(Runner):
    """Injects the default faults. The load clients use SCRAM, and have ACLs for their topics and groups."""

    def __init__(self, directory, cluster, net, clients, fault_count=None, seed=None):
        options = argparse.Namespace(clients=clients, acks="all", faults=fault_count, minutes=None, seed=seed)
        super().__init__(options, directory, cluster, net)

    def verify(self):
        """Runs the test, and raises ClusterFailure with the report if it fails."""
        if report := self.test_and_close():
            raise ClusterFailure("\n".join(report))

    def start_load(self):
        if self.cluster.has_secure_clients:
            self.create_load_user()
            self.authorize_load()
            self.expect_stranger_denied()
        super().start_load()

    def admin(self):
        return self.cluster.connect(self.cluster.brokers[0])

    def await_access(self, login, expected, context):
        self.wait(lambda: self.cluster.check_access(login, PROBED_TOPIC, expected), context)

    def create_load_user(self):
        login = self.cluster.load_login
        with self.admin() as admin:
            admin.create_user(login)
        self.wait(lambda: self.cluster.check_brokers(login, lambda _: None, None), "after creating the load's user")

    def authorize_load(self):
        # Grant ALL in a single ACL per resource. ACLs take effect one by one, so with one ACL per operation, the
        # running load could be denied until the last of them took effect.
        grants = [*((GROUP, name, ALL) for name in GROUPS), *((TOPIC, name, ALL) for name in TOPICS)]
        with self.admin() as admin:
            admin.allow(self.cluster.load_login.user, grants)
        self.await_access(self.cluster.load_login, 0, "after creating the load's ACLs")

    def expect_stranger_denied(self):
        stranger = self.cluster.login("stranger", "SCRAM-SHA-256")
        with self.admin() as admin:
            admin.create_user(stranger)
        self.await_access(stranger, TOPIC_AUTHORIZATION_FAILED, "for a user without ACLs")


class ScramCluster(SecureCluster):
    inter_broker_mechanism = "SCRAM-SHA-512"

    def authentication_settings(self, node):
        credential = f"SCRAM-SHA-512=[name={NODE_USER},password={password_of(NODE_USER)}]"
        return super().authentication_settings(node) | {"ottla.sasl.scram.bootstrap.credentials": credential}


class Rotation(SecureRunner):
    """Replaces the certificate authority and all certificates without a restart, between two series of faults."""

    def test(self):
        self.start()
        self.inject_faults()
        self.rotate()
        # Restart a node, which forces the other nodes to open new connections with their reloaded TLS files.
        self.inject(faults.stop, self.cluster.nodes[0], self.cluster.check_in_sync)
        self.options.seed += 1
        self.inject_faults()
        return self.finish()

    def start(self):
        # Trust both CAs from the start, because the load clients read their truststore only once.
        self.authorities = [self.cluster.authority, certificates.Authority(self.dir, "second-ca")]
        self.cluster.client_trust.write_text("".join(authority.cert.read_text() for authority in self.authorities))
        super().start()

    def rotate(self):
        cluster, (_, new_authority) = self.cluster, self.authorities
        old_admin = cluster.controller_admin
        new_admin = dataclasses.replace(old_admin, identity=new_authority.issue(old_admin.user))
        self.step("before the rotation", lambda: self.check_trust(new_admin, False) or self.check_served())
        for node in cluster.nodes:
            cluster.trust(node, self.authorities)
        self.step("after adding the new CA", lambda: self.check_trust(new_admin) or self.check_trust(old_admin))
        cluster.controller_admin = new_admin
        self.break_keystores()
        for node in cluster.nodes:
            cluster.install_certificate(node, new_authority)
        self.step("after replacing the certificates", self.check_served)
        for node in cluster.nodes:
            cluster.trust(node, [new_authority])
        self.step("after removing the old CA", lambda: self.check_trust(old_admin, False) or self.check_served())

    def break_keystores(self):
        for node in self.cluster.nodes:
            certificates.replace_file(keystore(node), self.cluster.identities[node].pem()[:-200])
        # A failed reload changes nothing that a client could wait for, so watch for several intervals.
        deadline = time.monotonic() + 10 * RELOAD_INTERVAL_MS / 1000
        while time.monotonic() < deadline:
            if problem := self.check_served():
                raise ClusterFailure(f"with truncated keystores: {problem}")
            time.sleep(0.1)
        self.step("with truncated keystores", self.check_served)

    def step(self, context, check):
        self.wait(check, context)
        self.wait_for_records(context)
        self.log(f"{context}: as expected")

    def check_served(self):
        """Returns None if both listeners of every node serve the certificate that was installed last."""
        cluster = self.cluster
        for node in cluster.nodes:
            for listener, login in (("SASL_SSL", cluster.admin), ("SECURE_CONTROLLER", cluster.controller_admin)):
                try:
                    with cluster.connect(node, login, listener) as connection:
                        if connection.certificate() != cluster.identities[node].der():
                            return f"{listener} of {node} does not serve {cluster.identities[node].cert}"
                except OSError as error:
                    return f"{listener} of {node} does not respond: {error}"
        return None

    def check_trust(self, login, expected=True):
        """Returns None if every controller accepts the login's certificate, or rejects it if `expected` is false."""
        for node in self.cluster.controllers:
            try:
                with self.cluster.connect(node, login, "SECURE_CONTROLLER"):
                    if not expected:
                        return f"{node} accepts {login.identity.cert}"
            except OSError as error:
                if expected:
                    return f"{node} rejects {login.identity.cert}: {error}"
        return None


class SharedMetadata(SecureRunner):
    """Creates and deletes a user, an ACL and a quota through each kind of broker. All brokers must apply them."""

    def test(self):
        self.start()
        for node in faults.one_of_each_kind(self.cluster.brokers):
            self.change_through(node)
            self.log(f"users, ACLs and quotas changed through {node} apply on all brokers")
        return self.finish()

    def change_through(self, node):
        cluster = self.cluster
        login, grant = cluster.login(f"through-{node}", "SCRAM-SHA-256"), (TOPIC, PROBED_TOPIC, READ)

        def await_throttling(expected, context):
            def is_throttled(connection):
                return connection.fetch_throttle_ms(PROBED_TOPIC, TOPICS[PROBED_TOPIC]) > 0

            self.wait(lambda: cluster.check_brokers(login, is_throttled, expected), f"{context} through {node}")

        with cluster.connect(node) as admin:
            admin.create_user(login)
            self.await_access(login, TOPIC_AUTHORIZATION_FAILED, f"after creating a user through {node}")
            admin.allow(login.user, [grant])
            self.await_access(login, 0, f"after creating an ACL through {node}")
            await_throttling(False, "before setting a quota")
            admin.set_quota(login.user, "consumer_byte_rate", 100)
            await_throttling(True, "after setting a quota")
            admin.set_quota(login.user, "consumer_byte_rate", None)
            await_throttling(False, "after removing a quota")
            admin.revoke(login.user, grant)
            self.await_access(login, TOPIC_AUTHORIZATION_FAILED, f"after deleting an ACL through {node}")
            admin.delete_user(login)
            self.await_access(login, SASL_AUTHENTICATION_FAILED, f"after deleting a user through {node}")


class PlaintextCluster(SecureCluster):
    layout = Layout(("PLAINTEXT",), ("CONTROLLER",), has_authorizer=False)
    client_listener = "PLAINTEXT"


class Migration(SecureRunner):
    """Secures a running cluster with rolling restarts, as Kafka's documentation describes."""

    def test(self):
        self.start()
        listeners, controller_listeners = ("PLAINTEXT", "SASL_SSL"), ("CONTROLLER", "SECURE_CONTROLLER")
        self.roll("add the secure listeners", listeners=listeners, controller_listeners=controller_listeners)
        self.move_clients()
        self.roll("switch the inter-broker listener", listeners=listeners[::-1])
        self.roll("switch the controller listener", controller_listeners=controller_listeners[::-1])
        # ACLs cannot be created without an authorizer, so enable it first and allow everything until they exist.
        self.roll("enable the authorizer", has_authorizer=True, allows_without_acl=True)
        self.authorize_load()
        self.roll("deny by default", allows_without_acl=False)
        self.roll("remove plaintext", listeners=listeners[1:], controller_listeners=controller_listeners[1:])
        self.expect_stranger_denied()
        self.expect_plaintext_closed()
        return self.finish()

    def roll(self, description, **changes):
        self.log(f"rolling restart: {description}")
        self.cluster.layout = dataclasses.replace(self.cluster.layout, **changes)
        for node in self.cluster.nodes:
            self.cluster.configure(node)
            self.inject(faults.stop, node, self.cluster.check_balanced)
        self.wait_for_records(f"after the restarts to {description}")

    def move_clients(self):
        self.log("restart the clients with SASL_SSL")
        self.create_load_user()
        self.stop_load()
        self.cluster.client_listener = "SASL_SSL"
        self.load.restart()
        self.wait_for_records("after moving the clients")

    def expect_plaintext_closed(self):
        for node in self.cluster.nodes:
            for port in (node.port, node.controller_port):
                with contextlib.suppress(ConnectionRefusedError), socket.create_connection((node.host, port), 5):
                    raise ClusterFailure(f"{node} still listens on the plaintext port {port}")


def mixed(runner_class, controllers):
    def create(directory, _):
        net = network.Network()
        return runner_class(directory, SecureCluster(directory, controllers, MIXED_BROKERS, net), net, ["java"])

    return create


def migration(directory, _):
    net = network.Network()
    return Migration(directory, PlaintextCluster(directory, [], OTTLA_NODES, net), net, CLIENTS)


def rotation(directory, options):
    print(f"repeat these faults with --seed {options.seed}", flush=True)
    net = network.create()
    cluster = ScramCluster(directory, [], OTTLA_NODES, net)
    return Rotation(directory, cluster, net, CLIENTS, options.faults, options.seed)


# Case name -> function that returns a runner. The last case moves the process into another network namespace.
CASES = {
    "mixed/kafka-controller": mixed(SharedMetadata, ["kafka"]),
    "mixed/ottla-controller": mixed(SharedMetadata, ["ottla"]),
    "mixed/faults": mixed(SecureRunner, ["ottla", "kafka", "kafka"]),
    "cluster/migration": migration,
    "cluster/faults-and-rotation": rotation,
}
