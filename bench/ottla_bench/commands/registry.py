"""Benchmarks the schema registry of one Ottla node.

    lookup        GET /schemas/ids/ID against GET /healthz, with 100 and 100,000 schemas; load time and memory
    validation    broker CPU per GiB of produce-1KiB without validation, and with ID or payload validation
    startup       the time until a node is ready, with and without --no-registry
    registration  new schemas per second

Requires wrk, a C compiler and librdkafka's headers (Debian: wrk, librdkafka-dev).
"""

import contextlib
import functools
import http.client
import itertools
import json
import shutil

from harness import paths
from harness.paths import HarnessError

from .. import brokers, clients, machine
from ..inputs import orders
from ..options import add_selection, add_shared
from ..rounds import compare, print_header, print_row
from ..units import GIB, MIB

SCHEMA_COUNTS = (100, 100_000)
CONNECTIONS = 16
HTTP_ROUND_S = 2
RECORD_BYTES = 1024
TIMEOUT_S = 60
POLL_S = 0.0002
# The format and the topic configs of each variant. The first is the baseline.
VALIDATIONS = {
    "no validation": ("AVRO", {}),
    "ID validation": ("AVRO", {"confluent.value.schema.validation": "true"}),
    "Avro payload": ("AVRO", {"ottla.value.payload.validation": "true"}),
    "Protobuf payload": ("PROTOBUF", {"ottla.value.payload.validation": "true"}),
    "JSON payload": ("JSON", {"ottla.value.payload.validation": "true"}),
}


class Node(brokers.Ottla):
    """A node that is ready when `start` returns."""

    def __init__(self, name="registry", flags=()):
        self.flags = flags
        super().__init__(brokers.NO_DELETE_DELAY, name)

    def start(self):
        return super().start().wait_until_ready()

    def wait_for_schema(self, schema_id):
        path = f"/schemas/ids/{schema_id}"
        self.wait_for(lambda: self.call("GET", path)[0] == 200, f"did not load schema {schema_id}", TIMEOUT_S, POLL_S)

    def call(self, method, path, body=None):
        """Returns the status and the body of the registry's response."""
        with contextlib.closing(http.client.HTTPConnection(self.address("registry"), timeout=TIMEOUT_S)) as registry:
            registry.request(method, path, body, {"Content-Type": "application/json"})
            response = registry.getresponse()
            return response.status, response.read().decode()

    def register(self, subject, format_name):
        """Registers the order's schema, and returns its ID."""
        request = json.dumps({"schemaType": format_name, "schema": orders.schema(format_name)})
        status, body = self.call("POST", f"/subjects/{subject}/versions", request)
        if status != 200:
            raise HarnessError(f"registering {subject} failed with status {status}: {body}")
        return json.loads(body)["id"]

    def anonymous_mib(self):
        return self.rss()[1] / MIB


def lookup(rounds):
    with contextlib.ExitStack() as stack:
        nodes = {count: stack.enter_context(Node(f"registry-{count}")) for count in SCHEMA_COUNTS}
        for count, node in nodes.items():
            import_schemas(node, count)
        reloads = {f"{count:,} schemas": functools.partial(reload, node, count) for count, node in nodes.items()}
        compare("lookup", reloads, rounds)
        variants = {}
        for count, node in nodes.items():
            for listener, path in (("http", "/healthz"), ("registry", "/schemas/ids/@")):
                name = f"{path.replace('@', 'ID')}, {count:,} schemas"
                variants[name] = functools.partial(wrk, node, listener, CONNECTIONS, "GET", path, count)
        compare("lookup", variants, rounds)
        for count, node in nodes.items():
            print_row("lookup", "anonymous MiB after the lookups", f"{count:,} schemas", f"{node.anonymous_mib():,.2f}")


def import_schemas(node, count):
    """Writes schemas with the IDs 1 to `count` to `_schemas`, as another registry would have left them."""
    path = node.dir / "schemas.txt"
    with path.open("w") as lines:
        for number in range(1, count + 1):
            version = {"subject": f"orders-{number}-value", "version": 1}
            key = {"keytype": "SCHEMA", **version, "magic": 1}
            value = {**version, "id": number, "schema": orders.schema("AVRO", f"Order{number}"), "deleted": False}
            lines.write(f"{orders.compact(key)}\t{orders.compact(value)}\n")
    node.create_topic("_schemas", 1, cleanup_policy="compact")
    paths.run(node.binary(), "produce", "_schemas", "--file", path, "--key-sep", r"\t", "-b", node.bootstrap)
    path.unlink()
    node.wait_for_schema(count)


def reload(node, last_id):
    node.stop()
    node.start()
    node.wait_for_schema(last_id)
    return {"ms from restart until loaded": node.uptime_ms(), "anonymous MiB when loaded": node.anonymous_mib()}


def wrk(node, listener, connections, *script_arguments):
    script = clients.CLIENTS_DIR / "wrk" / "requests.lua"
    options = ["--threads", 1, "--connections", connections, "--duration", HTTP_ROUND_S, "--script", script]
    before = node.cpu()
    result = clients.report("wrk", *options, f"http://{node.address(listener)}", "--", *script_arguments)
    if result["failed"] or not result["requests"]:
        raise HarnessError(f"{script_arguments[0]} {script_arguments[1]} failed: {result}")
    return {
        "requests/s": result["requests"] / result["seconds"],
        "broker CPU µs per request": (node.cpu() - before) * 1e6 / result["requests"],
    }


def validation(rounds):
    clients.build_rdk()
    with Node() as node:
        variants = {name: functools.partial(produce, node, *variant) for name, variant in VALIDATIONS.items()}
        # An unmeasured round grows the node's buffers.
        variants["no validation"]()
        compare("validation", variants, rounds)


def produce(node, format_name, configs):
    """Writes 1 GiB to a new topic, with the producer of produce-1KiB."""
    topic = format_name.lower()
    value = node.dir / "value"
    value.write_bytes(orders.value(format_name, node.register(f"{topic}-value", format_name), RECORD_BYTES))
    machine.prepare()
    node.create_topic(topic, **configs)
    options = ["-f", value, "-n", GIB // RECORD_BYTES, "-w", 1, *clients.PRODUCER]
    before = node.cpu_times()
    result = clients.rdk("produce", node, topic, RECORD_BYTES, TIMEOUT_S, *options)
    user, system = (now - then for now, then in zip(node.cpu_times(), before, strict=True))
    metrics = clients.per_gib(result, user + system)
    if metrics["failed"]:
        raise HarnessError(f"{metrics['failed']} {format_name} records were not delivered; see {node.log_file}")
    node.delete_topics()
    # Report user-mode CPU separately, because validation runs in user mode. On a virtual machine, the noise in system
    # time exceeds the cost of validation.
    return {
        "broker CPU s per GiB": metrics["broker_cpu_s_per_gib"],
        "in user mode": clients.per_gib(result, user)["broker_cpu_s_per_gib"],
        "MiB/s": metrics["mib_per_s"],
    }


def startup(rounds):
    def start(*flags):
        with Node(flags=flags) as node:
            return {"ms until ready": node.uptime_ms()}

    # Run five times as many rounds. A start takes only milliseconds, so the samples are noisy but cheap.
    compare("startup", {"--no-registry": functools.partial(start, "--no-registry"), "default": start}, 5 * rounds)


def registration(rounds):
    round_numbers = itertools.count()
    with Node() as node:
        # Do not measure the first registration, because it also creates `_schemas`.
        node.register("first", "AVRO")

        def register(connections):
            name = f"Order{next(round_numbers)}_@"
            body = json.dumps({"schema": orders.schema("AVRO", name)})
            return wrk(node, "registry", connections, "POST", f"/subjects/{name}/versions", body)

        counts = {"1 connection": 1, f"{CONNECTIONS} connections": CONNECTIONS}
        compare("registration", {name: functools.partial(register, count) for name, count in counts.items()}, rounds)


CELLS = {cell.__name__: cell for cell in (lookup, validation, startup, registration)}


def add_options(parser):
    add_selection(parser, "--only", CELLS)
    add_shared(parser, rounds=5)


def run(options):
    if {"lookup", "registration"} & set(options.only) and not shutil.which("wrk"):
        raise HarnessError("wrk is not installed: sudo apt-get install wrk (or your system's package of that name)")
    Node.prepare()
    print_header()
    for name in options.only:
        CELLS[name](options.rounds)
