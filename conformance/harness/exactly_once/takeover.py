"""Kills Apache Kafka while transactions are open, and lets Ottla complete them on the same log directory."""

from ..agents import java_program
from ..cluster.nodes import ClusterFailure
from ..paths import run
from .copier import Copier
from .output import STREAMS
from .runner import SETTINGS, Runner, combined_nodes

CLEANUP_INTERVAL = "transaction.abort.timed.out.transaction.cleanup.interval.ms"
SINGLE_NODE_SETTINGS = {
    **SETTINGS,
    "min.insync.replicas": 1,
    "offsets.topic.replication.factor": 1,
    "transaction.state.log.replication.factor": 1,
    "transaction.state.log.min.isr": 1,
    CLEANUP_INTERVAL: 3_600_000,  # Apache Kafka must not abort the transactions itself
}
# Each stream's producer commits one transaction of this size, then aborts one. All transactions include offsets.
TRANSACTION_SIZE = 10
# The first two streams then leave a third transaction open.
TIMED_OUT, FENCED = 0, 1
TIMEOUTS_MS = {TIMED_OUT: 5_000, FENCED: 900_000}


class Takeover(Runner):
    def __init__(self, options, directory):
        super().__init__(options, directory, Copier, combined_nodes(directory, ["kafka"], SINGLE_NODE_SETTINGS))

    def test(self):
        self.start_cluster()
        self.start_load(10 * TRANSACTION_SIZE)
        self.load.is_feeding = False
        self.leave_transactions_open()
        self.replace_kafka()
        ids = self.application.ids

        self.wait(lambda: self.check_state(ids[TIMED_OUT], "CompleteAbort"), "for a transaction to time out")
        self.log(f"{ids[TIMED_OUT]} timed out")
        self.require_state(ids[FENCED], "Ongoing")
        self.require_first_transaction_only()
        self.fence(ids[FENCED])
        self.log(f"{ids[FENCED]} is fenced")
        self.require_first_transaction_only()

        # The copiers reuse the transactional IDs, and resume at the committed offsets.
        self.load.is_feeding = True
        self.load.check()
        self.application.start()
        self.wait_for_records("after the takeover")
        return self.verify()

    def leave_transactions_open(self):
        ids, groups = self.application.ids, self.application.groups
        plans = [f"{stream},{ids[stream]},{groups[stream]},{TIMEOUTS_MS.get(stream, 0)}" for stream in STREAMS]
        run(*java_program("conformance.OpenTransactions"), self.cluster.bootstrap, TRANSACTION_SIZE, *plans)
        for stream in TIMEOUTS_MS:
            self.require_state(ids[stream], "Ongoing")

    def replace_kafka(self):
        (node,) = self.cluster.nodes
        node.kill()
        node.kind = "ottla"
        self.cluster.overrides[CLEANUP_INTERVAL] = 200
        self.cluster.configure(node)
        node.start()
        self.wait(self.cluster.check_balanced, "after Ottla started")
        self.log("killed Apache Kafka and started Ottla on its log directory")

    def check_state(self, transactional_id, expected):
        """Returns None if the transaction is in the expected state, otherwise the problem."""
        state = next((item.state for item in self.transactions() if item.id == transactional_id), "unknown")
        return None if state == expected else f"transaction {transactional_id} is {state} instead of {expected}"

    def require_state(self, transactional_id, expected):
        if problem := self.check_state(transactional_id, expected):
            raise ClusterFailure(problem)

    def require_first_transaction_only(self):
        """Requires that aborted and open transactions have no effect on the committed offsets or on the output."""
        for group in self.application.groups:
            if (offset := self.committed_offset(group)) != TRANSACTION_SIZE:
                raise ClusterFailure(f"the committed offset of {group} is {offset} instead of {TRANSACTION_SIZE}")
        counts = [TRANSACTION_SIZE for _ in STREAMS]
        self.wait(self.load.catch_up_check(counts), "for the first transactions")
        if differences := self.load.live.compare(counts):
            raise ClusterFailure("; ".join(differences))
