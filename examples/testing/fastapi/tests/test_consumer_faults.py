"""The consumer continues after a failure, and counts each movement once."""

from httpx import AsyncClient
from ottla import Cluster

DELIVERY = {"id": "delivery", "product": "apples", "quantity": 5}


async def test_a_commit_fails(client: AsyncClient, ottla: Cluster) -> None:
    rule = ottla.add_rule("error", api="OffsetCommit", group="warehouse", error="REBALANCE_IN_PROGRESS", times=1)

    await client.post("/movements", json=DELIVERY)
    await ottla.wait_until_caught_up_async("warehouse")

    assert rule.hits() == 1
    assert (await client.get("/stock/apples")).json() == 15


async def test_the_session_expires(client: AsyncClient, ottla: Cluster) -> None:
    ottla.evict_member("warehouse")
    await ottla.wait_until_assigned_async("warehouse")

    await client.post("/movements", json=DELIVERY)
    await ottla.wait_until_caught_up_async("warehouse")

    assert (await client.get("/stock/apples")).json() == 15


async def test_the_broker_crashes(client: AsyncClient, ottla: Cluster) -> None:
    ottla.kill_node(1)
    ottla.start_node(1)

    await client.post("/movements", json=DELIVERY)
    await ottla.wait_until_caught_up_async("warehouse")

    assert (await client.get("/stock/apples")).json() == 15
