"""Runs an application on a cluster, kills brokers and the application, and verifies the output."""

import collections
import signal

from .. import topics
from ..cluster.driver import Driver, Violations
from ..cluster.network import Network
from ..cluster.nodes import Cluster
from .load import Load
from .output import STREAMS

Transaction = collections.namedtuple("Transaction", ["id", "coordinator", "producer_id", "state"])
SETTINGS = {"transaction.state.log.num.partitions": 3}
CLEANUP_INTERVAL = "transaction.abort.timed.out.transaction.cleanup.interval.ms"
SINGLE_NODE_SETTINGS = {
    **SETTINGS,
    "min.insync.replicas": 1,
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    CLEANUP_INTERVAL: 3_600_000,  # Apache Kafka must not abort the transactions itself
}


def combined_nodes(directory, kinds, settings=SETTINGS):
    return Cluster(directory, [], kinds, Network(), settings)


class Runner(Driver):
    """`create_application(runner)` returns the application under test."""

    def __init__(self, directory, create_application, cluster):
        super().__init__(directory, cluster)
        self.create_application = create_application
        self.application = None

    def start_cluster(self, transaction_version=None):
        self.application = self.create_application(self)
        for node in self.cluster.nodes:
            self.start_node(node)
        self.wait(self.cluster.check_balanced, "during startup")
        if transaction_version:
            self.tool("kafka-features", "downgrade", "--feature", f"transaction.version={transaction_version}")
        for topic in ("input", "output"):
            layout = ["--partitions", len(STREAMS), "--replication-factor", len(self.cluster.brokers)]
            self.tool("kafka-topics", "--create", "--topic", topic, *layout)
        self.log(f"started {', '.join(map(str, self.cluster.nodes))}")

    def start_application(self, isolation_level="read_committed"):
        self.start_load(self.application.backlog, isolation_level)
        self.application.start()
        self.wait_for_records("after the application started")
        self.wait(self.cluster.check_balanced, "after the application started")

    def start_load(self, input_count, isolation_level="read_committed"):
        self.load = Load(self.application, self.cluster.bootstrap, isolation_level, self.dir)
        self.load.extend_input(input_count)
        self.wait(lambda: self.load.acked_count < input_count and "it is not acknowledged", "while writing the input")

    def kill_application(self):
        transaction = self.kill_in_transaction()
        self.application.start()
        self.recover(f"kill the application during transaction {transaction.id}")

    def kill_application_and_coordinator(self):
        """Kills the application and the coordinator of its open transaction.

        The next coordinator has to load that transaction from the log, and then complete it.
        """
        transaction = self.kill_in_transaction()
        node = self.broker(transaction.coordinator)
        node.kill()
        self.wait(lambda: self.check_failed_over(node), f"without {node}")
        self.application.start()
        self.wait_for_records(f"without {node}")
        node.start()
        self.recover(f"kill the application and {node}, the coordinator of transaction {transaction.id}")

    def check_failed_over(self, killed):
        """Returns None once `killed` is gone from all metadata. Until then, listing transactions would block."""
        for node in self.cluster.brokers:
            if node is not killed and killed.number in topics.metadata(node.host, node.port)[0]:
                return f"{node} still lists it"
        return None

    def kill_in_transaction(self):
        """Kills a process of the application while it has an open transaction, and returns that transaction."""
        ongoing = []

        def try_kill():
            # Suspend the application, so that it cannot end the transaction between the listing and the kill.
            self.application.signal(signal.SIGSTOP)
            ongoing.extend(transaction for transaction in self.transactions() if transaction.state == "Ongoing")
            if ongoing:
                self.application.kill_producer(ongoing[0].id)
            self.application.signal(signal.SIGCONT)
            return not ongoing and "no transaction is open"

        self.wait(try_kill, "before killing the application")
        return ongoing[0]

    def recover(self, fault):
        self.wait(self.cluster.check_balanced, f"after {fault}")
        self.wait_for_records(f"after {fault}")
        self.log(f"{fault}: recovered")

    def verify(self):
        self.load.is_feeding = False
        counts = self.application.final_counts(self.load.input_count)
        self.wait(self.load.catch_up_check(counts), "after the last input")
        self.application.kill()
        violations = self.load.finish(counts)
        self.log(f"{sum(counts)} records committed, {self.load.written_count - sum(counts)} aborted")
        if violations:
            raise Violations(violations)

    def broker(self, node_id):
        return next(node for node in self.cluster.brokers if node.number == int(node_id))

    def transactions(self):
        _, *rows = self.tool("kafka-transactions", "list").splitlines()
        return [Transaction(*row.split()) for row in rows]

    def fence(self, transactional_id):
        """Sends InitProducerId, which returns when the ID's previous transaction is complete."""
        self.tool("kafka-transactions", "forceTerminateTransaction", "--transactionalId", transactional_id)

    def committed_offset(self, group):
        """Returns the offset of a group that consumes one partition, or 0 if it has none."""
        rows = self.tool("kafka-consumer-groups", "--describe", "--group", group).splitlines()
        return next((int(row.split()[3]) for row in rows if row.startswith(group)), 0)
