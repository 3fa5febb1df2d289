"""The cases for the Helm chart. The real StatefulSet controller performs each rolling restart."""

import json
import time

from ..paths import HarnessError, run
from ..security.certificates import Authority
from .containers import DEPLOY_DIR, IMAGE, expect
from .kubernetes import CORE, NAMESPACE, ControlPlane, Kubelet
from .load import Client

CHART = DEPLOY_DIR / "helm" / "ottla"
SERVICE = f"ottla.{NAMESPACE}.svc.cluster.local"
PODS = ["ottla-0", "ottla-1", "ottla-2"]


class Release:
    def __init__(self, runtime):
        self.runtime, self.api = runtime, ControlPlane(runtime)
        self.kubelet = Kubelet(runtime, self.api)
        self.values = {"image": IMAGE}

    def apply(self, **values):
        """Installs or upgrades the release, with these values in addition to the earlier ones."""
        path = self.runtime.dir / "values.json"
        path.write_text(json.dumps(self.values | values))
        self.api.helm("lint", "--strict", "--values", path, CHART)
        self.api.helm("upgrade", "--install", "--values", path, "ottla", CHART)
        self.values |= values

    def wait_for(self, pods):
        self.kubelet.run_until(lambda: self.kubelet.ready() == set(pods), f"the readiness of {', '.join(pods)}")

    def change_config(self):
        """Starts a rolling restart."""
        self.kubelet.started.clear()
        self.apply(config=self.values.get("config", {}) | {"log.retention.ms": 864_000_000})

    def finish_rolling_restart(self):
        def is_done():
            expect(len(self.kubelet.ready()) >= len(PODS) - 1, "more than one pod is not ready")
            return self.kubelet.started == PODS[::-1] and self.kubelet.ready() == set(PODS)

        self.kubelet.run_until(is_done, "the rolling restart")


def expect_error(action, text):
    try:
        action()
    except HarnessError as error:
        expect(text in str(error), f"expected an error with '{text}', but got: {error}")
    else:
        raise HarnessError(f"expected an error with '{text}'")


def plain(runtime):
    release = Release(runtime)
    kubelet, client = release.kubelet, Client(runtime, f"{SERVICE}:9092")
    release.apply()
    release.wait_for(PODS)
    for pod in kubelet.pods.values():
        expect(pod.probe("startupProbe")[0] == pod.probe("livenessProbe")[0] == 200, "a liveness probe fails")
    with client.producing():
        release.change_config()
        release.finish_rolling_restart()
        release.apply(replicas=4)
        release.wait_for([*PODS, "ottla-3"])
        expect(kubelet.started[len(PODS) :] == ["ottla-3"], "adding a node restarted another one")
    client.run("cluster", "health")
    expect_error(lambda: release.apply(controllers=1), "controllers cannot change")

    # A node must become ready again while another node stays down.
    kubelet.held.add("ottla-0")
    release.api.call("DELETE", f"{CORE}/pods/ottla-0")
    kubelet.run_until(lambda: "ottla-0" not in kubelet.pods, "the shutdown of ottla-0")
    expect(len(kubelet.ready()) == 3, "a pod is not ready because another one is down")
    release.api.call("DELETE", f"{CORE}/pods/ottla-1")
    release.wait_for(["ottla-1", "ottla-2", "ottla-3"])


def tls(runtime):
    """Mutual TLS and ACLs, with the values of docs/deploying.md."""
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

    expect_error(lambda: client("alice").run("topic", "create", "denied"), "AUTHORIZATION_FAILED")
    with client("admin").producing():
        release.change_config()
        release.finish_rolling_restart()


def readiness(runtime):
    """Checks that a rolling restart pauses if a restarted node reaches the controllers but cannot replicate."""
    release = Release(runtime)
    kubelet, rules = release.kubelet, []

    def block_replication(container):
        if not rules:
            rules.extend(["iif", f"node{container.number}", "ipproto", "tcp", "dport", 9094, "blackhole"])
            run("ip", "rule", "add", *rules)

    def is_catching_up():
        status, body = kubelet.pods["ottla-2"].probe("readinessProbe")
        expect(status != 200, "ottla-2 is ready, although it cannot replicate")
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
        expect(kubelet.ready() == {"ottla-0", "ottla-1"}, "the rolling restart did not wait")
        expect(not release.api.allows_eviction("ottla-0"), "the disruption budget allows a second pod to stop")
        run("ip", "rule", "del", *rules)
        release.finish_rolling_restart()


CASES = {"chart/plain": plain, "chart/tls": tls, "chart/readiness": readiness}
