"""A worker of a share group. The runner's doc.go describes its arguments and its output."""

import os
import sys
import time

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer


def report(line: str) -> None:
    """Print a line with one write, because all workers append to the same file."""
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def work(consumer: ShareConsumer, pause: float) -> None:
    accepted = []
    for message in consumer.poll(1):
        if message.error():
            print("poll:", message.error(), file=sys.stderr)
            continue
        delivery, value = f"{message.offset()} {message.delivery_count()}", (message.value() or b"").decode()
        report(f"received {delivery} librdkafka {value}")
        time.sleep(pause)
        if '" 404 ' in value:
            consumer.acknowledge(message, AcknowledgeType.RELEASE)
            continue
        report(f"processed {delivery}")
        consumer.acknowledge(message, AcknowledgeType.ACCEPT)
        accepted.append(delivery)
    results = consumer.commit_sync()
    if results and all(error is None for error in results.values()):
        for delivery in accepted:
            report(f"confirmed {delivery}")
    elif accepted:
        print("acknowledge:", results, file=sys.stderr)


def main() -> None:
    bootstrap, topic, group, pause_ms = sys.argv[1:]
    config = {"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit"}
    with ShareConsumer({**config, "max.poll.records": 10}) as consumer:
        consumer.subscribe([topic])
        while True:
            try:
                work(consumer, int(pause_ms) / 1000)
            except KafkaException as e:
                if e.args[0].fatal():
                    raise
                print(e, file=sys.stderr)


if __name__ == "__main__":
    main()
