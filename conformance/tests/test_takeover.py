"""Kills Apache Kafka while transactions are open, and lets Ottla complete them on the same log directory."""

import pytest

from harness.agents import java_program
from harness.exactly_once.copier import Copier
from harness.exactly_once.output import STREAMS
from harness.exactly_once.runner import CLEANUP_INTERVAL, SINGLE_NODE_SETTINGS, Runner, combined_nodes
from harness.paths import run

pytestmark = [pytest.mark.exactly_once, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

# Each stream's producer commits one transaction of this size, then aborts one. All transactions include offsets.
TRANSACTION_SIZE = 10
# The first two streams then leave a third transaction open.
TIMED_OUT, FENCED = 0, 1
TIMEOUTS_MS = {TIMED_OUT: 5_000, FENCED: 900_000}


def test_open_transactions(kafka, directory):
    with Takeover(directory, Copier, combined_nodes(directory, ["kafka"], SINGLE_NODE_SETTINGS)) as runner:
        runner.start_cluster()
        runner.start_load(10 * TRANSACTION_SIZE)
        runner.load.is_feeding = False
        runner.leave_transactions_open()
        runner.replace_kafka()
        ids = runner.application.ids

        runner.wait(lambda: runner.check_state(ids[TIMED_OUT], "CompleteAbort"), "for a transaction to time out")
        runner.log(f"{ids[TIMED_OUT]} timed out")
        runner.require_state(ids[FENCED], "Ongoing")
        runner.require_first_transaction_only()
        runner.fence(ids[FENCED])
        runner.log(f"{ids[FENCED]} is fenced")
        runner.require_first_transaction_only()

        # The copiers reuse the transactional IDs, and resume at the committed offsets.
        runner.load.is_feeding = True
        runner.load.check()
        runner.application.start()
        runner.wait_for_records("after the takeover")
        runner.verify()


class Takeover(Runner):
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
        assert self.check_state(transactional_id, expected) is None

    def require_first_transaction_only(self):
        """Requires that aborted and open transactions have no effect on the committed offsets or on the output."""
        for group in self.application.groups:
            assert self.committed_offset(group) == TRANSACTION_SIZE
        counts = [TRANSACTION_SIZE for _ in STREAMS]
        self.wait(self.load.catch_up_check(counts), "for the first transactions")
        assert not self.load.live.compare(counts)
