"""Cases for compacted topics: configs, rejected requests and the log after cleaning."""

import time

from . import tools, wire

RECORD_COUNT = 110


def configs_and_cleaning(s):
    """Alters compaction configs with Kafka's tools, rewrites ten keys over several segments, and awaits cleaning."""
    name = "tools.compaction"

    def run(*arguments):
        return s.tool("kafka-topics", *arguments)

    run(
        "--create",
        "--topic",
        name,
        "--config",
        "cleanup.policy=compact",
        "--config",
        "segment.bytes=1048576",
        "--config",
        "min.cleanable.dirty.ratio=0.01",
    )
    run("--describe", "--topic", name)

    def alter(setting):
        return s.tool(
            "kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", name, "--add-config", setting
        )

    alter("cleanup.policy=[compact,delete]")
    run("--describe", "--topic", name)
    alter("cleanup.policy=[compact,compact]")
    run("--describe", "--topic", name)
    alter("min.cleanable.dirty.ratio=2")
    alter("min.compaction.lag.ms=2000,max.compaction.lag.ms=1000")
    alter("cleanup.policy=compact,delete.retention.ms=100000")
    run("--describe", "--topic", name)
    s.produce_batches(
        name, [tools.batch(10, producer=4100, sequence=10 * i, size=20_000) for i in range(RECORD_COUNT // 10)]
    )

    def offsets_and_keys(text):
        return "\n".join(row.split(" ")[0] + " " + row.split(" ")[1] for row in text.splitlines() if row)

    def read(traced):
        return s.tool(
            "kafka-console-consumer",
            "--topic",
            name,
            "--partition",
            0,
            "--offset",
            "earliest",
            "--timeout-ms",
            1000,
            "--property",
            "print.offset=true",
            "--property",
            "print.key=true",
            "--property",
            "print.value=false",
            extract=offsets_and_keys,
            traced=traced,
        )

    deadline = time.monotonic() + 60
    while len(read(False)["ok"]["out"].splitlines()) >= RECORD_COUNT and time.monotonic() < deadline:
        time.sleep(0.5)
    read(True)


def rejections(s):
    """Sends keyless records and DeleteRecords to a compacted topic, then repeats a value in `cleanup.policy`."""
    s.create("wire.compacted", cleanup_policy="compact")
    keyless = wire.batch(4)
    for index in (1, 3):
        del keyless["records"][index]["key"]
    s.request("with keys", "PRODUCE", [11], wire.produce_body(s, "wire.compacted", [wire.batch(4)]))
    s.request("two records without a key", "PRODUCE", range(3, 14), wire.produce_body(s, "wire.compacted", [keyless]))
    trim = {"name": "wire.compacted", "partitions": [{"partitionIndex": 0, "offset": 1}]}
    s.request("delete records", "DELETE_RECORDS", range(0, 3), {"topics": [trim], "timeoutMs": 10000})
    policy = {"name": "cleanup.policy", "configOperation": 0, "value": "compact,delete,compact"}
    topic = {"resourceType": wire.TOPIC, "resourceName": "wire.compacted"}
    s.request("duplicate policy", "INCREMENTAL_ALTER_CONFIGS", [1], {"resources": [{**topic, "configs": [policy]}]})

    def extract(response):
        return [item["value"] for item in response["results"][0]["configs"]]

    s.request(
        "resulting policy",
        "DESCRIBE_CONFIGS",
        [4],
        {"resources": [{**topic, "configurationKeys": ["cleanup.policy"]}]},
        extract=extract,
    )


TOOLS = {"kafka-compaction": configs_and_cleaning}
WIRE = {"Compaction": rejections}
