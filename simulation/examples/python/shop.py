"""Writes an order to the topic "orders" every 20 ms, for as many seconds as its argument says."""

import os
import sys
import time

from confluent_kafka import KafkaError, Message, Producer

ORDERS_PER_SECOND = 50


def main() -> None:
    seconds = int(sys.argv[1])
    producer = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"], "enable.idempotence": True})
    errors: list[KafkaError] = []

    def delivered(error: KafkaError | None, _: Message) -> None:
        if error is not None:
            errors.append(error)

    for number in range(seconds * ORDERS_PER_SECOND):
        producer.produce("orders", key=f"order-{number}", value=b"one book", on_delivery=delivered)
        producer.poll(0)
        time.sleep(1 / ORDERS_PER_SECOND)
    producer.flush()
    if errors:
        sys.exit(f"{len(errors)} orders were not delivered: {errors[0]}")


if __name__ == "__main__":
    main()
