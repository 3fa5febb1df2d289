"""The service accepts a movement only once Kafka has it."""

import asyncio

from httpx import AsyncClient
from ottla import Cluster

SALE = {"id": "sale", "product": "apples", "quantity": -1}


async def test_a_rejected_write_is_reported(client: AsyncClient, ottla: Cluster) -> None:
    rule = ottla.add_rule("error", api="Produce", topic="movements", error="TOPIC_AUTHORIZATION_FAILED")

    response = await client.post("/movements", json=SALE)

    assert rule.hits() == 1
    assert response.status_code == 503


async def test_a_retried_write_counts_once(client: AsyncClient, ottla: Cluster) -> None:
    rule = ottla.add_rule("disconnect", api="Produce", when="after", times=1)

    response = await client.post("/movements", json=SALE)
    await ottla.wait_until_caught_up_async("warehouse")

    assert rule.hits() == 1
    assert response.status_code == 202
    assert (await client.get("/stock/apples")).json() == 9


async def test_the_stock_is_served_while_a_write_waits(client: AsyncClient, ottla: Cluster) -> None:
    rule = ottla.add_rule("hold", api="Produce")

    write = asyncio.create_task(client.post("/movements", json=SALE))
    await rule.wait_for_hits_async(1)
    assert (await client.get("/stock/apples")).json() == 10
    assert not write.done()

    rule.remove()
    assert (await write).status_code == 202
    await ottla.wait_until_caught_up_async("warehouse")
    assert (await client.get("/stock/apples")).json() == 9
