"""Times the commands and the console's pages that read or change many things, on one node with its defaults.

    topics      N topics with 3 partitions
    partitions  one topic with N partitions and 100 records in each: read, mirrored, deleted and restored
    groups      10 N groups with 3 offsets each
    access      N users and quotas, and 10 N ACLs
    schemas     N versions in N / 10 subjects

Each step runs once, and includes the start of its process. With --kafka, Apache Kafka's own tools take the same steps
on an Apache Kafka node, where there is such a tool.
"""

import argparse
import json
import shlex
import struct
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from harness import paths
from harness.connection import array, string

from .. import brokers, clients
from ..inputs.floods import partition_errors
from ..options import add_selection, integers
from ..protocol import Connection
from ..rounds import print_header, print_row

PARTITIONS = 3
RECORDS_PER_PARTITION = 100
TIMEOUT_S = 300
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
GROUPS_TOOL = "consumer.group.ConsumerGroupCommand"


class Node(brokers.Ottla):
    name = "bulk"
    flushes_before_ack = True

    def command(self) -> list[object]:
        return [*super().command(), "--registry-port", "0"]


class Steps:
    """Takes steps on one node, and collects their seconds. On Apache Kafka, only its own tools are timed."""

    def __init__(self, node: brokers.Broker) -> None:
        self.node = node
        self.is_ottla = isinstance(node, Node)
        self.seconds: dict[str, float] = {}

    @contextmanager
    def timing(self, name: str) -> Iterator[None]:
        started = time.monotonic()
        yield
        self.seconds[name] = time.monotonic() - started

    def command(self, line: str, arguments: str = "", tool: str = "") -> None:
        """Times `ottla LINE ARGUMENTS`, or the `tool`, which is a class in Kafka's package of tools with its flags."""
        if self.is_ottla:
            with self.timing(f"`{line}`"):
                clients.ottla(self.node, f"{line} {arguments}")
        elif tool:
            assert isinstance(self.node, brokers.Kafka)
            java = [*self.node.java("512m"), *shlex.split(f"org.apache.kafka.tools.{tool}")]
            with self.timing(f"`{line}`"):
                clients.output(*java, "--bootstrap-server", self.node.bootstrap, timeout=TIMEOUT_S)

    def apply(self, what: str, contents: dict[str, object], arguments: str = "") -> None:
        """Times `ottla apply`. On Apache Kafka, it only prepares the next steps."""
        started = time.monotonic()
        clients.ottla(self.node, f"apply - --yes --super-users User:ANONYMOUS {arguments}", json.dumps(contents))
        if self.is_ottla:
            self.seconds[f"`apply`, {what}"] = time.monotonic() - started

    def page(self, name: str, *calls: str) -> None:
        """Times the API calls of one of the console's pages."""
        if not isinstance(self.node, Node):
            return

        with self.timing(f"Console, {name}"):
            for call in calls:
                url = f"http://{self.node.address('http')}/api/v1/console/{call}"
                with urllib.request.urlopen(url, timeout=TIMEOUT_S) as response:
                    response.read()


def topics(steps: Steps, count: int) -> None:
    names = [f"topic-{number}" for number in range(count)]

    def declare(retention: str) -> dict[str, object]:
        configs = {"retention.ms": retention}
        return {"topics": [{"name": name, "partitions": PARTITIONS, "configs": configs} for name in names]}

    steps.apply("new topics", declare("7d"))
    steps.apply("same topics", declare("7d"))
    steps.apply("longer retention", declare("8d"))
    steps.command("topic list", tool="TopicCommand --describe")
    steps.command("export", "--only topics", "ConfigCommand --describe --entity-type topics")
    steps.command("cluster health")
    steps.command("partition balance", "--dry-run")
    steps.page("overview", "overview", "health", "traffic")
    steps.page("topics", "topics", "topics/last-writes")
    steps.command("topic delete", f"--yes {' '.join(names)}", "TopicCommand --delete --topic 'topic-.*'")


def partitions(steps: Steps, count: int) -> None:
    node = steps.node
    records = count * RECORDS_PER_PARTITION
    node.create_topic("wide", count)

    lines = "".join(f"{number}\t{number:0100}\n" for number in range(records))
    paths.run("kcat", "-P", "-b", node.bootstrap, "-t", "wide", "-K", "\t", input=lines)
    steps.command("topic describe", "wide", "TopicCommand --describe --topic wide")
    consumer = f"consumer.ConsoleConsumer --topic wide --from-beginning --max-messages {records}"
    steps.command("consume", "wide --to @latest", consumer)
    with steps.timing("kcat, the same records"):
        clients.output("kcat", "-C", "-b", node.bootstrap, "-t", "wide", "-c", records, timeout=TIMEOUT_S)

    steps.page("topic", "topic?name=wide", "topic/retention?name=wide", "groups?topic=wide")
    if steps.is_ottla:
        mirror(steps)
        restore(steps, "wide")


def mirror(steps: Steps) -> None:
    with Node(name="bulk-copy") as destination:
        destination.wait_until_ready()
        arguments = f"copy --source {steps.node.bootstrap}"

        def has_caught_up() -> bool:
            mirrors = clients.ottla_items(destination, "mirror status")
            return bool(mirrors and mirrors[0]["topics"] and mirrors[0]["lag"] == 0)

        line = f"mirror run {arguments} --bootstrap {destination.bootstrap} --quiet"
        with subprocess.Popen([Node.binary(), *line.split()], stdout=subprocess.DEVNULL) as copier:
            try:
                paths.wait_until(has_caught_up, "the mirror has not caught up", TIMEOUT_S, 0.5)
            finally:
                copier.terminate()

        with steps.timing("`mirror verify`"):
            clients.ottla(destination, f"mirror verify {arguments}")


def restore(steps: Steps, topic: str) -> None:
    clients.ottla(steps.node, "config set --cluster ottla.backup.interval.ms=300000")
    clients.ottla(steps.node, "backup now")
    clients.ottla(steps.node, f"topic delete {topic} --yes")
    clients.ottla(steps.node, "backup now")
    with steps.timing("`restore --topic`"):
        store = steps.node.dir / "store"
        clients.output(Node.binary(), "restore", store, "--topic", topic, "--bootstrap", steps.node.bootstrap)


def groups(steps: Steps, count: int) -> None:
    names = [f"group-{number}" for number in range(10 * count)]
    steps.node.create_topic("orders", PARTITIONS)
    clients.ottla(steps.node, "produce orders", "order\n" * 100)
    clients.ottla(steps.node, f"group seek {names[0]} --create --topic orders --to @earliest --yes")
    commit_offsets(steps.node, names)

    steps.command("group list", tool=f"{GROUPS_TOOL} --list --state")
    steps.command("group lag", tool=f"{GROUPS_TOOL} --describe --all-groups")
    steps.page("groups", "groups")
    reset = f"{GROUPS_TOOL} --reset-offsets --all-groups --all-topics --to-latest --execute"
    steps.command("group seek --all-groups", "--to @latest --yes", reset)
    if steps.is_ottla:
        restore(steps, "orders")
    steps.command("group delete", f"--yes {' '.join(names)}", f"{GROUPS_TOOL} --delete --all-groups")


def commit_offsets(node: brokers.Broker, names: list[str]) -> None:
    """Commits offset 0 in each partition of `orders`, for each group."""
    rows = array(struct.pack(">iq", index, 0) + string("") for index in range(PARTITIONS))
    rest = struct.pack(">i", -1) + string("") + struct.pack(">q", -1) + array([string("orders") + rows])
    with Connection(node.port) as connection:
        for name in names:

            def is_committed(body: bytes = string(name) + rest) -> bool:
                return not any(partition_errors(connection.call(8, 2, body), ">4xh", PARTITIONS))

            paths.wait_until(is_committed, f"cannot commit for {name}")


def access(steps: Steps, count: int) -> None:
    password = steps.node.dir / "password"
    password.write_text("a password for all users")
    names = [f"user-{number}" for number in range(count)]
    grants = [(name, f"{name}-{number}") for name in names for number in range(10)]

    steps.apply("new users", {"users": [{"name": name, "password_file": str(password)} for name in names]})
    steps.apply("new quotas", {"quotas": [{"user": name, "limits": {"producer_byte_rate": 1000}} for name in names]})
    steps.apply("new ACLs", {"acls": [{"principal": name, "topic": it, "operations": ["read"]} for name, it in grants]})
    steps.command("user list", tool="ConfigCommand --describe --entity-type users")
    steps.command("quota list")
    steps.command("acl list", tool="AclCommand --list")
    steps.page("access", "users", "acls", "quotas")
    if steps.is_ottla:
        steps.apply("prune users", {"users": []}, "--prune users=*")
        steps.apply("prune ACLs", {"acls": []}, "--prune acls=*")


def schemas(steps: Steps, count: int) -> None:
    if not isinstance(steps.node, Node):
        return

    def version(subject: int, field_count: int) -> dict[str, str]:
        fields = [{"name": f"field{number}", "type": "int", "default": 0} for number in range(field_count)]
        schema = {"type": "record", "name": f"Record{subject}", "fields": fields}
        return {"subject": f"subject-{subject}", "schema": json.dumps(schema)}

    versions = [version(subject, field_count) for subject in range(count // 10) for field_count in range(1, 11)]
    registry = f"--registry http://{steps.node.address('registry')}"
    steps.apply("new schemas", {"schemas": versions}, registry)
    steps.apply("same schemas", {"schemas": versions}, registry)
    steps.command("schema list", registry)
    steps.command("export", f"--only schemas {registry}")
    steps.page("schemas", "subjects")


CELLS = {cell.__name__: cell for cell in (topics, partitions, groups, access, schemas)}


def measure(cell: Callable[[Steps, int], None], count: int, node: brokers.Broker) -> dict[str, float]:
    if cell is access:
        node.settings |= AUTHORIZER
    if isinstance(node, Node):
        (node.dir / "store").mkdir()
        node.settings["ottla.remote.storage.url"] = node.dir / "store"
        # Only the step that measures the backup turns it on.
        node.settings["ottla.backup.interval.ms"] = 0

    with node:
        node.wait_until_serving()
        if isinstance(node, Node):
            node.wait_until_ready()

        steps = Steps(node)
        cell(steps, count)
        return steps.seconds


def add_options(parser: argparse.ArgumentParser) -> None:
    add_selection(parser, "--only", CELLS)
    parser.add_argument("--sizes", type=integers, default="100,1000", help="the values of N")
    parser.add_argument("--kafka", action="store_true", help="also time Apache Kafka's tools")


def run(options: argparse.Namespace) -> None:
    kinds: list[type[brokers.Ottla | brokers.Kafka]] = [Node, brokers.Kafka] if options.kafka else [Node]
    for kind in kinds:
        kind.prepare()

    runs = [(kind, count) for kind in kinds for count in options.sizes]
    print_header(["cell", "step", *(f"{kind.kind} s, N = {count:,}" for kind, count in runs)])
    for name in options.only:
        columns = [measure(CELLS[name], count, kind()) for kind, count in runs]
        for step in columns[0]:
            print_row(name, step, *(f"{column[step]:.2f}" if step in column else "" for column in columns))
