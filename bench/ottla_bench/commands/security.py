"""Benchmarks the security features of one Ottla node.

    tls        produce and fetch over SSL and PLAINTEXT, against Apache Kafka
    acls       small requests without an authorizer and with 10,000 ACLs; the time to create the ACLs
    quotas     the rate and the fairness under quotas of 10 MiB/s
    tracking   small requests with and without the tracking of clients and events
    plaintext  throughput and small requests without security, against the binary in --baseline

--mib applies to throughput, --seconds to quotas, and --warmup to tls. By default, plaintext runs only with --baseline.
Each round is printed on standard error.

Requires openssl, a C compiler and librdkafka's headers (Debian: librdkafka-dev). Apache Kafka needs Java and Maven.
"""

import concurrent.futures
import contextlib
import functools
import pathlib
import socket
import ssl
import sys
import time

from harness import paths
from harness.paths import HarnessError

from .. import brokers, clients, machine
from ..clients import properties
from ..inputs import acls
from ..machine import WORK_DIR
from ..options import add_selection, add_shared
from ..protocol import Connection
from ..rounds import compare, print_header
from ..units import MIB

RECORD_BYTES = 1024
SMALL_RECORD_BYTES = 100
TIMEOUT_S = 200
TOPIC = acls.USED_TOPIC

CERTIFICATE = WORK_DIR / "certificate.pem"
KEYSTORE = WORK_DIR / "keystore.pem"
TLS_VERSION = "TLSv1.3"
CIPHER_SUITE = "TLS_AES_128_GCM_SHA256"
PASSWORD = "bench"
# The properties of the broker and of librdkafka, by security protocol.
BROKER_PROPERTIES = {
    "SSL": {
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": KEYSTORE,
        "ssl.enabled.protocols": TLS_VERSION,
        "ssl.cipher.suites": CIPHER_SUITE,
    },
    "SASL_PLAINTEXT": {
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": (
            f'org.apache.kafka.common.security.plain.PlainLoginModule required user_{acls.USER}="{PASSWORD}";'
        ),
    },
}
CLIENT_PROPERTIES = {
    "PLAINTEXT": [],
    "SSL": [f"ssl.ca.location={CERTIFICATE}"],
    "SASL_PLAINTEXT": ["sasl.mechanism=PLAIN", f"sasl.username={acls.USER}", f"sasl.password={PASSWORD}"],
}
# The script administers the node over PLAINTEXT, where its principal is anonymous.
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
ACL_COUNT = 10_000
ACLS_PER_REQUEST = 1000

QUOTA_MIB_PER_S = 10
QUOTA_KEYS = {"produce": "producer_byte_rate", "consume": "consumer_byte_rate"}
QUOTA_CLIENT_COUNTS = (1, 4)
# A new client may use BURST_S seconds of its quota at once, so its first UNMEASURED_S seconds are not measured.
BURST_S = 10
UNMEASURED_S = 5


# Avoid a full queue: before version 2.2, librdkafka pauses for up to a second when its queue is full.
LARGE_QUEUE = properties("queued.min.messages=10000000", "queued.max.messages.kbytes=2097151")
ONE_RECORD_PER_PRODUCE = properties("acks=all", "linger.ms=0", "batch.num.messages=1", "max.in.flight=5")
# A limit of one byte yields one batch, because a broker returns the first batch even if it exceeds the limit.
ONE_BATCH_PER_FETCH = properties("max.partition.fetch.bytes=1")
QUOTA_SETTINGS = {
    # The small buffer keeps the final flush short.
    "produce": [*clients.PRODUCER, *properties("max.in.flight=5", "queue.buffering.max.kbytes=2048")],
    "consume": ["-b", 100, *ONE_BATCH_PER_FETCH, *LARGE_QUEUE],
}


@contextlib.contextmanager
def running(kind, name, protocol=None, settings=None):
    """Runs a broker that listens for PLAINTEXT and for `protocol`."""
    settings = {**brokers.NO_DELETE_DELAY, **BROKER_PROPERTIES.get(protocol, {}), **(settings or {})}
    if kind is brokers.Kafka:
        # Otherwise, the first deletion of a topic would take 30 s out of the warm-up.
        settings["log.initial.task.delay.ms"] = 0
    with kind(settings, f"security-{name}", [protocol] if protocol else []) as broker:
        yield broker.wait()


def rdk(mode, broker, protocol, topic, size, seconds, *settings, partitions=1):
    login = properties(f"security.protocol={protocol}", *CLIENT_PROPERTIES[protocol])
    port = broker.ports[protocol]
    return clients.rdk(mode, broker, topic, size, seconds, *login, *settings, partitions=partitions, port=port)


def transfer(mode, broker, protocol, records, size, *settings, partitions=1):
    """Produces or consumes exactly `records` records. Returns the client's report and the broker's CPU seconds."""
    settings = ["-n", records, "-w", 1, *settings]
    before = broker.cpu()
    result = rdk(mode, broker, protocol, TOPIC, size, TIMEOUT_S, *settings, partitions=partitions)
    if result["failed"] or result["records"] != records:
        raise HarnessError(f"expected {records} records, but got {result}; see {broker.log_file}")
    return result, broker.cpu() - before


def throughput(broker, protocol, options):
    machine.prepare(options.fresh)
    broker.create_topic(TOPIC)

    def measure(mode, protocol, *settings):
        records = int(options.mib * MIB) // RECORD_BYTES
        return clients.per_gib(*transfer(mode, broker, protocol, records, RECORD_BYTES, *settings, partitions=6))

    results = {"produce": measure("produce", protocol, *clients.PRODUCER)}
    # An earlier read leaves the data in the page cache.
    measure("consume", "PLAINTEXT", *clients.CATCH_UP, *LARGE_QUEUE)
    results["fetch"] = measure("consume", protocol, *clients.CATCH_UP, *LARGE_QUEUE)
    broker.delete_topics()
    units = {"mib_per_s": "MiB/s", "broker_cpu_s_per_gib": "broker CPU s per GiB"}
    return {f"{name} {unit}": result[key] for name, result in results.items() for key, unit in units.items()}


def small_requests(broker, protocol, options):
    # The rounds share a topic, because its deletion would take longer than a round.
    if TOPIC not in broker.topics:
        broker.create_topic(TOPIC, 1)
    metrics = {}
    steps = (("produce", "produce", ONE_RECORD_PER_PRODUCE), ("fetch", "consume", ONE_BATCH_PER_FETCH))
    for name, mode, settings in steps:
        result, cpu = transfer(mode, broker, protocol, options.requests, SMALL_RECORD_BYTES, *settings)
        metrics[f"{name} requests/s"] = options.requests / result["seconds"]
        metrics[f"{name} broker CPU µs per request"] = cpu * 1e6 / options.requests
    return metrics


def logged(label, measure):
    """Runs one round, and prints its metrics on standard error."""
    metrics = measure()
    print(f"{label}: " + "; ".join(f"{name} {value:,.2f}" for name, value in metrics.items()), file=sys.stderr)
    return metrics


def compare_rounds(cell, variants, rounds):
    variants = {name: functools.partial(logged, f"{cell}, {name}", measure) for name, measure in variants.items()}
    compare(cell, variants, rounds)


def compare_brokers(cell, workload, by_name, protocol, options, jvm_warmup_s=0):
    """Warms up each broker for at least one round, and then compares them."""
    variants = {name: functools.partial(workload, broker, protocol, options) for name, broker in by_name.items()}
    for name, measure in variants.items():
        deadline = time.monotonic() + (jvm_warmup_s if isinstance(by_name[name], brokers.Kafka) else 0)
        while True:
            logged(f"{cell}, {name} (warm-up)", measure)
            if time.monotonic() >= deadline:
                break
    compare_rounds(cell, variants, options.small_rounds if workload is small_requests else options.rounds)


def tls(options):
    brokers.Kafka.prepare()
    create_certificate()
    with running(brokers.Ottla, "ottla", "SSL") as ottla, running(brokers.Kafka, "kafka", "SSL") as kafka:
        for broker in (ottla, kafka):
            check_cipher_suite(broker)
        # PLAINTEXT gets a shorter warm-up, because the SSL rounds have already warmed up most of its code.
        for protocol, warmup_s in (("SSL", options.warmup), ("PLAINTEXT", options.warmup / 5)):
            by_name = {"kafka": kafka, "ottla": ottla}
            compare_brokers(f"tls: {protocol}", throughput, by_name, protocol, options, warmup_s)


def create_certificate():
    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", KEYSTORE]
    extensions = ["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"]
    paths.run("openssl", "req", "-x509", "-subj", "/CN=bench", *key, *extensions, "-out", CERTIFICATE)
    KEYSTORE.write_text(KEYSTORE.read_text() + CERTIFICATE.read_text())


def check_cipher_suite(broker):
    context = ssl.create_default_context(cafile=CERTIFICATE)
    with socket.create_connection(("127.0.0.1", broker.ports["SSL"]), TIMEOUT_S) as plain:
        with context.wrap_socket(plain, server_hostname="127.0.0.1") as connection:
            if connection.cipher()[:2] != (CIPHER_SUITE, TLS_VERSION):
                raise HarnessError(f"{broker.name} negotiated {connection.cipher()} instead of {CIPHER_SUITE}")


def authorization(options):
    protocol = "SASL_PLAINTEXT"
    with_acls = f"{ACL_COUNT:,} ACLs"
    authorizing_node = functools.partial(running, brokers.Ottla, "acls", protocol, AUTHORIZER)

    def create_on_new_node():
        with authorizing_node() as broker:
            return create_acls(broker)

    compare_rounds("acls", {with_acls: create_on_new_node}, options.rounds)
    with running(brokers.Ottla, "ottla", protocol) as baseline, authorizing_node() as broker:
        create_acls(broker)
        check_denial(broker, protocol)
        compare_brokers("acls", small_requests, {"no authorizer": baseline, with_acls: broker}, protocol, options)


def create_acls(broker):
    entries = acls.generate(ACL_COUNT)
    with Connection(broker.port) as connection:
        start = time.monotonic()
        for first in range(0, len(entries), ACLS_PER_REQUEST):
            connection.create_acls(entries[first : first + ACLS_PER_REQUEST])
        broker.wait_for(lambda: connection.has_acl(entries[-1]), "did not apply the ACLs", TIMEOUT_S, 0.001)
        return {"ms to create": (time.monotonic() - start) * 1000}


def check_denial(broker, protocol):
    """Ends the run if the measured user is not subject to the ACLs."""
    broker.create_topic(acls.DENIED_TOPIC, 1)
    if not rdk("produce", broker, protocol, acls.DENIED_TOPIC, SMALL_RECORD_BYTES, TIMEOUT_S, "-n", 1)["failed"]:
        raise HarnessError(f"{broker.name} let {acls.USER} write to {acls.DENIED_TOPIC}")
    broker.delete_topics()


def quotas(options):
    # Write enough records that a consumer runs out of them only if it exceeds its quota by 50%.
    records = int(1.5 * QUOTA_MIB_PER_S * MIB * (BURST_S + UNMEASURED_S + options.seconds) / RECORD_BYTES)
    for name in options.quota_brokers:
        brokers.KINDS[name].prepare()
        with running(brokers.KINDS[name], name) as broker:
            broker.create_topic(TOPIC, 1)
            transfer("produce", broker, "PLAINTEXT", records, RECORD_BYTES, *clients.PRODUCER)
            measure = functools.partial(quota_round, broker, options)
            compare_rounds("quotas", {name: measure}, options.rounds)


def quota_round(broker, options):
    """Runs all cases at once. Each has a new client ID, so that it starts with an unused quota."""
    machine.prepare(options.fresh)
    topic = f"throttled-{len(broker.topics)}"
    cases = {(mode, count): f"{topic}-{mode}-{count}" for mode in QUOTA_KEYS for count in QUOTA_CLIENT_COUNTS}
    with Connection(broker.port) as connection:
        for (mode, _), client_id in cases.items():
            connection.set_quota(client_id, QUOTA_KEYS[mode], QUOTA_MIB_PER_S * MIB)
    # Wait for the quotas to take effect. The broker applies metadata in order, so once a topic that is created now
    # accepts a write, the quotas have been applied too.
    broker.create_topic(topic, 1)
    rdk("produce", broker, "PLAINTEXT", topic, RECORD_BYTES, TIMEOUT_S, "-n", 1)

    def steady_rate(mode, client_id):
        seconds = UNMEASURED_S + options.seconds
        settings = ["-w", 1, "-s", UNMEASURED_S, *QUOTA_SETTINGS[mode], *properties(f"client.id={client_id}")]
        result = rdk(mode, broker, "PLAINTEXT", topic if mode == "produce" else TOPIC, RECORD_BYTES, seconds, *settings)
        if result["failed"]:
            raise HarnessError(f"{client_id} failed: {result}; see {broker.log_file}")
        return result["steady_bytes"] / MIB / options.seconds

    with concurrent.futures.ThreadPoolExecutor(sum(count for _, count in cases)) as pool:
        by_case = {
            (mode, count): [pool.submit(steady_rate, mode, client_id) for _ in range(count)]
            for (mode, count), client_id in cases.items()
        }
    metrics = {}
    for (mode, count), futures in by_case.items():
        rates = [future.result() for future in futures]
        case = f"{mode.replace('consume', 'fetch')} x{count}"
        metrics[f"{case}, % of the quota"] = 100 * sum(rates) / QUOTA_MIB_PER_S
        if count > 1:
            metrics[f"{case}, slowest as % of fastest"] = 100 * min(rates) / max(rates) if any(rates) else 0
    return metrics


def plaintext(options):
    class Baseline(brokers.Ottla):
        @staticmethod
        def binary():
            return options.baseline.resolve()

    with running(Baseline, "baseline") as baseline, running(brokers.Ottla, "ottla") as ottla:
        for workload in (throughput, small_requests):
            compare_brokers("plaintext", workload, {"baseline": baseline, "ottla": ottla}, "PLAINTEXT", options)


def tracking(options):
    off = {"ottla.client.tracking.max.bytes": 0, "ottla.event.history.max.bytes": 0}
    with running(brokers.Ottla, "untracked", settings=off) as baseline, running(brokers.Ottla, "ottla") as ottla:
        compare_brokers("tracking", small_requests, {"off": baseline, "on": ottla}, "PLAINTEXT", options)


CELLS = {"tls": tls, "acls": authorization, "quotas": quotas, "tracking": tracking, "plaintext": plaintext}


def add_options(parser):
    add_selection(parser, "--only", CELLS, default=None)
    add_selection(parser, "--quota-brokers", brokers.KINDS, default="ottla")
    add_shared(parser, rounds=3, seconds=22, mib=512, warmup=120, fresh=False)
    parser.add_argument("--baseline", type=pathlib.Path, help="the Ottla binary that the plaintext cell compares with")
    parser.add_argument("--requests", type=int, default=2000, help="small requests per round")
    parser.add_argument("--small-rounds", type=int, default=301, help="rounds of small requests")


def run(options):
    options.only = options.only or [name for name in CELLS if name != "plaintext" or options.baseline]
    if "plaintext" in options.only and not (options.baseline and options.baseline.is_file()):
        raise HarnessError("the plaintext cell needs --baseline with the path of an Ottla binary")
    brokers.Ottla.prepare()
    clients.build_rdk()
    print_header()
    for name in options.only:
        CELLS[name](options)
