"""A handler that is not idempotent counts a payment twice when a commit fails."""

import pytest
from confluent_kafka import KafkaException
from ottla import Cluster

from clients import receive, subscribe


class Account:
    def __init__(self) -> None:
        self.balance = 0

    def credit(self, payment_id: bytes, amount: int) -> None:
        self.balance += amount


class IdempotentAccount(Account):
    def __init__(self) -> None:
        super().__init__()
        self.payment_ids: set[bytes] = set()

    def credit(self, payment_id: bytes, amount: int) -> None:
        if payment_id not in self.payment_ids:
            self.payment_ids.add(payment_id)
            super().credit(payment_id, amount)


def run_ledger(servers: str, account: Account) -> None:
    with subscribe(servers, "ledger", "payments") as consumer:
        for payment in receive(consumer):
            account.credit(payment.key() or b"", int(payment.value() or 0))
            consumer.commit(message=payment, asynchronous=False)


@pytest.mark.parametrize(("account", "balance"), [(Account(), 200), (IdempotentAccount(), 100)], ids=["bug", "fix"])
def test_a_payment_of_100_is_delivered_twice(ottla: Cluster, account: Account, balance: int) -> None:
    rule = ottla.add_rule("error", api="OffsetCommit", group="ledger", error="REBALANCE_IN_PROGRESS", times=1)

    with pytest.raises(KafkaException, match="REBALANCE_IN_PROGRESS"):
        run_ledger(ottla.bootstrap_servers, account)
    run_ledger(ottla.bootstrap_servers, account)  # The service restarts.

    assert rule.hits() == 1
    assert account.balance == balance
