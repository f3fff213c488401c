"""Bills each order in the topic "orders" at least once.

With --commit-first it has a common bug: it commits a batch before it has done the work, so a crash
loses the rest of the batch. `troupe-sim serve` finds that; see docs/reference/CHECKS.md.
"""

import argparse
import os
import sys
import time

from confluent_kafka import Consumer, KafkaException, Message


def bill(order: Message) -> None:
    time.sleep(0.015)  # a call to a payment service
    # This line tells troupe-sim that the work is done.
    print(f"processed {order.topic()} {order.partition()} {order.offset()}", flush=True)


def commit(consumer: Consumer) -> None:
    """Commits the offsets of everything that consume has returned."""
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as error:
        # The orders will be delivered again, or the next commit will cover them.
        print(f"cannot commit: {error}", file=sys.stderr)


def poll(consumer: Consumer) -> list[Message]:
    orders = []
    for message in consumer.consume(num_messages=25, timeout=0.5):
        error = message.error()
        if error is None:
            orders.append(message)
        elif error.fatal():
            raise KafkaException(error)
        else:
            print(f"cannot consume: {error}", file=sys.stderr)
    return orders


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--commit-first", action="store_true", help="commit each batch before billing it")
    commit_first: bool = parser.parse_args().commit_first
    consumer = Consumer(
        {
            "bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"],
            "group.id": "billing",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            # After a crash the group waits this long for the dead member. The default is 45 s.
            "session.timeout.ms": 6000,
            "heartbeat.interval.ms": 1000,
        }
    )
    consumer.subscribe(["orders"])
    while True:
        orders = poll(consumer)
        if orders and commit_first:
            commit(consumer)
        for order in orders:
            bill(order)
        if orders and not commit_first:
            commit(consumer)


if __name__ == "__main__":
    main()
