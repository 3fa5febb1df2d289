"""Tests the Helm chart. The real StatefulSet controller performs each rolling restart."""

import json
import re
import time

import pytest

from harness.deploy.chart import OPEN, PODS, SERVICE, Release
from harness.deploy.kubernetes import CORE, NAMESPACE
from harness.deploy.load import Client
from harness.paths import HarnessError, run
from harness.security.certificates import Authority

from . import MARKS

pytestmark = MARKS

CLUSTER_FILE = """
topics: [{name: applied}]
schemas: [{subject: applied-value, format: avro, schema: '"string"'}]
"""


def test_default(runtime):
    release = Release(runtime)
    kubelet = release.kubelet
    external = {"type": "NodePort", "host": "127.0.0.1", "firstNodePort": 30192}
    release.apply(apply={"file": CLUSTER_FILE}, external=external)
    release.wait_for(PODS)
    client, secret = release.admin(), release.secret()

    release.run_job()
    assert "applied-value" in client.run("schema", "list")
    check_logins(release)

    for pod in kubelet.pods.values():
        assert pod.probe("startupProbe")[0] == pod.probe("livenessProbe")[0] == 200, "a liveness probe fails"
    with client.producing():
        release.change_config()
        release.finish_rolling_restart()
        release.apply(replicas=4)
        release.wait_for([*PODS, "ottla-3"])
        assert kubelet.started[len(PODS) :] == ["ottla-3"], "adding a node restarted another one"
    client.run("cluster", "health")
    with pytest.raises(HarnessError, match="controllers cannot change"):
        release.apply(controllers=1)
    with pytest.raises(HarnessError, match="must stay true"):
        release.apply(security=OPEN)

    assert "immutable" in release.send_template("secret.yaml", f"{CORE}/secrets/ottla-security")[1]
    assert release.secret() == secret, "an upgrade has replaced the Secret"

    # A node must become ready again while another node stays down.
    kubelet.held.add("ottla-0")
    release.api.call("DELETE", f"{CORE}/pods/ottla-0")
    kubelet.run_until(lambda: "ottla-0" not in kubelet.pods, "the shutdown of ottla-0")
    assert len(kubelet.ready()) == 3, "a pod is not ready because another one is down"
    release.api.call("DELETE", f"{CORE}/pods/ottla-1")
    release.wait_for(["ottla-1", "ottla-2", "ottla-3"])


def check_logins(release):
    """Creates a user as the guide does, and checks that no port serves a client without a login and an ACL."""
    pod = release.kubelet.pods["ottla-0"].container
    created = pod.execute("user", "create", "alice", "--generate", "--quiet", "-o", "json")
    password = json.loads(created)["items"][0]["password"]

    external = release.forward_external_ports()
    assert "applied" in outside(release.admin(external)).run("topic", "list")
    for bootstrap in (f"{SERVICE}:9092", external):
        client = release.admin(bootstrap)
        with pytest.raises(HarnessError, match="AUTHORIZATION_FAILED"):
            with_properties(client, scram("alice", password)).run("topic", "create", "denied")
        for protocol in ("SSL", "PLAINTEXT"):
            with pytest.raises(HarnessError):
                with_properties(client, {"security.protocol": protocol}).run("topic", "list", "--timeout", "1s")

    assert pod.get("/metrics", scheme="https")[0] == pod.get("/subjects", 8081, "https")[0] == 401
    pod.execute("acl", "add", "--principal", "alice", "--cluster", "--operation", "describe")
    trust = ["--cacert", release.runtime.dir / "admin" / "ca.pem", "--noproxy", "*"]
    assert "ottla_" in run("curl", "-fsS", *trust, "-u", f"alice:{password}", f"https://{pod.address}:9080/metrics")


def with_properties(client, properties):
    client.options += [f"-X{key}={value}" for key, value in properties.items()]
    return client


class SecureRelease(Release):
    """Mutual TLS and ACLs, with the values of docs/reference/deployment.md."""

    def __init__(self, runtime, **values):
        super().__init__(runtime)
        self.authority = Authority(runtime.dir, "authority")

        names = [f"DNS:*.ottla-nodes.{NAMESPACE}.svc.cluster.local", f"DNS:{SERVICE}"]
        names += [f"IP:127.0.0.{host}" for host in (1, 10, 11, 12)]
        extensions = ["extendedKeyUsage=serverAuth,clientAuth", f"subjectAltName={','.join(names)}"]
        signer = ["-CA", self.authority.root.cert, "-CAkey", self.authority.root.key]
        node = self.authority.create("node", "/CN=ottla", "EC", extensions, signer)
        secret = {"tls-combined.pem": node.pem(), "ca.crt": self.authority.cert.read_text()}
        self.api.call("POST", f"{CORE}/secrets", {"metadata": {"name": "ottla-tls"}, "stringData": secret})

        config = {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "ssl.principal.mapping.rules": "RULE:^CN=([^,]+).*$/$1/,DEFAULT",
            "super.users": "User:ottla;User:admin",
        }
        with pytest.raises(HarnessError, match="security.enabled=false"):
            self.apply(tls={"secretName": "ottla-tls"})
        self.apply(tls={"secretName": "ottla-tls", "clientAuth": "required"}, config=config, **values)
        self.wait_for(PODS)

    def client(self, user, bootstrap=f"{SERVICE}:9092", properties=None):
        """Returns a client with the user's certificate, or without one if there are `properties`."""
        files = self.runtime.volume(f"user-{user}")
        (files / "ca.pem").write_text(self.authority.cert.read_text())
        (files / "user.pem").write_text(self.authority.issue(user).pem())

        login = {"ssl.keystore.location": "/tls/user.pem"} if properties is None else properties
        settings = {"security.protocol": "SSL", "ssl.truststore.location": "/tls/ca.pem", **login}
        return Client(self.runtime, bootstrap, settings, {"/tls": files})


def outside(client):
    """Takes the cluster's DNS away from a client, so that it fails if a node advertises an internal name."""
    client.mounts = (client.mounts or {}) | {"/etc/hosts": "/dev/null"}
    return client


def scram(user, password):
    module = "org.apache.kafka.common.security.scram.ScramLoginModule"
    jaas = f'{module} required username="{user}" password="{password}";'
    return {"security.protocol": "SASL_SSL", "sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": jaas}


def test_external_passwords(runtime):
    """Adds the listener to a running cluster, and then restarts that under an external producer."""
    release = SecureRelease(runtime)
    admin = release.client("admin")
    password = json.loads(admin.run("user", "create", "alice", "--generate", "-o", "json"))["items"][0]["password"]
    admin.run("acl", "add", "--principal", "alice", "--producer", "--consumer", "--topic", "orders", "--group", "*")

    release.kubelet.started.clear()
    release.apply(external={"type": "LoadBalancer", "host": "127.0.0.1{id}"})
    release.finish_rolling_restart()
    bootstrap = release.forward_external_ports()

    for wrong_login in (scram("alice", "wrong"), {}):
        with pytest.raises(HarnessError):
            outside(release.client("alice", bootstrap, wrong_login)).run("topic", "list", "--timeout", "5s")

    alice = outside(release.client("alice", bootstrap, scram("alice", password)))
    with pytest.raises(HarnessError, match="AUTHORIZATION_FAILED"):
        alice.run("topic", "create", "denied")
    with alice.producing():
        release.change_config()
        release.finish_rolling_restart()

    # The registry of the applications inside must not have started to ask for passwords.
    admin.run("schema", "list")


def test_external_certificates(runtime):
    release = SecureRelease(
        runtime, external={"type": "NodePort", "host": "127.0.0.1", "authentication": "certificate"}
    )
    bootstrap = release.forward_external_ports()

    with pytest.raises(HarnessError):
        outside(release.client("admin", bootstrap, {})).run("topic", "list", "--timeout", "5s")
    with outside(release.client("admin", bootstrap)).producing():
        pass


def test_external_without_authentication(runtime):
    release = Release(runtime)
    external = {"type": "NodePort", "host": "127.0.0.1"}
    with pytest.raises(HarnessError, match="security.enabled=false"):
        release.apply(external=external | {"authentication": "none"})

    release.values["security"] = OPEN
    for mistake, message in [
        ({}, "external.authentication=none"),
        ({"authentication": "off"}, "must be scram, certificate or none"),
        ({"host": ""}, "external.host must be"),
        ({"type": "LoadBalancer"}, "must contain {id}"),
        ({"sourceRanges": ["192.0.2.0/24"]}, "would ignore it"),
    ]:
        with pytest.raises(HarnessError, match=re.escape(message)):
            release.apply(external=external | mistake)

    release.apply(external=external | {"authentication": "none"})
    release.wait_for(PODS)
    with outside(Client(runtime, release.forward_external_ports())).producing():
        pass

    # No way of upgrading secures the release by accident.
    path = f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/ottla"
    assert release.send_template("statefulset.yaml", path)[0] == 422
    with pytest.raises(HarnessError, match="installed without logins.*security.enabled=false"):
        release.apply(security={}, external={})
    release.api.helm("uninstall", "ottla")
    with pytest.raises(HarnessError, match="has volumes.*security.enabled=false"):
        release.apply(security={}, external={})


def test_cloud_identity(runtime):
    """The API server admits a pod only if its service account exists."""
    release = Release(runtime)
    role, label = {"eks.amazonaws.com/role-arn": "role"}, "azure.workload.identity/use"
    release.apply(security=OPEN, serviceAccount={"create": True, "annotations": role}, podLabels={label: True})
    release.wait_for(PODS)

    pod = release.api.call("GET", f"{CORE}/pods/ottla-0")
    account = release.api.call("GET", f"{CORE}/serviceaccounts/{pod['spec']['serviceAccountName']}")
    assert pod["metadata"]["labels"][label] == "true"
    assert role.items() <= account["metadata"]["annotations"].items()


def test_tls(runtime):
    release = SecureRelease(runtime)
    with pytest.raises(HarnessError, match="AUTHORIZATION_FAILED"):
        release.client("alice").run("topic", "create", "denied")
    with release.client("admin").producing():
        release.change_config()
        release.finish_rolling_restart()


def test_readiness(runtime):
    """Checks that a rolling restart pauses if a restarted node reaches the controllers but cannot replicate."""
    release = Release(runtime)
    kubelet, rules = release.kubelet, []

    def block_replication(container):
        if not rules:
            rules.extend(["iif", f"node{container.number}", "ipproto", "tcp", "dport", 9094, "blackhole"])
            run("ip", "rule", "add", *rules)

    def is_catching_up():
        status, body = kubelet.pods["ottla-2"].probe("readinessProbe")
        assert status != 200, "ottla-2 is ready, although it cannot replicate"
        return body == "catching up\n"

    release.apply(security=OPEN)
    release.wait_for(PODS)
    kubelet.run_until(lambda: release.api.allows_eviction("ottla-0"), "a disruption budget that allows an eviction")
    with Client(runtime, f"{SERVICE}:9092").producing():
        kubelet.before_start = block_replication
        release.change_config()
        kubelet.run_until(lambda: kubelet.started and is_catching_up(), "ottla-2 to serve clients")
        until = time.monotonic() + 5
        kubelet.run_until(lambda: is_catching_up() and time.monotonic() > until, "5 s of catching up")
        assert kubelet.ready() == {"ottla-0", "ottla-1"}, "the rolling restart did not wait"
        assert not release.api.allows_eviction("ottla-0"), "the disruption budget allows a second pod to stop"
        run("ip", "rule", "del", *rules)
        release.finish_rolling_restart()
