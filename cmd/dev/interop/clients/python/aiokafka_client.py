"""Drives aiokafka. All producers and consumers share one event loop, which runs in its own thread."""

import asyncio
import logging
import threading

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition
from aiokafka.errors import KafkaError

import protocol

config: dict[str, object] = {"bootstrap_servers": protocol.BOOTSTRAP}
if protocol.METADATA_AGE_MS:
    config["metadata_max_age_ms"] = protocol.METADATA_AGE_MS
producers: dict[str, AIOKafkaProducer] = {}


async def send(name: str, key: bytes | None, value: bytes) -> None:
    if name not in producers:
        # The library has no setting for retries.
        producers[name] = AIOKafkaProducer(**config, **protocol.keywords("client.id"))
        await producers[name].start()
    try:
        future = await producers[name].send(protocol.TOPIC, value, key)
    except KafkaError as error:
        protocol.report_send(key, error)
        return
    future.add_done_callback(lambda done: protocol.report_send(key, done.exception()))


async def consume(member: str, offsets: list[int], leaving: threading.Event) -> None:
    topics, group = ([], None) if offsets else ([protocol.TOPIC], protocol.GROUP)
    settings = protocol.keywords("client.id", "isolation.level")
    async with AIOKafkaConsumer(*topics, group_id=group, **config, **settings) as consumer:
        if offsets:
            partitions = [TopicPartition(protocol.TOPIC, p) for p in range(len(offsets))]
            consumer.assign(partitions)
            for partition, offset in zip(partitions, offsets, strict=True):
                consumer.seek(partition, offset)
        while not leaving.is_set():
            for records in (await consumer.getmany(timeout_ms=1000)).values():
                for record in records:
                    protocol.report_record(member, record.partition, record.offset, record.key, record.value)


async def copy(output: str) -> None:
    reading = {"isolation_level": "read_committed", "enable_auto_commit": False, "auto_offset_reset": "earliest"}
    async with (
        AIOKafkaProducer(transactional_id=protocol.GROUP, **config) as producer,
        AIOKafkaConsumer(protocol.TOPIC, group_id=protocol.GROUP, **reading, **config) as consumer,
    ):
        while True:
            await transact(consumer, producer, output)


async def transact(consumer: AIOKafkaConsumer, producer: AIOKafkaProducer, output: str) -> None:
    batches = await consumer.getmany(timeout_ms=1000, max_records=protocol.TRANSACTION_RECORDS)
    if not batches:
        return
    await producer.begin_transaction()
    await asyncio.gather(*[await producer.send(output, r.value, r.key) for batch in batches.values() for r in batch])
    offsets = {partition: records[-1].offset + 1 for partition, records in batches.items()}
    await producer.send_offsets_to_transaction(offsets, protocol.GROUP)
    if await asyncio.to_thread(protocol.prepared):
        await producer.commit_transaction()
        protocol.emit("committed")
        return
    await producer.abort_transaction()
    protocol.emit("aborted")
    for partition, records in batches.items():
        consumer.seek(partition, records[0].offset)


logging.basicConfig(level=logging.INFO, format="%(asctime)s %(name)s %(message)s")
loop = asyncio.new_event_loop()
threading.Thread(target=loop.run_forever).start()
protocol.serve(
    lambda name, key, value: asyncio.run_coroutine_threadsafe(send(name, key, value), loop).result(),
    lambda member, offsets, leaving: asyncio.run_coroutine_threadsafe(consume(member, offsets, leaving), loop).result(),
    lambda output: asyncio.run_coroutine_threadsafe(copy(output), loop).result(),
)
