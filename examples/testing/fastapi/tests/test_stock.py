"""The service on a healthy cluster."""

from aiokafka import AIOKafkaProducer
from httpx import AsyncClient
from ottla import Cluster


async def test_each_test_starts_with_the_opening_stock(client: AsyncClient) -> None:
    assert (await client.get("/stock/apples")).json() == 10
    assert (await client.get("/stock/pears")).json() == 0


async def test_a_sale_lowers_the_stock(client: AsyncClient, ottla: Cluster) -> None:
    await client.post("/movements", json={"id": "sale", "product": "apples", "quantity": -3})
    await ottla.wait_until_caught_up_async("warehouse")
    assert (await client.get("/stock/apples")).json() == 7


async def test_an_invalid_record_does_not_block_its_partition(client: AsyncClient, ottla: Cluster) -> None:
    async with AIOKafkaProducer(bootstrap_servers=ottla.bootstrap_servers) as producer:
        await producer.send_and_wait("movements", b"not JSON", key=b"pears")
    await client.post("/movements", json={"id": "delivery", "product": "pears", "quantity": 5})
    await ottla.wait_until_caught_up_async("warehouse", topic="movements")
    assert (await client.get("/stock/pears")).json() == 5
