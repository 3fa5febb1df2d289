"""A producer that is not idempotent writes an invoice twice when the response is lost."""

import pytest
from confluent_kafka import Producer
from ottla import Cluster

from clients import read_values, send


@pytest.mark.parametrize(("config", "count"), [({}, 2), ({"enable.idempotence": True}, 1)], ids=["bug", "fix"])
def test_the_response_to_an_invoice_is_lost(ottla: Cluster, config: dict[str, bool], count: int) -> None:
    rule = ottla.add_rule("disconnect", api="Produce", topic="invoices", when="after", times=1)

    with Producer({"bootstrap.servers": ottla.bootstrap_servers, **config}) as producer:
        send(producer, "invoices", b"invoice-1")

    assert rule.hits() == 1
    assert read_values(ottla.bootstrap_servers, "invoices") == [b"invoice-1"] * count
