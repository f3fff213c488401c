"""The client's side of the line protocol, which cmd/dev/interop/doc.go describes."""

import hashlib
import os
import queue
import sys
import threading
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NoReturn

BOOTSTRAP = sys.argv[1]
TOPIC = sys.argv[2]
GROUP = sys.argv[3]
METADATA_AGE_MS = int(sys.argv[4])
GROUP_PROTOCOL = sys.argv[5] if len(sys.argv) > 5 else None

# Stands for a missing key or value.
NULL = "-"

TRANSACTION_RECORDS = 250
CALL_TIMEOUT_SECONDS = 10

# The values of the set commands, by Kafka's name for the setting.
settings: dict[str, str] = {}

decisions: queue.SimpleQueue[bool] = queue.SimpleQueue()


def keywords(*names: str) -> dict[str, object]:
    """Returns those of the named settings that were set, as keyword arguments for aiokafka and kafka-python."""
    return {name.replace(".", "_"): settings[name] for name in names if name in settings}


def emit(line: str) -> None:
    """Writes one event with a single system call, so that threads do not mix their lines."""
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def report_send(key: bytes | None, error: object) -> None:
    """Reports the outcome of a send; error is None if the record was acknowledged."""
    name = NULL if key is None else key.decode()
    emit(f"ack {name}" if error is None else f"fail {name} {error!r}")


def report_record(
    member: str, partition: int | None, offset: int | None, key: bytes | None, value: bytes | None
) -> None:
    """Reports a record that a consumer received."""
    digest = NULL if value is None else hashlib.sha256(value).hexdigest()
    emit(f"record {member} {partition} {offset} {(key or b'').decode()} {digest}")


def prepared() -> bool:
    """Reports a prepared transaction, and returns whether the runner wants it committed."""
    emit("prepared")
    return decisions.get()


def with_timeout(call: Callable[[], object]) -> None:
    """Runs a library call that may never return. Raises TimeoutError if it takes too long."""
    ThreadPoolExecutor(1).submit(call).result(CALL_TIMEOUT_SECONDS)


def keep_copying(copy: Callable[[str], None], output: str) -> None:
    """Calls copy again after each error."""
    while True:
        try:
            copy(output)
        except Exception as error:  # noqa: BLE001 - the libraries share no base class
            traceback.print_exception(error)
            emit(f"error {error!r}")
            time.sleep(1)


def crash(error: BaseException | None) -> NoReturn:
    """Ends the process, as an unhandled error would end an application."""
    traceback.print_exception(error)
    os._exit(1)


def serve(
    send: Callable[[str, bytes | None, bytes], None],
    consume: Callable[[str, list[int], threading.Event], None],
    copy: Callable[[str], None],
) -> NoReturn:
    """Executes commands until standard input ends.

    Each consumer runs consume in a thread until the event is set. It joins the group unless it is given an offset for
    each partition.
    """
    sys.excepthook = lambda _type, error, _traceback: crash(error)
    threading.excepthook = lambda args: crash(args.exc_value)
    members: list[threading.Thread] = []
    leaving = threading.Event()
    for line in sys.stdin:
        match line.split():
            case ["set", "client.id" | "client.rack" | "isolation.level" | "retries" as name, value]:
                settings[name] = value
            case ["set", "login", file]:
                for entry in Path(file).read_text().splitlines():
                    name, _, value = entry.partition("=")
                    settings[name] = value
            case ["send", producer, key, size]:
                send(producer, None if key == NULL else key.encode(), os.urandom(int(size)))
            case ["join" | "read", member, *offsets]:
                members.append(threading.Thread(target=consume, args=(member, list(map(int, offsets)), leaving)))
                members[-1].start()
            case ["copy", output]:
                threading.Thread(target=keep_copying, args=(copy, output)).start()
            case ["commit" | "abort" as decision]:
                decisions.put(decision == "commit")
            case ["leave"]:
                leaving.set()
                while members:
                    members.pop().join()
                leaving.clear()
                emit("left")
            case _:
                raise ValueError(f"unknown command: {line!r}")
    os._exit(0)
