"""The case for kafka-transactions."""

import re

from . import wire
from .wire_transactions import Producer, await_coordinator

TOPIC = "tools.transactions"
# Columns whose values differ between runs, unless they are None or -1.
MASKED_COLUMNS = ("CurrentTransactionStartTimeMs", "TransactionDurationMs", "LastTimestamp")


def kafka_transactions(s):
    s.create(TOPIC)
    raw = wire.Session(s.name, s.agent, s.broker)
    await_coordinator(raw)
    committed, aborted, terminated = (Producer(raw, name, TOPIC) for name in ("committed", "aborted", "terminated"))
    committed.produce()  # offsets 0 and 1
    committed.end(committed=True)  # 2
    aborted.produce()  # 3 and 4
    terminated.produce()  # 5 and 6

    def mask(column, value):
        if column == "ProducerId":
            return raw.producer_names.get(int(value))
        return "N" if column in MASKED_COLUMNS and value not in ("None", "-1") else value

    def own_rows(text):
        """Masks and sorts a table, and drops the rows of other cases' producers."""
        if not text.strip():
            return ""
        header, *rows = (re.split(r" *\t", line.strip()) for line in text.strip().splitlines())
        rows = [[mask(*cell) for cell in zip(header, row, strict=False)] for row in rows]
        return "\n".join(" ".join(row) for row in [header, *sorted(row for row in rows if None not in row)])

    def run(*arguments):
        s.tool("kafka-transactions", *arguments, extract=own_rows)

    partition = ("--topic", TOPIC, "--partition", 0)
    run("list")
    run("list", "--transactional-id-pattern", r"tools\..*ted\.[12]")
    for transactional_id in (committed.transactional_id, aborted.transactional_id, "tools.absent"):
        run("describe", "--transactional-id", transactional_id)
    run("describe-producers", *partition)
    # The tool checks an open transaction with the coordinator only if its last record is older than the maximum
    # transaction timeout. These records have old timestamps, so it checks both open transactions.
    run("find-hanging", "--topic", TOPIC)
    run("abort", *partition, "--start-offset", 4)
    run("abort", *partition, "--start-offset", 3)
    run("forceTerminateTransaction", "--transactionalId", terminated.transactional_id)
    run("describe", "--transactional-id", terminated.transactional_id)
    run("describe-producers", *partition)


CASES = {"kafka-transactions": kafka_transactions}
