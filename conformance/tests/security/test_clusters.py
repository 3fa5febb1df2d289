"""Runs secured clusters under the load and the checks of the fault tests."""

import dataclasses
import socket
import time

import pytest

from harness.cluster import faults, network
from harness.cluster.load import GROUPS, TOPICS
from harness.cluster.runner import Runner
from harness.security import certificates
from harness.security.connection import ALL, GROUP, READ, SASL_AUTHENTICATION_FAILED, TOPIC, TOPIC_AUTHORIZATION_FAILED
from harness.security.logins import password_of
from harness.security.nodes import NODE_USER, RELOAD_INTERVAL_MS, Layout, SecureCluster, keystore

pytestmark = [pytest.mark.security, pytest.mark.soak, pytest.mark.needs("go", "java", "mvn", "openssl")]

OTTLA_NODES = ["ottla"] * 3
MIXED_BROKERS = ["kafka", "ottla", "ottla"]
PROBED_TOPIC = "plain"


@pytest.mark.parametrize("controller", ["kafka", "ottla"])
def test_mixed_metadata(kafka, directory, controller):
    cluster = SecureCluster(directory, [controller], MIXED_BROKERS, network.Network())
    with SharedMetadata(directory, cluster, ["java"]) as runner:
        runner.start()
        for node in faults.one_of_each_kind(cluster.brokers):
            runner.change_through(node)
            runner.log(f"users, ACLs and quotas changed through {node} apply on all brokers")
        runner.finish()


def test_mixed_faults(kafka, directory):
    cluster = SecureCluster(directory, ["ottla", "kafka", "kafka"], MIXED_BROKERS, network.Network())
    with SecureRunner(directory, cluster, ["java"]) as runner:
        runner.start()
        runner.inject_fixed_faults()
        runner.finish()


def test_migration_from_plaintext(load_clients, directory):
    cluster = PlaintextCluster(directory, [], OTTLA_NODES, network.Network())
    with Migration(directory, cluster, load_clients) as runner:
        runner.start()
        listeners, controller_listeners = ("PLAINTEXT", "SASL_SSL"), ("CONTROLLER", "SECURE_CONTROLLER")
        runner.roll("add the secure listeners", listeners=listeners, controller_listeners=controller_listeners)
        runner.move_clients()
        runner.roll("switch the inter-broker listener", listeners=listeners[::-1])
        runner.roll("switch the controller listener", controller_listeners=controller_listeners[::-1])
        # ACLs cannot be created without an authorizer, so enable it first and allow everything until they exist.
        runner.roll("enable the authorizer", has_authorizer=True, allows_without_acl=True)
        runner.authorize_load()
        runner.roll("deny by default", allows_without_acl=False)
        runner.roll("remove plaintext", listeners=listeners[1:], controller_listeners=controller_listeners[1:])
        runner.expect_stranger_denied()
        runner.expect_plaintext_closed()
        runner.finish()


def test_faults_and_rotation(load_clients, partitionable_network, directory, options):
    count = options.faults or 30
    cluster = ScramCluster(directory, [], OTTLA_NODES, partitionable_network)
    with Rotation(directory, cluster, load_clients) as runner:
        runner.start()
        runner.inject_random_faults(count, options.seed)
        runner.rotate()
        # Restart a node, which forces the other nodes to open new connections with their reloaded TLS files.
        runner.inject(faults.stop, cluster.nodes[0], cluster.check_in_sync)
        runner.inject_random_faults(count, options.seed + 1)
        runner.finish()


class SecureRunner(Runner):
    """The load clients use SCRAM, and have ACLs for their topics and groups."""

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
    """Replaces the certificate authority and all certificates without a restart."""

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
            assert self.check_served() is None, "with truncated keystores"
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
                with pytest.raises(ConnectionRefusedError):
                    socket.create_connection((node.host, port), 5).close()
