"""The clients under test. Each is an agent (see `agents`), or behaves like one.

Requests:
  write  {topic, schema, orders}   registers the schema, and serializes and produces the orders
  read   {topic, schema, count}    returns the first records of partition 0; `schema` is for clients that need one

An error from the registry is reported as "status N". `schemas` describes the schemas and the records.
"""

import dataclasses
import json
import subprocess
from collections.abc import Callable

from .. import agents, brokers, install
from ..brokers import ENVIRONMENT
from ..exactly_once.application import install_profile
from ..paths import WORK_DIR
from .schemas import FORMATS


@dataclasses.dataclass(frozen=True)
class Client:
    name: str
    node: int  # the node whose registry the client uses
    install: Callable[[], list] | None  # installs the agent and returns its command; None for Ottla's commands
    formats: tuple = FORMATS
    reads_headers: bool = True  # whether it finds a schema's GUID in a record header


def start(client, cluster):
    """Installs the client if necessary, and returns its agent."""
    url = f"http://{cluster.registries[client.node]}"
    if client.install is None:
        return Commands(cluster, url)
    return agents.Agent(client.name, [*client.install(), cluster.bootstrap, url], cluster.dir / f"{client.name}.log")


class Commands:
    """`ottla produce` and `ottla consume`, with the interface of an agent."""

    EXTENSIONS = {"AVRO": "avsc", "PROTOBUF": "proto", "JSON": "json"}
    EXIT_CHECK_FAILED = 10

    def __init__(self, cluster, url):
        self.dir = cluster.dir
        self.addresses = ["-b", cluster.bootstrap, "--registry", url]

    def request(self, op, **message):
        try:
            return {"ok": getattr(self, op)(**message)}
        except subprocess.CalledProcessError as error:
            # The commands do not print the HTTP status, so infer it from the exit code.
            is_conflict = error.returncode == self.EXIT_CHECK_FAILED
            return {"error": "status 409" if is_conflict else error.stderr.strip()}
        except (subprocess.TimeoutExpired, json.JSONDecodeError) as error:
            return {"error": f"{type(error).__name__}: {error}"}

    def write(self, topic, schema, orders):
        path = self.dir / f"order.{self.EXTENSIONS[schema['format']]}"
        path.write_text(schema["text"])
        self.run("produce", topic, "--schema", path, lines=map(json.dumps, orders))

    def read(self, topic, schema, count):
        return list(map(json.loads, self.read_lines(topic, count)))

    def write_lines(self, topic, lines):
        self.run("produce", topic, "--schema", "latest", lines=lines)

    def read_lines(self, topic, count):
        return self.run("consume", topic, "--decode", "always", "--limit", str(count)).splitlines()

    def run(self, *arguments, lines=()):
        return subprocess.run(
            [brokers.ottla_binary(), *arguments, *self.addresses],
            input="".join(f"{line}\n" for line in lines),
            capture_output=True,
            encoding="utf-8",
            check=True,
            timeout=agents.RESPONSE_TIMEOUT,
            env=ENVIRONMENT,
        ).stdout

    def close(self):
        """Does nothing, because each request runs its own process."""


def install_python():
    install.python_clients("-registry", install.CLIENTS / "python" / "registry.txt")
    return [WORK_DIR / "python-registry" / "bin" / "python", install.CLIENTS / "python" / "confluent_registry.py"]


def install_node():
    install.node_clients("-registry", install.CLIENTS / "node" / "registry" / "confluent_registry.js")
    return ["node", WORK_DIR / "node-registry" / "confluent_registry.js"]


def install_go():
    install.go_clients("-registry", programs=("registry",))
    return [WORK_DIR / "go-registry" / "registry"]


def install_flink():
    install.kafka()  # writes the logging configuration that `jvm_command` refers to
    return brokers.jvm_command("FlinkAvroAgent", heap="256m", classpath=install_profile("flink-avro"))


PYTHON = Client("confluent-kafka", 1, install_python)
OTTLA = Client("ottla", 2, None)
ALL = (
    PYTHON,
    OTTLA,
    Client("confluent-js", 3, install_node),
    Client("franz-go", 2, install_go),
    Client("flink", 3, install_flink, formats=("avro",), reads_headers=False),
)
