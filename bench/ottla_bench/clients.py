"""Builds and runs the load generators: `rdk` (librdkafka), `load` (franz-go), `replay`, and Ottla's own commands."""

import json
import subprocess

from harness import paths
from harness.paths import HarnessError

from . import brokers
from .machine import WORK_DIR
from .units import GIB, MIB

CLIENTS_DIR = paths.ROOT / "bench" / "clients"
TIMEOUT_S = 240


def properties(*settings):
    """Returns the arguments that pass each `key=value` to librdkafka."""
    return [part for setting in settings for part in ("-X", setting)]


PRODUCER = properties("linger.ms=5", "batch.size=131072", "acks=all", "queue.buffering.max.messages=1000000")
CATCH_UP = properties("fetch.message.max.bytes=1048576", "queued.max.messages.kbytes=262144", "check.crcs=false")
# librdkafka stops fetching for a second whenever its queue is full.
BACKLOG = CATCH_UP + properties("queued.min.messages=10000000", "queued.max.messages.kbytes=2000000")


def build_rdk():
    paths.run("cc", "-std=gnu23", "-O2", "-Wall", "-o", WORK_DIR / "rdk", CLIENTS_DIR / "c" / "rdk.c", "-lrdkafka")


def build_replay():
    paths.run("cc", "-std=gnu23", "-O2", "-Wall", "-o", WORK_DIR / "replay", CLIENTS_DIR / "c" / "replay.c")


def build_load():
    paths.run("go", "build", "-o", WORK_DIR / "load", ".", cwd=CLIENTS_DIR / "go")


def output(*command, **options):
    """Runs a client, and returns its standard output without the log lines on its standard error."""
    command = [str(part) for part in command]
    process = subprocess.run(command, capture_output=True, text=True, **options)
    if process.returncode:
        raise HarnessError(f"`{' '.join(command)}` exited with status {process.returncode}:\n{process.stderr[-2000:]}")
    return process.stdout


def report(*command, timeout=TIMEOUT_S):
    """Runs a load generator, and returns the JSON report on its last line."""
    lines = output(*command, timeout=timeout).strip().splitlines()
    if not lines:
        raise HarnessError(f"{command[0]} printed no report")
    return json.loads(lines[-1])


def rdk_command(mode, broker, topic, size, seconds, *settings, partitions=6, port=None):
    address = f"127.0.0.1:{port or broker.port}"
    return [str(part) for part in (WORK_DIR / "rdk", mode, address, topic, partitions, size, seconds, *settings)]


def rdk(*arguments, **options):
    return report(*rdk_command(*arguments, **options))


def java_command(cluster, name, *arguments, jvm_options=()):
    """Returns the command that runs a program in `clients/java`."""
    java = [paths.java(), "-Xmx256m", *jvm_options, "-cp", f"{brokers.Kafka.libs()}/*"]
    return [str(part) for part in (*java, CLIENTS_DIR / "java" / f"{name}.java", cluster.bootstrap, *arguments)]


def load_command(mode, broker, **flags):
    arguments = [f"-{name}={value}" for name, value in flags.items()]
    return [WORK_DIR / "load", mode, f"-brokers=127.0.0.1:{broker.port}", *arguments]


def load(mode, broker, topic, **flags):
    return report(*load_command(mode, broker, topic=topic, **flags))


def ottla(broker, line, stdin=None):
    """Runs one of Ottla's commands against a node or a cluster, and returns its output."""
    return output(brokers.Ottla.binary(), *line.split(), "--bootstrap", broker.bootstrap, "--quiet", input=stdin)


def ottla_items(broker, line):
    return json.loads(ottla(broker, f"{line} --output json"))["items"]


def producer_latency(broker, linger_ms, rate=2000, seconds=3):
    """Produces `rate` records per second to the topic `latency`."""
    line = f"bench produce latency --rate {rate} --records {int(rate * seconds)} -X linger.ms={linger_ms}"
    return {"p99 ms": ottla_items(broker, line)[0]["latency_us"]["p99"] / 1000}


def wait_for_moves(broker):
    """Waits for all reassignments. `partition move` itself polls once a second, which is too coarse to time them."""
    paths.wait_until(lambda: not ottla_items(broker, "partition status"), "the partitions have not moved", 3600, 0.05)


def per_gib(metrics, cpu_used):
    if not metrics["bytes"]:
        raise HarnessError(f"no data was transferred: {metrics}")
    gib = metrics["bytes"] / GIB
    return {
        "mib_per_s": metrics["bytes"] / MIB / metrics["seconds"],
        "records_per_s": metrics["records"] / metrics["seconds"],
        "broker_cpu_s_per_gib": cpu_used / gib,
        "client_cpu_s_per_gib": metrics["client_cpu"] / gib,
        "failed": metrics["failed"],
    }
