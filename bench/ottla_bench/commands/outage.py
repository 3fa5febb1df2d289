"""Measures the outage that one of three nodes causes when it is running, but cannot work.

    bench/run outage                                        every fault, on the active controller and on another node
    bench/run outage --only hung-disk --brokers ottla       one fault
    bench/run outage --only none --on other --seconds 3600  no fault; fails if Ottla reports a stall

bench/README.md describes the faults and the clients.

Requires root, nftables, loop devices, a C compiler, librdkafka, Java and Maven.
"""

import contextlib
import functools
import itertools
import math
import statistics
import subprocess
import threading
import time

from harness import paths
from harness.health import failures
from harness.paths import HarnessError

from .. import brokers, clients, clusters, faults, partitions
from ..machine import WORK_DIR
from ..options import add_selection, add_shared
from ..protocol import Connection, one_record
from ..rounds import print_header, print_row

TOPIC = "orders"
OUTPUT_TOPIC = "invoices"
PARTITIONS = 6
PAUSE_MS = 200  # between two records for one partition
EAGER_TIMEOUT_SECONDS = 2
LATENCY_SECONDS = 10  # before the fault, and before its end
FAULTS = {
    "hung-disk": faults.hung_disk,
    "unreachable": faults.unreachable,
    "cut-link": faults.cut_link,
    "isolated": faults.isolated,
    "slow-disk": functools.partial(faults.intermittent, faults.hung_disk),
    "starved": functools.partial(faults.intermittent, faults.paused),
    "fsync-250ms": functools.partial(faults.killed_with_slow_fsync, 250),
    "fsync-2s": functools.partial(faults.killed_with_slow_fsync, 2000),
    "none": lambda *_: contextlib.nullcontext(),
}
CLIENTS = ["eager", "Java", "librdkafka", "transactions"]


def write_eagerly(cluster, informant, partition, output, is_over):
    """Sends one record at a time, each to the leader that the `informant` node names at that moment."""
    while not is_over.wait(PAUSE_MS / 1000):
        with contextlib.suppress(OSError):
            leader = partitions.describe(informant, TOPIC, timeout=EAGER_TIMEOUT_SECONDS)[partition][0]
            if leader < 0:
                continue
            sent = time.monotonic()
            with Connection(cluster.nodes[leader - 1].port, timeout=EAGER_TIMEOUT_SECONDS) as connection:
                if connection.produce(TOPIC, partition, one_record()) == 0:
                    output.write(f"{partition} {sent} {time.monotonic()}\n")


def output_path(client):
    return WORK_DIR / f"outage-{client}.txt"


@contextlib.contextmanager
def running_clients(cluster, informant, seconds):
    # The load is light, so the optimizing compiler would only take CPU time from the nodes.
    java = functools.partial(clients.java_command, cluster, jvm_options=["-XX:TieredStopAtLevel=1"])
    commands = {
        "Java": java("Acks", TOPIC, seconds, PARTITIONS, PAUSE_MS),
        "librdkafka": [WORK_DIR / "rdk", "acks", cluster.bootstrap, TOPIC, str(PARTITIONS), "100", str(seconds)],
        "transactions": java("Pipeline", TOPIC, OUTPUT_TOPIC),
    }
    with contextlib.ExitStack() as stack:
        outputs = {client: stack.enter_context(open(output_path(client), "w", buffering=1)) for client in CLIENTS}
        log = stack.enter_context(open(WORK_DIR / "outage-clients.log", "w"))
        for client, command in commands.items():
            process = stack.enter_context(subprocess.Popen(command, stdout=outputs[client], stderr=log))
            stack.callback(process.kill)
        is_over = threading.Event()
        for partition in range(PARTITIONS):
            arguments = (cluster, informant, partition, outputs["eager"], is_over)
            thread = threading.Thread(target=write_eagerly, args=arguments)
            thread.start()
            stack.callback(thread.join)
        stack.callback(is_over.set)
        paths.wait_until(lambda: all(output_path(it).stat().st_size for it in CLIENTS), "a client got no ack", 120, 0.2)
        yield


def read_acks(client):
    """Returns the (partition, send time, ack time) of each acknowledged write."""
    rows = (line.split() for line in output_path(client).read_text().splitlines())
    return [(int(partition), float(sent), float(acked)) for partition, sent, acked in rows if float(acked) > 0]


def describe_outage(acks, began, ended):
    """Formats the longest time for which any partition had no ack."""
    longest = 0
    is_ongoing = False
    for partition in range(PARTITIONS):
        times = sorted(acked for to, _, acked in acks if to == partition and began < acked < ended)
        for earlier, later in itertools.pairwise([began, *times, ended]):
            if later - earlier > longest:
                longest = later - earlier
                is_ongoing = later == ended and longest > LATENCY_SECONDS
    return f"over {longest:.0f}" if is_ongoing else f"{longest:.1f}"


def describe_latency(acks, until):
    """Formats the median latency of the slowest partition, in ms."""
    worst = 0
    for partition in range(PARTITIONS):
        recent = [acked - sent for to, sent, acked in acks if to == partition and 0 < until - acked < LATENCY_SECONDS]
        worst = max(worst, statistics.median(recent) if recent else math.inf)
    return "none" if worst == math.inf else f"{1000 * worst:,.0f}"


def check_health(node):
    """Returns the problems that make the cluster degraded or failing."""
    command = [brokers.Ottla.binary(), "cluster", "health", "--bootstrap", node.bootstrap, "--output", "json"]
    process = subprocess.run(command, capture_output=True, text=True, timeout=120)
    return failures(process.stdout)


def measure(kind, fault, position, options):
    with faults.prepared(clusters.KINDS[kind]()) as cluster:
        cluster.wait()
        cluster.create_topic(TOPIC, PARTITIONS)
        cluster.create_topic(OUTPUT_TOPIC, PARTITIONS)
        controller = cluster.controller()
        sick = controller if position == "controller" else faults.others(cluster, controller)[0]
        healthy = faults.others(cluster, sick)[-1]
        with running_clients(cluster, healthy, options.warmup + options.seconds + 300):
            time.sleep(options.warmup)
            if cluster.controller() is not controller:
                raise HarnessError("the controller changed before the fault; the machine may be overloaded")
            with FAULTS[fault](cluster, sick):
                began = time.monotonic()
                time.sleep(options.seconds)
                ended = time.monotonic()
                problems = check_health(healthy) if kind == "ottla" else []
        stalls = [f"{node}: {it}" for node in cluster.nodes for it in clusters.search_log(node, r"stall\.began .*")]
    outages = [describe_outage(read_acks(client), began, ended) for client in CLIENTS]
    latencies = [describe_latency(read_acks("Java"), until) for until in (began, ended)]
    print_row(fault, position, kind, *outages, *latencies, ", ".join(dict.fromkeys(it["kind"] for it in problems)))
    if options.verbose:
        print(f"sick node: {sick}", *stalls, *(it["sentence"] for it in problems), sep="\n")
    if fault == "none" and stalls:
        raise HarnessError(f"a healthy cluster has reported a stall: {stalls[0]}")


def add_options(parser):
    add_selection(parser, "--only", FAULTS)
    add_selection(parser, "--on", ["controller", "other"])
    add_selection(parser, "--brokers", clusters.KINDS)
    add_shared(parser, seconds=60, warmup=20)
    parser.add_argument("--verbose", action="store_true", help="print Ottla's stalls and problems")


def run(options):
    for kind in {*options.brokers, "kafka"}:  # Kafka's jars include the Java client
        clusters.KINDS[kind].prepare()
    faults.enter_namespaces()
    clients.build_rdk()
    outages = [f"{client}, s" for client in CLIENTS]
    print_header(["fault", "on", "broker", *outages, "median before, ms", "median at the end, ms", "health"])
    for fault, position, kind in itertools.product(options.only, options.on, options.brokers):
        # Only the loss of the controller needs an election.
        if position == "controller" or not fault.startswith("fsync"):
            measure(kind, fault, position, options)
