"""Tests the Helm chart. The real StatefulSet controller performs each rolling restart."""

import time

import pytest

from harness.deploy.chart import PODS, SERVICE, Release
from harness.deploy.kubernetes import CORE, NAMESPACE
from harness.deploy.load import Client
from harness.paths import HarnessError, run
from harness.security.certificates import Authority

from . import MARKS

pytestmark = MARKS


def test_plain(runtime):
    release = Release(runtime)
    kubelet, client = release.kubelet, Client(runtime, f"{SERVICE}:9092")
    release.apply()
    release.wait_for(PODS)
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

    # A node must become ready again while another node stays down.
    kubelet.held.add("ottla-0")
    release.api.call("DELETE", f"{CORE}/pods/ottla-0")
    kubelet.run_until(lambda: "ottla-0" not in kubelet.pods, "the shutdown of ottla-0")
    assert len(kubelet.ready()) == 3, "a pod is not ready because another one is down"
    release.api.call("DELETE", f"{CORE}/pods/ottla-1")
    release.wait_for(["ottla-1", "ottla-2", "ottla-3"])


def test_tls(runtime):
    """Mutual TLS and ACLs, with the values of docs/operate/kubernetes.md."""
    release, authority = Release(runtime), Authority(runtime.dir, "authority")
    names = f"subjectAltName=DNS:*.ottla-nodes.{NAMESPACE}.svc.cluster.local,DNS:{SERVICE}"
    signer = ["-CA", authority.root.cert, "-CAkey", authority.root.key]
    node = authority.create("node", "/CN=ottla", "EC", ["extendedKeyUsage=serverAuth,clientAuth", names], signer)
    secret = {"tls-combined.pem": node.pem(), "ca.crt": authority.cert.read_text()}
    release.api.call("POST", f"{CORE}/secrets", {"metadata": {"name": "ottla-tls"}, "stringData": secret})
    config = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "ssl.principal.mapping.rules": "RULE:^CN=([^,]+).*$/$1/,DEFAULT",
        "super.users": "User:ottla;User:admin",
    }
    release.apply(tls={"secretName": "ottla-tls", "clientAuth": "required"}, config=config)
    release.wait_for(PODS)

    def client(user):
        files = runtime.volume(f"user-{user}")
        (files / "ca.pem").write_text(authority.cert.read_text())
        (files / "user.pem").write_text(authority.issue(user).pem())
        stores = {"ssl.truststore.location": "/tls/ca.pem", "ssl.keystore.location": "/tls/user.pem"}
        return Client(runtime, f"{SERVICE}:9092", {"security.protocol": "SSL", **stores}, {"/tls": files})

    with pytest.raises(HarnessError, match="AUTHORIZATION_FAILED"):
        client("alice").run("topic", "create", "denied")
    with client("admin").producing():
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

    release.apply()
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
