"""Cases that run Kafka's command-line tools against the broker and its data files."""

import json
import re

from . import topics
from .cluster import replicas
from .paths import wait_until
from .scenarios import BASE_TIMESTAMP, digest

MAX_LINE_LENGTH = 2000
# Apache Kafka sets this config cluster-wide when eligible leader replicas (KIP-966) are enabled. The wire cases compare
# its value but not its source. The tool cases remove the config from topic descriptions, and drop output rows in which
# its value is 1.
MIN_ISR_CONFIG = "min.insync.replicas"
# A new cluster of Ottla has this cluster-wide config instead, so its row is dropped too.
AUTO_REPLICATION_CONFIG = "ottla.auto.replication.enable"
NOT_ENOUGH_REPLICAS = 19
TOOLS_PACKAGE = "org.apache.kafka.tools."
CLASSES = {
    "kafka-topics": TOOLS_PACKAGE + "TopicCommand",
    "kafka-configs": TOOLS_PACKAGE + "ConfigCommand",
    "kafka-console-producer": TOOLS_PACKAGE + "ConsoleProducer",
    "kafka-console-consumer": TOOLS_PACKAGE + "consumer.ConsoleConsumer",
    "kafka-get-offsets": TOOLS_PACKAGE + "GetOffsetShell",
    "kafka-delete-records": TOOLS_PACKAGE + "DeleteRecordsCommand",
    "kafka-log-dirs": TOOLS_PACKAGE + "LogDirsCommand",
    "kafka-dump-log": TOOLS_PACKAGE + "DumpLogSegments",
    "kafka-broker-api-versions": TOOLS_PACKAGE + "BrokerApiVersionsCommand",
    "kafka-producer-perf-test": TOOLS_PACKAGE + "ProducerPerformance",
    "kafka-consumer-groups": TOOLS_PACKAGE + "consumer.group.ConsumerGroupCommand",
    "kafka-groups": TOOLS_PACKAGE + "GroupsCommand",
    "kafka-transactions": TOOLS_PACKAGE + "TransactionsCommand",
    "kafka-features": TOOLS_PACKAGE + "FeatureCommand",
    "kafka-client-metrics": TOOLS_PACKAGE + "ClientMetricsCommand",
    "kafka-verifiable-consumer": TOOLS_PACKAGE + "VerifiableConsumer",
    "kafka-consumer-perf-test": TOOLS_PACKAGE + "ConsumerPerformance",
    "kafka-storage": "kafka.tools.StorageTool",
}
# The APIs whose version ranges are compared. Apache Kafka lists many more.
SUPPORTED_APIS = (
    "Produce",
    "Fetch",
    "ListOffsets",
    "Metadata",
    "ApiVersions",
    "CreateTopics",
    "DeleteTopics",
    "DeleteRecords",
    "InitProducerId",
    "OffsetForLeaderEpoch",
    "DescribeConfigs",
    "AlterConfigs",
    "DescribeLogDirs",
    "CreatePartitions",
    "IncrementalAlterConfigs",
    "DescribeCluster",
    "DescribeProducers",
    "DescribeTopicPartitions",
    "ListConfigResources",
    "FindCoordinator",
    "JoinGroup",
    "SyncGroup",
    "Heartbeat",
    "LeaveGroup",
    "OffsetCommit",
    "OffsetFetch",
    "OffsetDelete",
    "DescribeGroups",
    "ListGroups",
    "DeleteGroups",
    "AddPartitionsToTxn",
    "AddOffsetsToTxn",
    "EndTxn",
    "WriteTxnMarkers",
    "TxnOffsetCommit",
    "DescribeTransactions",
    "ListTransactions",
)


class Session:
    """One case. Runs tools in the Java agent and traces their normalized output."""

    def __init__(self, name, agent, broker):
        self.client, self.name, self.agent, self.broker = "tools", name, agent, broker
        self.trace = []

    def tool(self, name, *arguments, stdin="", server=True, extract=lambda text: text, traced=True):
        """Runs a tool. `{}` in an argument is replaced by the broker's address."""
        bootstrap = ["--bootstrap-server", self.broker.bootstrap] if server else []
        tool_args = [str(part).replace("{}", self.broker.bootstrap) for part in arguments]
        response = self.agent.request(
            op="tool", **{"class": CLASSES[name]}, arguments=bootstrap + tool_args, stdin=stdin
        )
        self.broker.await_metadata()
        if traced:
            result = response.get("ok", response)
            if "ok" in response:
                result = {
                    "status": result["status"],
                    "out": self.normalize(extract(result["out"])),
                    "err": self.normalize(result["err"]),
                }
            self.trace.append(
                {
                    self.mask(" ".join([name, *map(str, arguments)])): {
                        key: value for key, value in result.items() if value
                    }
                }
            )
        return response

    def mask(self, text):
        """Masks paths, addresses, IDs, timestamps and error messages, and removes stack traces."""
        text = (
            text.replace(str(self.broker.data), "DATA")
            .replace(str(self.broker.dir), "RUN")
            .replace(self.broker.bootstrap, "BROKER")
        )
        text = re.sub(r"(TopicId: |topicId\"?[:=] ?\"?|topic id )[A-Za-z0-9_-]{22}", r"\1ID", text)
        text = re.sub(r"(TopicId|topicId|directories?)([^A-Za-z0-9]+)[A-Za-z0-9_-]{22}", r"\1\2ID", text)
        text = re.sub(r"\[\d{4}-\d\d-\d\d [\d:,]+\] ", "", text)
        text = re.sub(r"(org\.apache\.kafka\.common\.errors\.\w+: |executing topic command : ).*", r"\1TEXT", text)
        # On a machine with less than 8 GiB, Ottla shows its lower limit instead of this default.
        text = re.sub(r"( max\.decompressed\.message\.bytes=)\d+( \S+ synonyms=\{DEF)", r"\g<1>2147483639\2", text)
        # Remove stack frames with `split`: a regex that starts with `.*` is quadratic on long lines.
        return "\n".join(row.split("\tat ")[0] for row in text.splitlines() if not re.search(r"\.java:\d", row))

    def normalize(self, text):
        rows = [row.rstrip() for row in self.mask(text).splitlines() if row.strip()]
        rows = [
            row
            if len(row) < MAX_LINE_LENGTH
            else f"{row[:200]}... {len(row)} characters, sha256 {digest(row.encode())}"
            for row in rows
        ]
        rows = [row for row in rows if f"{MIN_ISR_CONFIG}=1 " not in row and AUTO_REPLICATION_CONFIG not in row]
        return [re.sub(r"(Configs: )(\S*)", sort_configs, row) for row in rows]

    def create(self, topic, partitions=1, **settings):
        topic_configs = {key.replace("_", "."): value for key, value in settings.items()}
        topics.create(self.broker, topic, partitions, {"retention.ms": -1, **topic_configs}, led_by_node_1=True)

    def produce_batches(self, topic, batches):
        """Produces batches with fixed producer IDs and timestamps, so that Ottla and Kafka store the same bytes."""
        for batch in batches:
            body = {
                "acks": -1,
                "timeoutMs": 30000,
                "topicData": [{"name": topic, "partitionData": [{"index": 0, "records": {"batches": [batch]}}]}],
            }
            # The timestamps are old, so the producer can expire. Ottla then accepts its next batch only on a retry.
            for _ in range(2):
                response = self.agent.request(op="wire", api="PRODUCE", version=11, body=body)
                code = response["ok"]["response"]["responses"][0]["partitionResponses"][0]["errorCode"]
                if code != NOT_ENOUGH_REPLICAS:
                    break
            if code:
                self.trace.append({"produce": {"error": code}})


def sort_configs(match):
    """Sorts the config list in a topic description, and removes `min.insync.replicas` from it."""
    return match[1] + ",".join(sorted(item for item in match[2].split(",") if not item.startswith(MIN_ISR_CONFIG)))


def batch(count, first=0, producer=-1, sequence=-1, codec="none", size=20):
    """Returns a batch whose record timestamps are one second apart."""
    rows = [
        {"key": f"key {i}", "value": f"value {i} ".ljust(size, "x"), "timestamp": BASE_TIMESTAMP + i * 1000}
        for i in range(first, first + count)
    ]
    epoch = 0 if producer >= 0 else -1
    return {"codec": codec, "producerId": producer, "producerEpoch": epoch, "baseSequence": sequence, "records": rows}


def kafka_topics(s):
    def run(*arguments):
        return s.tool("kafka-topics", *arguments)

    run(
        "--create",
        "--topic",
        "tools.topics",
        "--partitions",
        3,
        "--config",
        "max.message.bytes=2000000",
        "--config",
        "retention.ms=-1",
    )
    run("--create", "--topic", "tools.topics")
    run("--create", "--topic", "tools.topics", "--if-not-exists")
    run("--create", "--topic", "tools.topics.bad!name")
    run("--create", "--topic", "tools.topics.two", "--replication-factor", 2)
    run("--create", "--topic", "tools.topics.none", "--partitions", 0)
    run("--create", "--topic", "tools.topics.odd", "--config", "no.such.config=1")
    run("--create", "--topic", "tools.topics.odd", "--config", "max.message.bytes=-5")
    run("--create", "--topic", "tools.topics.placed", "--replica-assignment", "1,1")
    run("--list", "--topic", "tools.topics.*")
    run("--describe", "--topic", "tools.topics")
    run("--alter", "--topic", "tools.topics", "--partitions", 5)
    run("--describe", "--topic", "tools.topics")
    run("--alter", "--topic", "tools.topics", "--partitions", 2)
    run("--alter", "--topic", "tools.topics.absent", "--partitions", 2)
    run("--describe", "--topic", "tools.topics.absent")
    run("--describe", "--topic", "tools.topics.*", "--unavailable-partitions")
    run("--describe", "--topic", "tools.topics.*", "--under-replicated-partitions")
    run("--delete", "--topic", "tools.topics")
    run("--delete", "--topic", "tools.topics.absent")
    run("--delete", "--topic", "tools.topics.absent", "--if-exists")
    run("--list", "--topic", "tools.topics.*")


def kafka_configs(s):
    def sort_output(text):
        return "\n".join(sorted(text.splitlines()))

    def run(*arguments):
        return s.tool("kafka-configs", *arguments, extract=sort_output)

    s.create("tools.configs")
    topic = ("--entity-type", "topics", "--entity-name", "tools.configs")
    run("--describe", *topic)
    run("--describe", "--all", *topic)
    run("--alter", *topic, "--add-config", "max.message.bytes=123456,segment.bytes=2097152")
    run("--describe", *topic)
    run("--alter", *topic, "--delete-config", "segment.bytes")
    run("--describe", *topic)
    run("--alter", *topic, "--delete-config", "segment.bytes")
    run("--alter", *topic, "--add-config", "no.such.config=1")
    run("--alter", *topic, "--add-config", "max.message.bytes=many")
    run("--alter", *topic, "--add-config", "compression.type=brotli")
    run("--alter", *topic, "--add-config", "min.insync.replicas=0")
    run("--alter", "--entity-type", "topics", "--entity-name", "tools.absent", "--add-config", "segment.bytes=2097152")
    run("--describe", "--entity-type", "topics", "--entity-name", "tools.absent")
    broker = ("--entity-type", "brokers", "--entity-name", "1")

    def await_config(present):
        """Retries the describe call until it reflects the change, because a broker applies metadata asynchronously."""
        for _ in range(20):
            run("--describe", *broker)
            if ("log.retention.ms=86400000" in str(s.trace[-1])) == present:
                return
            s.trace.pop()
        run("--describe", *broker)

    run("--alter", *broker, "--add-config", "log.retention.ms=86400000")
    await_config(True)
    run("--alter", *broker, "--delete-config", "log.retention.ms")
    await_config(False)
    run("--alter", "--entity-type", "brokers", "--entity-default", "--add-config", "log.segment.bytes=104857600")
    run("--describe", "--entity-type", "brokers", "--entity-default")
    run("--describe", "--all", *topic)
    run("--alter", "--entity-type", "brokers", "--entity-default", "--delete-config", "log.segment.bytes")
    run("--alter", *broker, "--add-config", "node.id=7")


def console(s):
    s.create("tools.console", partitions=1)
    s.tool("kafka-console-producer", "--topic", "tools.console", stdin="one\ntwo\n\nthree\n")
    s.tool(
        "kafka-console-producer",
        "--topic",
        "tools.console",
        "--property",
        "parse.key=true",
        "--property",
        "parse.headers=true",
        "--property",
        "null.marker=NULL",
        "--compression-codec",
        "gzip",
        stdin="a:1,b:2\tk\tfour\nc:3\tNULL\tfive\n",
    )
    s.tool(
        "kafka-console-consumer",
        "--topic",
        "tools.console",
        "--partition",
        0,
        "--offset",
        "earliest",
        "--max-messages",
        6,
        "--timeout-ms",
        20000,
        "--property",
        "print.key=true",
        "--property",
        "print.headers=true",
        "--property",
        "print.offset=true",
        "--property",
        "print.partition=true",
    )
    s.tool(
        "kafka-console-consumer",
        "--topic",
        "tools.console",
        "--partition",
        0,
        "--offset",
        3,
        "--max-messages",
        1,
        "--timeout-ms",
        20000,
    )


def get_offsets(s):
    s.create("tools.offsets", partitions=2)
    s.produce_batches("tools.offsets", [batch(10), batch(5, first=10, codec="gzip")])
    for at in (
        "-1",
        "-2",
        "-3",
        "-4",
        "-5",
        "earliest",
        "latest",
        "max-timestamp",
        "earliest-local",
        "latest-tiered",
        BASE_TIMESTAMP + 3500,
        BASE_TIMESTAMP + 99_000,
    ):
        s.tool("kafka-get-offsets", "--topic", "tools.offsets", "--time", at)
    s.tool("kafka-get-offsets", "--topic-partitions", "tools.offsets:1,tools.offsets:0", "--time", "latest")
    s.tool("kafka-get-offsets", "--topic", "tools.absent")


def delete_records(s):
    s.create("tools.delete")
    s.produce_batches("tools.delete", [batch(10)])
    for partition, offset in ((0, 4), (0, 2), (0, -1), (0, 99)):
        file = s.broker.dir / f"delete-{partition}-{offset}.json"
        file.write_text(
            json.dumps(
                {"version": 1, "partitions": [{"topic": "tools.delete", "partition": partition, "offset": offset}]}
            )
        )
        s.tool("kafka-delete-records", "--offset-json-file", file)
        s.tool("kafka-get-offsets", "--topic", "tools.delete", "--time", "earliest")


def log_dirs(s):
    s.create("tools.dirs", partitions=2)
    s.produce_batches("tools.dirs", [batch(10), batch(10, first=10, codec="zstd")])

    def mask_volume_sizes(text):
        return re.sub(r'"(totalBytes|usableBytes)":\d+', r'"\1":"N"', text)

    s.tool("kafka-log-dirs", "--describe", "--topic-list", "tools.dirs", extract=mask_volume_sizes)
    s.tool("kafka-log-dirs", "--describe", "--topic-list", "tools.absent", extract=mask_volume_sizes)


def dump_log(s):
    """Reads two full segments and the active segment with kafka-dump-log."""
    s.create("tools.dump", segment_bytes=1 << 20)
    codecs = ("none", "gzip", "snappy", "lz4", "zstd")
    s.produce_batches(
        "tools.dump",
        [batch(5, first=5 * i, producer=4000, sequence=5 * i, codec=codec) for i, codec in enumerate(codecs)],
    )
    s.produce_batches(
        "tools.dump", [batch(10, first=25 + 10 * i, producer=4001, sequence=10 * i, size=20_000) for i in range(11)]
    )
    directory = s.broker.data / "tools.dump-0"
    # Ottla copies the last records from its journal to the segment once the partition is idle.
    wait_until(lambda: replicas.has_whole_batch(directory, 125), "the active segment lacks its batch")

    def dump(file, *options):
        return s.tool("kafka-dump-log", "--files", directory / file, *options, server=False)

    # List index files only for the first segment, because the active segment's indexes may not be on disk yet.
    file_names = {
        file.name
        for file in directory.iterdir()
        if file.suffix in (".log", ".snapshot") or file.name.startswith(f"{0:020}")
    }
    s.trace.append({"files": sorted(file_names)})
    for log in sorted(directory.glob("*.log")):
        dump(log.name, "--print-data-log", "--skip-record-metadata") if log.name.startswith(
            "00000000000000000000"
        ) else dump(log.name)
    dump("00000000000000000000.index", "--index-sanity-check")
    dump("00000000000000000000.index", "--verify-index-only")
    dump("00000000000000000000.index")
    dump("00000000000000000000.timeindex")
    for snapshot in sorted(directory.glob("*.snapshot")):
        dump(snapshot.name)


TOPIC_RECORDS = ("TOPIC_RECORD", "PARTITION_RECORD", "CONFIG_RECORD", "REMOVE_TOPIC_RECORD")


def dump_metadata(s):
    """Reads the metadata log with kafka-dump-log, and compares the records of one topic from creation to deletion."""
    s.tool(
        "kafka-topics",
        "--create",
        "--topic",
        "tools.life",
        "--partitions",
        2,
        "--config",
        "retention.ms=1000",
        traced=False,
    )
    s.tool(
        "kafka-configs",
        "--alter",
        "--entity-type",
        "topics",
        "--entity-name",
        "tools.life",
        "--delete-config",
        "retention.ms",
        traced=False,
    )
    s.tool("kafka-topics", "--alter", "--topic", "tools.life", "--partitions", 3, traced=False)
    s.tool("kafka-topics", "--delete", "--topic", "tools.life", traced=False)
    ids = {}

    def records(text):
        parsed = [json.loads(row.split("payload: ", 1)[1]) for row in text.splitlines() if "payload: {" in row]
        result = []
        for item in (record for record in parsed if record["type"] in TOPIC_RECORDS):
            data = item["data"]
            if data.get("name") == "tools.life":
                ids[data["topicId"]] = "ID"
            if data.get("topicId") in ids or data.get("resourceName") == "tools.life":
                data = {**data, **{key: "ID" for key in ("topicId", "directories") if key in data}}
                result.append(json.dumps({**item, "data": data}, sort_keys=True))
        return "\n".join(result)

    files = sorted((s.broker.data / "__cluster_metadata-0").glob("*.log"))
    response = s.tool(
        "kafka-dump-log", "--cluster-metadata-decoder", "--files", ",".join(map(str, files)), server=False, traced=False
    )["ok"]
    result = records(response["out"])
    s.trace.append(
        {
            "records of tools.life": s.normalize(result),
            "status": response["status"],
            "err": s.normalize(response["err"]),
        }
    )
    s.trace.append(
        {
            "unreadable": [
                row for row in response["out"].splitlines() if "isvalid: false" in row or "could not" in row.lower()
            ]
        }
    )


def api_versions(s):
    def rows(text):
        return "\n".join(
            sorted(row.strip().rstrip(",") for row in text.splitlines() if row.strip().split("(")[0] in SUPPORTED_APIS)
        )

    s.tool("kafka-broker-api-versions", extract=rows)


def perf_test(s):
    s.create("tools.perf", partitions=3)

    def mask_numbers(text):
        return re.sub(r"\d+\.\d+|\d+ ms|\d+%", "N", text.splitlines()[-1] if text else "")

    for acks in ("1", "all"):
        s.tool(
            "kafka-producer-perf-test",
            "--topic",
            "tools.perf",
            "--num-records",
            20000,
            "--record-size",
            100,
            "--throughput",
            -1,
            "--producer-props",
            "bootstrap.servers={}",
            f"acks={acks}",
            server=False,
            extract=mask_numbers,
        )
    s.tool(
        "kafka-get-offsets",
        "--topic",
        "tools.perf",
        extract=lambda text: str(sum(int(row.split(":")[2]) for row in text.splitlines())),
    )


CASES = {
    "kafka-topics": kafka_topics,
    "kafka-configs": kafka_configs,
    "kafka-console": console,
    "kafka-get-offsets": get_offsets,
    "kafka-delete-records": delete_records,
    "kafka-log-dirs": log_dirs,
    "kafka-dump-log": dump_log,
    "kafka-dump-metadata": dump_metadata,
    "kafka-broker-api-versions": api_versions,
    "kafka-producer-perf-test": perf_test,
}
