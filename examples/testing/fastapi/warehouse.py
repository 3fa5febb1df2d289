"""A warehouse service. It writes stock movements to Kafka, and derives the stock from that topic."""

import asyncio
import logging
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
from aiokafka.errors import CommitFailedError, KafkaError
from fastapi import FastAPI, HTTPException
from pydantic import BaseModel, ValidationError

logger = logging.getLogger(__name__)


class Movement(BaseModel):
    id: str
    product: str
    quantity: int


# Stands in for a database table. Its key is the movement's id, so a second delivery changes nothing.
movements: dict[str, Movement] = {}


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    servers = os.environ["KAFKA_BOOTSTRAP_SERVERS"]
    app.state.producer = AIOKafkaProducer(bootstrap_servers=servers, acks="all")
    consumer = AIOKafkaConsumer(
        "movements",
        bootstrap_servers=servers,
        group_id="warehouse",
        auto_offset_reset="earliest",
        enable_auto_commit=False,
        heartbeat_interval_ms=500,
    )
    async with app.state.producer, consumer:
        task = asyncio.create_task(store_movements(consumer))
        yield
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def store_movements(consumer: AIOKafkaConsumer) -> None:
    async for record in consumer:
        try:
            movement = Movement.model_validate_json(record.value)
            movements[movement.id] = movement
        except ValidationError:
            logger.warning("Skipped an invalid record at offset %d of partition %d", record.offset, record.partition)
        try:
            await consumer.commit()
        except CommitFailedError:
            logger.warning("The group is rebalancing, so the record will be delivered again")


app = FastAPI(lifespan=lifespan)


@app.post("/movements", status_code=202)
async def add_movement(movement: Movement) -> None:
    value = movement.model_dump_json().encode()
    try:
        await app.state.producer.send_and_wait("movements", value, key=movement.product.encode())
    except KafkaError as error:
        raise HTTPException(503, "The movement may not have been stored. Send it again.") from error


@app.get("/stock/{product}")
async def get_stock(product: str) -> int:
    return sum(movement.quantity for movement in movements.values() if movement.product == product)
