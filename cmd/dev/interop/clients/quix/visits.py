"""Counts the records of a topic by key with Quix Streams, exactly once, until SIGTERM or SIGINT.

Each new count is written to the topic GROUP-counts. The group is also the transactional id.
"""

import argparse

from quixstreams import Application, State
from quixstreams.kafka.configuration import ConnectionConfig

# Many commits give the changelog several records per key.
RECORDS_PER_COMMIT = 500


def count(_line: bytes, state: State[str, int]) -> int:
    visits: int = state.get("visits", 0) + 1
    state.set("visits", visits)
    return visits


def connection_property(text: str) -> tuple[str, str]:
    name, value = text.split("=", 1)
    return name, value


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("bootstrap", "topic", "group", "state_dir"):
        parser.add_argument(name)
    parser.add_argument(
        "-X",
        dest="properties",
        metavar="NAME=VALUE",
        type=connection_property,
        action="append",
        default=[],
        help="a librdkafka property for TLS or SASL, as in kcat",
    )
    parser.add_argument("--idle", type=float, default=0, metavar="SECONDS", help="exit after this time without input")
    args = parser.parse_args()
    connection = ConnectionConfig.from_librdkafka_dict({"bootstrap.servers": args.bootstrap, **dict(args.properties)})
    app = Application(
        connection,
        consumer_group=args.group,
        state_dir=args.state_dir,
        auto_offset_reset="earliest",
        processing_guarantee="exactly-once",
        commit_every=RECORDS_PER_COMMIT,
        producer_extra_config={"transactional.id": args.group},
    )
    lines = app.dataframe(app.topic(args.topic, value_deserializer="bytes"))
    lines.apply(count, stateful=True).to_topic(app.topic(f"{args.group}-counts"))
    app.run(timeout=args.idle, collect=False)


if __name__ == "__main__":
    main()
