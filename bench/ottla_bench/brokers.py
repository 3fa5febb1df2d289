"""Configures and measures the brokers under test: Ottla, Apache Kafka, and the minimal brokers of `src/bin/sink.rs`."""

import collections
import contextlib
import json
import os
import pathlib
import shutil
import time
import urllib.request

from harness import paths
from harness.brokers import Node

from . import machine
from .machine import WORK_DIR
from .protocol import Connection

FLUSH_BEFORE_ACK = "ottla.flush.before.ack"
LONGEST_HOLD = "ottla_core_lock_longest_hold_seconds"
KAFKA_VERSION = "4.4.0"
LOG4J = "2.26.1"
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
# Rounds delete their topics, and wait until the files are gone.
NO_DELETE_DELAY = {"log.segment.delete.delay.ms": 0}


def cargo_build(directory, *arguments):
    paths.run(
        "cargo", "build", "--release", "--locked", "--target-dir", paths.TARGET_DIR.resolve(), *arguments, cwd=directory
    )


class Broker(Node):
    """A broker process that starts with an empty data directory.

    As a context manager, it starts itself, and finally stops and removes its data. Its log file remains.
    It listens for PLAINTEXT on `port`, and for each of the other security `protocols` on `ports[protocol]`.
    """

    name = None
    kind = None
    cluster_id = None
    # The config that makes it flush before each acknowledgement, with its values for not doing so and for doing so.
    flush_config = None

    def __init__(self, settings=None, name=None, protocols=()):
        super().__init__(WORK_DIR / "data" / (name or self.name), self.kind)
        self.settings = settings or {}
        self.topics = []
        self.ports = {"PLAINTEXT": self.port, **{protocol: paths.free_port() for protocol in protocols}}

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()
        self.remove_data()

    def remove_data(self):
        shutil.rmtree(self.data, ignore_errors=True)

    def uptime_ms(self):
        return (time.monotonic() - self.started) * 1000

    def listeners(self):
        return ",".join(f"{protocol}://127.0.0.1:{port}" for protocol, port in self.ports.items())

    def cpu(self):
        """Returns the process's total CPU time, in seconds."""
        # Linux's ID of the process's CPU clock (see clock_getcpuclockid), which is finer than the ticks in /proc.
        return time.clock_gettime(~self.process.pid << 3 | 2)

    def cpu_times(self):
        """Returns the process's user CPU time and its system CPU time, in seconds."""
        fields = pathlib.Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return int(fields[11]) / TICKS_PER_SECOND, int(fields[12]) / TICKS_PER_SECOND

    def rss(self):
        """Returns the total and the anonymous resident memory, in bytes."""
        return self.memory("VmRSS"), self.memory("RssAnon")

    def peak_rss(self):
        return self.memory("VmHWM")

    def memory(self, counter):
        return machine.proc_counter(f"{self.process.pid}/status", counter) * 1024

    def read_from_disk(self):
        """Returns the number of bytes that the process has read from disk, excluding page cache hits."""
        return machine.proc_counter(f"{self.process.pid}/io", "read_bytes")

    def segments(self, topic):
        return list(self.data.glob(f"{topic}-*/*.log"))

    def log_bytes(self, topic):
        """Returns the size of a topic's segments, which compaction may be replacing."""
        while True:
            with contextlib.suppress(FileNotFoundError):
                return sum(path.stat().st_size for path in self.segments(topic))

    def wakeups(self):
        """Returns the wakeups by thread. A total would decrease whenever a thread exits."""
        threads = pathlib.Path(f"/proc/{self.process.pid}/task").iterdir()
        counts = {thread.name: machine.proc_counter(thread / "status", "voluntary_ctxt_switches") for thread in threads}
        return collections.Counter(counts)

    def wait(self, timeout=60):
        self.wait_until_serving(timeout, 0.002, min_brokers=0)
        return self

    def create_topic(self, topic, partitions=6, replicas=1, **configs):
        with Connection(self.port) as c:
            c.create_topic(topic, partitions, replicas, {k.replace("_", "."): str(v) for k, v in configs.items()})
        self.topics.append(topic)

    def set_flushing(self, is_flushing):
        key, *values = self.flush_config
        with Connection(self.port) as c:
            c.set_default_config(key, values[is_flushing])

    def delete_topics(self):
        """Deletes the topics created so far, and waits until this node has removed their files."""
        with Connection(self.port) as c:
            for topic in self.topics:
                c.delete_topic(topic)
        self.wait_for_deletion(self.topics)
        self.topics = []

    def wait_for_deletion(self, topics, timeout=120):
        def is_deleted():
            return not any(any(self.data.glob(f"{topic}-*")) for topic in topics)

        self.wait_for(is_deleted, f"did not delete {topics}", timeout, 0.1)


class Ottla(Broker):
    name = "ottla"
    kind = "ottla"
    flags = ()
    flush_config = (FLUSH_BEFORE_ACK, "false", "true")
    # Ottla's default, unless `--without-flushes` is given.
    flushes_before_ack = True

    @staticmethod
    def binary():
        return os.environ.get("OTTLA_BINARY") or paths.TARGET_DIR / "release" / "ottla"

    def command(self):
        settings = {FLUSH_BEFORE_ACK: str(self.flushes_before_ack).lower(), **self.settings}
        if len(self.ports) > 1:
            settings["listeners"] = self.listeners()
        if self.cluster_id:
            settings["ottla.cluster.id"] = self.cluster_id
        return self.ottla_command(self.binary(), settings, *self.flags)

    def wait_until_ready(self):
        """Waits for the ready file. Polls often, because a start takes only milliseconds."""
        self.wait_for(self.ready_file.exists, "is not ready", 60, 0.0002)
        return self

    def address(self, listener):
        """Returns the address of the listener "http" or "registry" of a node that is ready."""
        return json.loads(self.ready_file.read_text())[listener]

    def metric(self, name):
        """Returns the value of one series."""
        # Parsing every line would take enough CPU time to disturb a latency measurement.
        return float(self.scrape().partition(f"\n{name} ")[2].partition("\n")[0])

    def scrape(self):
        with urllib.request.urlopen(f"http://{self.address('http')}/metrics") as page:
            return page.read().decode()

    def metrics(self):
        """Returns the value of each series, by its name and labels."""
        lines = self.scrape().splitlines()
        series = (line.rsplit(" ", 1) for line in lines if line and not line.startswith("#"))
        return {name: float(value) for name, value in series}

    @staticmethod
    def prepare():
        if not os.environ.get("OTTLA_BINARY"):
            # `perf` needs the symbols.
            cargo_build(paths.ROOT, "-p", "ottla", "--config", 'profile.release.package.ottla.strip="debuginfo"')


class Kafka(Broker):
    name = "kafka"
    kind = "kafka"
    heap = "1g"
    flush_config = ("log.flush.interval.messages", str(2**63 - 1), "1")
    flushes_before_ack = False

    @staticmethod
    def libs():
        cache = pathlib.Path(os.environ.get("OTTLA_PEERS") or pathlib.Path.home() / ".cache" / "ottla-peers")
        return cache / f"apache-kafka-{KAFKA_VERSION}" / "libs"

    @classmethod
    def prepare(cls):
        """Downloads Apache Kafka's jars with Maven, unless they are cached."""
        libs = cls.libs()
        if (libs / ".complete").exists():
            return
        shutil.rmtree(libs, ignore_errors=True)
        libs.mkdir(parents=True)
        artifacts = [
            ("org.apache.kafka", "kafka_2.13", KAFKA_VERSION),
            ("org.apache.kafka", "kafka-tools", KAFKA_VERSION),
        ]
        artifacts += [("org.apache.logging.log4j", a, LOG4J) for a in ("log4j-slf4j-impl", "log4j-core")]
        rows = "".join(
            f"<dependency><groupId>{g}</groupId><artifactId>{a}</artifactId><version>{v}</version></dependency>"
            for g, a, v in artifacts
        )
        (libs / "pom.xml").write_text(
            "<project><modelVersion>4.0.0</modelVersion><groupId>peers</groupId><artifactId>apache-kafka</artifactId>"
            f"<version>1</version><packaging>pom</packaging><dependencies>{rows}</dependencies></project>"
        )
        paths.run(
            "mvn", "-q", "-B", "dependency:copy-dependencies", "-DoutputDirectory=.", "-DincludeScope=runtime", cwd=libs
        )
        (libs / ".complete").touch()

    def start(self):
        if not self.config.exists():
            (self.dir / "log4j2.properties").write_text(
                "status=error\nappender.out.type=Console\nappender.out.name=out\nappender.out.layout.type=PatternLayout\n"
                "appender.out.layout.pattern=[%d] %p %m (%c{1})%n\nrootLogger.level=INFO\n"
                "rootLogger.appenderRef.out.ref=out\n"
            )
            protocols = "".join(f"{protocol}:{protocol}," for protocol in self.ports) + "CONTROLLER:PLAINTEXT"
            self.configure_single_kafka({"listener.security.protocol.map": protocols, **self.settings}, self.cluster_id)
        return super().start()

    def storage_tool(self, *args):
        paths.run(*self.java("256m"), "kafka.tools.StorageTool", *args)

    def command(self):
        # The JVM options from Kafka's start script.
        options = [f"-Xms{self.heap}", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"]
        options += ["-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent"]
        return [*self.java(self.heap, *options), "kafka.Kafka", self.config]

    def java(self, heap, *options):
        return [
            paths.java(),
            f"-Xmx{heap}",
            *options,
            "-Djava.awt.headless=true",
            f"-Dlog4j2.configurationFile={self.dir / 'log4j2.properties'}",
            "-cp",
            f"{self.libs()}/*",
        ]


class Sink(Broker):
    mode = "discard"

    def command(self):
        return [
            paths.TARGET_DIR / "release" / "sink",
            self.mode,
            self.data,
            "--port",
            str(self.port),
            "--partitions",
            "16",
        ]

    def create_topic(self, topic, partitions=6, **configs):
        """Does nothing, because a sink accepts any topic."""

    def segments(self, topic):
        return list(self.data.glob(f"{topic}-*.log"))

    @staticmethod
    def prepare():
        cargo_build(paths.ROOT / "bench")


def sink(mode):
    return type(f"Sink_{mode}", (Sink,), {"mode": mode, "name": f"sink-{mode}"})


KINDS = {"ottla": Ottla, "kafka": Kafka}
SINKS = {f"sink-{mode}": sink(mode) for mode in ("discard", "append", "verify", "overwrite", "direct")}
