"""The deployments that need no Kubernetes."""

import json
import re
import shlex

from harness.brokers import new_cluster_id
from harness.deploy.containers import DEPLOY_DIR, TIMEOUT, Container
from harness.deploy.load import Client
from harness.paths import run, wait_until
from harness.security.relay import Relay

from . import MARKS

pytestmark = MARKS

# The command that docs/operate/compose.md gives for a rolling restart.
WAIT_FOR_READY = ["curl", "-fsS", "--retry", 600, "--retry-delay", 1, "--retry-all-errors"]
# The limit for the unit's `systemd-analyze security` score, in tenths. An unrestricted service scores 96.
MAX_EXPOSURE = 20


def test_image(runtime):
    """Runs the image's default command, with the directory that the image provides for data."""
    assert runtime.uid != 0, "the image runs as root"
    version = run("buildah", "run", runtime.working_container, "--", *runtime.image["Entrypoint"], "--version")
    assert version.startswith("ottla "), f"buildah run printed {version}"
    # Imitate Docker, which initializes a new volume with the image's content and owner.
    (path,) = runtime.image["Volumes"]
    run("cp", "-a", f"{runtime.root}{path}", runtime.dir / "volume")
    node = Container(runtime, "node", runtime.image["Cmd"], mounts={path: runtime.dir / "volume"}).start()
    wait_until(node.is_ready, "the node is not ready")
    with Client(runtime, f"{node.address}:9092").producing():
        wait_until(lambda: node.get("/subjects", port=8081)[0] == 200, "the schema registry does not respond")
    node.stop()


def test_compose(runtime):
    """Tests the Compose file. Clients use the published ports, and a stopped service has no DNS name."""
    config = run("docker-compose", "--file", DEPLOY_DIR / "compose" / "compose.yaml", "config", "--format", "json")
    services, nodes = json.loads(config)["services"], {}
    relays = {name: publish(runtime, service["ports"]) for name, service in services.items()}

    def update_hosts():
        runtime.set_hosts([(node.address, name) for name, node in nodes.items()])

    def start(name):
        service = services[name]
        mounts = {volume["target"]: runtime.volume(volume["source"]) for volume in service["volumes"]}
        nodes[name] = Container(runtime, name, service["command"], service["environment"], mounts)
        for relay in relays[name].values():
            relay.target_host = nodes[name].address
        update_hosts()
        nodes[name].start()

    def wait_for_ready(name):
        run(*WAIT_FOR_READY, "--noproxy", "*", f"localhost:{relays[name][9080].port}/readyz", timeout=TIMEOUT)

    for name in services:
        start(name)
    for name in services:
        wait_for_ready(name)
    with Client(runtime, ",".join(f"localhost:{ports[9094].port}" for ports in relays.values())).producing():
        for name in services:
            nodes.pop(name).stop()
            update_hosts()
            for other in nodes.values():
                other.execute(*services[other.name]["healthcheck"]["test"][2:])
                assert other.is_ready(), f"{other.name} is not ready while {name} is down"
            start(name)
            wait_for_ready(name)
    Client(runtime, "ottla-1:9092").run("cluster", "health")


def publish(runtime, ports):
    """Returns a relay for each published port, keyed by container port."""
    relays = {port["target"]: Relay(port["target"], int(port["published"])) for port in ports}
    for relay in relays.values():
        runtime.cleanup.callback(relay.close)
    return relays


def test_systemd(runtime):
    """Validates the unit. Then runs its command with the sample configuration, in containers instead of systemd."""
    text = (DEPLOY_DIR / "systemd" / "ottla.service").read_text()
    program, *args = shlex.split(re.search("^ExecStart=([^$\n]*)", text, re.MULTILINE)[1])
    unit = runtime.dir / "ottla.service"
    unit.write_text(text.replace(program, f"{runtime.root}{program}"))
    # Fail on warnings too, because a misspelled directive causes only a warning.
    warnings = run("systemd-analyze", "verify", unit)
    assert not warnings, warnings
    run("systemd-analyze", "security", "--offline=true", f"--threshold={MAX_EXPOSURE}", unit)

    sample = (DEPLOY_DIR / "systemd" / "server.properties").read_text()
    sample = sample.replace("ottla.cluster.id=", f"ottla.cluster.id={new_cluster_id()}")
    nodes = []
    for number in (1, 2, 3):
        name = f"node-{number}"
        config = runtime.volume(f"{name}-config")
        own = sample.replace("node.id=1", f"node.id={number}").replace("//node-1", f"//{name}")
        (config / "server.properties").write_text(own)
        nodes.append(
            Container(runtime, name, args, mounts={"/etc/ottla": config, "/var/lib/ottla": runtime.volume(name)})
        )
    runtime.set_hosts([(node.address, node.name) for node in nodes])
    for node in nodes:
        node.start()
    wait_until(lambda: all(node.is_ready() for node in nodes), "a node is not ready")
    with Client(runtime, "node-1:9092,node-2:9092").producing():
        for node in nodes:
            node.stop()
            wait_until(node.start().is_ready, "a restarted node is not ready")
