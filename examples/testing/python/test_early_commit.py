"""A consumer that commits before processing loses an order when the processing fails."""

from collections.abc import Callable

import pytest
from confluent_kafka import KafkaException, Producer
from ottla import Cluster

from clients import read_values, receive, send, subscribe


def commit_then_bill(servers: str) -> None:
    with subscribe(servers, "billing", "orders") as consumer, Producer({"bootstrap.servers": servers}) as producer:
        for order in receive(consumer):
            consumer.commit(message=order, asynchronous=False)
            send(producer, "invoices", order.value())


def bill_then_commit(servers: str) -> None:
    with subscribe(servers, "billing", "orders") as consumer, Producer({"bootstrap.servers": servers}) as producer:
        for order in receive(consumer):
            send(producer, "invoices", order.value())
            consumer.commit(message=order, asynchronous=False)


@pytest.mark.parametrize(
    ("run_billing", "invoices"),
    [(commit_then_bill, [b"order-2"]), (bill_then_commit, [b"order-1", b"order-2"])],
    ids=["bug", "fix"],
)
def test_the_first_invoice_fails(ottla: Cluster, run_billing: Callable[[str], None], invoices: list[bytes]) -> None:
    rule = ottla.add_rule("error", api="Produce", topic="invoices", error="TOPIC_AUTHORIZATION_FAILED", times=1)

    with pytest.raises(KafkaException, match="TOPIC_AUTHORIZATION_FAILED"):
        run_billing(ottla.bootstrap_servers)
    run_billing(ottla.bootstrap_servers)  # The service restarts.

    assert rule.hits() == 1
    assert read_values(ottla.bootstrap_servers, "invoices") == invoices
