"""Configures and measures the brokers under test: Ottla, Apache Kafka, and the minimal brokers of `src/bin/sink.rs`."""

import json
import os
import pathlib
import shutil
import struct
import subprocess
import sys
import time
import urllib.request

# Makes `harness` importable, here and in every module that imports this one first.
sys.path.append(str(pathlib.Path(__file__).resolve().parent.parent / "conformance"))

from harness import connection
from harness.brokers import Node
from harness.connection import crc32c, string
from harness.paths import ROOT, TARGET_DIR, free_port

WORK_DIR = TARGET_DIR / "bench"
LONGEST_HOLD = "ottla_core_lock_longest_hold_seconds"
KAFKA_VERSION = "4.4.0"
LOG4J = "2.25.4"
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")


def run(*command, **options):
    process = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    if process.returncode:
        raise SystemExit(f"{' '.join(map(str, command))} failed:\n{process.stdout[-4000:]}")
    return process.stdout


class Broker(Node):
    """A broker process that starts with an empty data directory. As a context manager, it starts and stops itself.

    It listens for PLAINTEXT on `port`, and for each of the other security `protocols` on `ports[protocol]`.
    """

    name = kind = cluster_id = None
    failure = SystemExit

    def __init__(self, settings=None, name=None, protocols=()):
        super().__init__(WORK_DIR / "data" / (name or self.name), self.kind)
        self.settings, self.topics = settings or {}, []
        self.ports = {"PLAINTEXT": self.port, **{protocol: free_port() for protocol in protocols}}

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()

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
        rows = dict(
            line.split(":", 1)
            for line in pathlib.Path(f"/proc/{self.process.pid}/status").read_text().splitlines()
            if ":" in line
        )

        def kib(key):
            return int(rows.get(key, "0 kB").split()[0]) * 1024

        return kib("VmRSS"), kib("RssAnon")

    def peak_rss(self):
        """Returns the peak resident memory, in bytes."""
        for line in pathlib.Path(f"/proc/{self.process.pid}/status").read_text().splitlines():
            if line.startswith("VmHWM:"):
                return int(line.split()[1]) * 1024
        return 0

    def read_from_disk(self):
        """Returns the number of bytes that the process has read from disk, excluding page cache hits."""
        rows = dict(line.split(":") for line in pathlib.Path(f"/proc/{self.process.pid}/io").read_text().splitlines())
        return int(rows["read_bytes"])

    def wakeups(self):
        total = 0
        for task in pathlib.Path(f"/proc/{self.process.pid}/task").iterdir():
            for line in (task / "status").read_text().splitlines():
                if line.startswith("voluntary_ctxt_switches"):
                    total += int(line.split()[1])
        return total

    def wait(self, timeout=60):
        self.wait_until_serving(timeout, 0.002, min_brokers=0)
        return self

    def create_topic(self, topic, partitions=6, replicas=1, **configs):
        with Connection(self.port) as c:
            c.create_topic(topic, partitions, replicas, {k.replace("_", "."): str(v) for k, v in configs.items()})
        self.topics.append(topic)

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
    name = kind = "ottla"
    flags = ()

    @staticmethod
    def binary():
        return os.environ.get("OTTLA_BINARY") or TARGET_DIR / "release" / "ottla"

    def command(self):
        settings = dict(self.settings)
        if len(self.ports) > 1:
            settings["listeners"] = self.listeners()
        if self.cluster_id:
            settings["ottla.cluster.id"] = self.cluster_id
        return self.ottla_command(self.binary(), settings, *self.flags)

    def metric(self, name):
        """Returns the value of a metric without labels."""
        address = json.loads(self.ready_file.read_text())["http"]
        with urllib.request.urlopen(f"http://{address}/metrics") as page:
            lines = page.read().decode().splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith(f"{name} "))

    def producer_latency(self, linger_ms, rate=2000, seconds=3):
        """Produces `rate` records per second to the topic `latency`."""
        load = ["--rate", str(rate), "--records", str(rate * seconds), "-X", f"linger.ms={linger_ms}"]
        command = [self.binary(), "bench", "produce", "latency", "-b", self.bootstrap, "-o", "json", *load]
        return {"p99 ms": json.loads(subprocess.check_output(command))["items"][0]["latency_us"]["p99"] / 1000}

    @staticmethod
    def prepare():
        if not os.environ.get("OTTLA_BINARY"):
            run("cargo", "build", "--release", "--locked", "-p", "ottla", cwd=ROOT)


class Kafka(Broker):
    name = kind = "kafka"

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
        run(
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
        run(*self.java("256m"), "kafka.tools.StorageTool", *args)

    def command(self):
        # The JVM options from Kafka's start script.
        options = ["-Xms1g", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"]
        options += ["-XX:InitiatingHeapOccupancyPercent=35", "-XX:+ExplicitGCInvokesConcurrent"]
        return [*self.java("1g", *options), "kafka.Kafka", self.config]

    def java(self, heap, *options):
        java = shutil.which("java") or str(pathlib.Path(os.environ.get("JAVA_HOME", "/")) / "bin/java")
        return [
            java,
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
        return [TARGET_DIR / "release" / "sink", self.mode, self.data, "--port", str(self.port), "--partitions", "16"]

    def create_topic(self, topic, partitions=6, **configs):
        """Does nothing, because a sink accepts any topic."""

    @staticmethod
    def prepare():
        run(
            "cargo",
            "build",
            "--release",
            "--locked",
            cwd=ROOT / "bench",
            env={**os.environ, "CARGO_TARGET_DIR": str(TARGET_DIR)},
        )


def sink(mode):
    return type(f"Sink_{mode}", (Sink,), {"mode": mode, "name": f"sink-{mode}"})


def encode_acl(resource_type, name, pattern_type, principal, host, operation, permission):
    resource = bytes([resource_type]) + string(name) + bytes([pattern_type])
    return resource + string(principal) + string(host) + bytes([operation, permission])


class Connection(connection.Connection):
    """A minimal client for setting up measurements. Uses old, non-flexible API versions."""

    def __init__(self, port):
        super().__init__(port, timeout=120, client_id="bench")

    def metadata(self):
        return self.call(3, 1, struct.pack(">i", 0))

    def create_topic(self, topic, partitions, replicas, configs):
        rows = b"".join(string(k) + string(v) for k, v in configs.items())
        body = struct.pack(">i", 1) + string(topic) + struct.pack(">ihi", partitions, replicas, 0)
        body += struct.pack(">i", len(configs)) + rows + struct.pack(">i?", 30000, False)
        response = self.call(19, 2, body)
        code = struct.unpack(">h", response[10 + len(topic) : 12 + len(topic)])[0]
        if code:
            raise SystemExit(f"creating {topic} failed with error {code}")

    def delete_topic(self, topic):
        response = self.call(20, 1, struct.pack(">i", 1) + string(topic) + struct.pack(">i", 30000))
        code = struct.unpack(">h", response[-2:])[0]
        if code:
            raise SystemExit(f"deleting {topic} failed with error {code}")

    def create_acls(self, acls):
        """Creates ACLs, each given as the fields of a CreateAcls entry."""
        response = self.call(30, 1, struct.pack(">i", len(acls)) + b"".join(encode_acl(*acl) for acl in acls))
        position = 8
        for acl in acls:
            code, message_length = struct.unpack_from(">hh", response, position)
            if code:
                raise SystemExit(f"creating {acl} failed with error {code}")
            position += 4 + max(0, message_length)

    def has_acl(self, acl):
        return string(acl.principal) in self.call(29, 1, encode_acl(*acl))

    def set_quota(self, client_id, key, value):
        entity = struct.pack(">i", 1) + string("client-id") + string(client_id)
        change = struct.pack(">i", 1) + string(key) + struct.pack(">d?", value, False)
        response = self.call(49, 0, struct.pack(">i", 1) + entity + change + struct.pack(">?", False))
        code = struct.unpack(">h", response[8:10])[0]
        if code:
            raise SystemExit(f"setting {key} for {client_id} failed with error {code}")

    def produce(self, topic, partition, batch):
        """Produces with acks=all and returns the partition's error code."""
        body = (
            struct.pack(">hhi", -1, -1, 30000)
            + struct.pack(">i", 1)
            + string(topic)
            + struct.pack(">iii", 1, partition, len(batch))
            + batch
        )
        response = self.call(0, 7, body)
        return struct.unpack(">h", response[14 + len(topic) : 16 + len(topic)])[0]


def one_record(value=b"first"):
    """Returns a record batch with one record."""

    def zigzag(n):
        return bytes([n << 1]) if n >= 0 else bytes([(-n << 1) - 1])

    body = b"\0" + zigzag(0) + zigzag(0) + zigzag(-1) + zigzag(len(value)) + value + zigzag(0)
    now = int(time.time() * 1000)
    tail = struct.pack(">hiqqqhii", 0, 0, now, now, -1, -1, -1, 1) + zigzag(len(body)) + body
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


def write_json(path, value):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(value, indent=1) + "\n")
