from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
import warehouse
from fastapi import FastAPI
from httpx import ASGITransport, AsyncClient
from ottla import Cluster


@pytest.fixture(scope="session")
def ottla_cluster() -> Iterator[Cluster]:
    with Cluster(init=Path(__file__).with_name("ottla.yaml")) as cluster:
        yield cluster


@pytest.fixture(scope="session")
async def app(ottla_cluster: Cluster) -> AsyncIterator[FastAPI]:
    """The application, whose producer and consumer stay open for all tests."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("KAFKA_BOOTSTRAP_SERVERS", ottla_cluster.bootstrap_servers)
        async with warehouse.lifespan(warehouse.app):
            await ottla_cluster.wait_until_assigned_async("warehouse")
            yield warehouse.app


@pytest.fixture
async def client(app: FastAPI, ottla: Cluster) -> AsyncIterator[AsyncClient]:
    """A client of the application, which has consumed only the opening stock of 10 apples."""
    await ottla.wait_until_caught_up_async("warehouse")
    async with AsyncClient(transport=ASGITransport(app), base_url="http://localhost") as client:
        yield client
    # A reset cannot remove the records that the consumer has already fetched.
    ottla.remove_rules()
    await ottla.wait_until_caught_up_async("warehouse")
    warehouse.movements.clear()
