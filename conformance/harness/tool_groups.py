"""Cases for Kafka's consumer group tools and console consumers."""

import json
import re

from .paths import wait_until
from .tools import batch
from .wire import UUID

GROUP, TOPIC = "tools.groups", "tools.groups.topic"


def normalize_table(text):
    """Returns the warnings, header and sorted rows. Collapses padding, because column widths depend on member IDs."""
    rows = [" ".join(re.sub(UUID, "UUID", row).split()) for row in text.splitlines() if row.strip()]
    warnings = sorted(row for row in rows if row.startswith("Warn"))
    rows = [row for row in rows if row not in warnings]
    return "\n".join(warnings + rows[:1] + sorted(rows[1:]))


def own_groups(text):
    """Filters a group listing down to its header and this suite's groups."""
    return "\n".join(
        row for row in normalize_table(text).splitlines() if row.startswith("GROUP") or row.startswith(GROUP)
    )


def member_call(s, op, **extra):
    response = s.agent.request(op=op, member="a", **extra)
    if "ok" not in response:
        s.trace.append({f"the member's {op}": response})
    return response.get("ok")


def join(s, group, topic, count):
    """Starts a member, waits until it has consumed `count` records, and commits."""
    member_call(
        s,
        "join",
        group=group,
        topics=[topic],
        protocol="classic",
        strategy="range",
        reset="earliest",
        instance=None,
        session_timeout_ms=20000,
        heartbeat_interval_ms=300,
    )
    records = []

    def has_read_all():
        view = member_call(s, "view")
        if view["error"]:
            raise RuntimeError(view["error"])
        records.extend(view["records"])
        return len(records) >= count

    wait_until(has_read_all, lambda: f"the member has read {len(records)} of {count} records")
    member_call(s, "commit")


def consumer_groups(s):
    s.create(TOPIC, partitions=2)
    s.produce_batches(TOPIC, [batch(10)])

    def run(*arguments, extract=normalize_table, **extra):
        return s.tool("kafka-consumer-groups", *arguments, extract=extract, **extra)

    def describe(*arguments):
        return run("--describe", "--group", GROUP, *arguments)

    join(s, GROUP, TOPIC, 10)
    s.produce_batches(TOPIC, [batch(5, first=10)])
    run("--list", extract=own_groups)
    run("--list", "--state", extract=own_groups)
    run("--list", "--state", "Empty", extract=own_groups)
    run("--list", "--type", "classic", extract=own_groups)
    describe()
    describe("--members")
    describe("--members", "--verbose")
    describe("--state")
    describe("--offsets", "--verbose")

    def reset(*arguments):
        return run("--reset-offsets", "--group", GROUP, "--topic", TOPIC, *arguments)

    reset("--to-earliest", "--execute")
    run("--delete", "--group", GROUP)
    run("--delete-offsets", "--group", GROUP, "--topic", TOPIC)
    member_call(s, "leave")
    describe()
    describe("--members")
    describe("--state")
    reset("--to-earliest", "--dry-run")
    describe()
    for target in (
        ("--to-earliest",),
        ("--to-datetime", "2023-11-14T22:13:25.000Z"),
        ("--shift-by", 3),
        ("--shift-by", -2),
        ("--shift-by", 100),
        ("--to-offset", 4),
        ("--to-current",),
        ("--by-duration", "PT1H"),
        ("--to-latest",),
    ):
        reset(*target, "--execute")
    describe()
    run("--reset-offsets", "--group", GROUP, "--topic", f"{TOPIC}:0", "--to-offset", 7, "--export")
    plan = s.broker.dir / "reset.csv"
    plan.write_text(f'"{TOPIC}",0,6\n')
    run("--reset-offsets", "--group", GROUP, "--from-file", plan, "--execute")
    run("--reset-offsets", "--group", f"{GROUP}.new", "--topic", TOPIC, "--to-offset", 2, "--execute")
    run("--delete-offsets", "--group", GROUP, "--topic", f"{TOPIC}:1")
    describe()
    run("--delete", "--group", GROUP)
    run("--delete", "--group", GROUP)
    describe()
    run("--list", extract=own_groups)
    run("--delete", "--group", f"{GROUP}.new")


def groups(s):
    topic = f"{TOPIC}.listed"
    s.create(topic)
    s.produce_batches(topic, [batch(1)])
    join(s, f"{GROUP}.listed", topic, 1)
    for arguments in (
        (),
        ("--consumer",),
        ("--group-type", "classic"),
        ("--group-type", "consumer"),
        ("--protocol", "consumer"),
        ("--share",),
    ):
        s.tool("kafka-groups", "--list", *arguments, extract=own_groups)
    member_call(s, "leave")


def console(s):
    """Checks that a second console consumer resumes where the first one stopped."""
    topic = f"{TOPIC}.console"
    s.create(topic)
    s.produce_batches(topic, [batch(10)])
    for count in (4, 6):
        s.tool(
            "kafka-console-consumer",
            "--topic",
            topic,
            "--group",
            f"{GROUP}.console",
            "--from-beginning",
            "--max-messages",
            count,
            "--timeout-ms",
            20000,
        )


def verifiable(s):
    topic = f"{TOPIC}.verifiable"
    s.create(topic, partitions=2)
    s.produce_batches(topic, [batch(50)])

    def extract(text):
        """Returns the distinct event names in order, and the total record count. Batch sizes vary between runs."""
        events = [json.loads(row) for row in text.splitlines() if row.startswith("{")]
        read = sum(event["count"] for event in events if event["name"] == "records_consumed")
        names = [event["name"] for event in events]
        return "\n".join([*dict.fromkeys(names), f"{read} records"])

    s.tool(
        "kafka-verifiable-consumer",
        "--topic",
        topic,
        "--group-id",
        f"{GROUP}.verifiable",
        "--max-messages",
        50,
        "--reset-policy",
        "earliest",
        extract=extract,
    )
    s.tool("kafka-consumer-groups", "--describe", "--group", f"{GROUP}.verifiable", extract=normalize_table)


def perf(s):
    topic = f"{TOPIC}.perf"
    s.create(topic)
    s.produce_batches(topic, [batch(100, first=100 * i) for i in range(10)])

    def extract(text):
        """Returns the column names and the number of records consumed."""
        header, *rows = [row.split(", ") for row in text.splitlines() if ", " in row]
        return "\n".join([", ".join(header), *(row[header.index("data.consumed.in.nMsg")] for row in rows)])

    s.tool(
        "kafka-consumer-perf-test",
        "--topic",
        topic,
        "--group",
        f"{GROUP}.perf",
        "--messages",
        1000,
        "--timeout",
        20000,
        extract=extract,
    )


CASES = {
    "kafka-consumer-groups": consumer_groups,
    "kafka-groups": groups,
    "kafka-console-consumer-group": console,
    "kafka-verifiable-consumer": verifiable,
    "kafka-consumer-perf-test": perf,
}
