"""The client's side of the line protocol, which cmd/interop/doc.go describes."""

import hashlib
import os
import sys
import threading
import traceback
from collections.abc import Callable
from typing import NoReturn

BOOTSTRAP = sys.argv[1]
TOPIC = sys.argv[2]
GROUP = sys.argv[3]
METADATA_AGE_MS = int(sys.argv[4])
GROUP_PROTOCOL = sys.argv[5] if len(sys.argv) > 5 else None

# Stands for a missing key or value.
NULL = "-"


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


def crash(error: BaseException | None) -> NoReturn:
    """Ends the process, as an unhandled error would end an application."""
    traceback.print_exception(error)
    os._exit(1)


def serve(
    send: Callable[[str, bytes | None, bytes], None], consume: Callable[[str, list[int], threading.Event], None]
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
            case ["send", producer, key, size]:
                send(producer, None if key == NULL else key.encode(), os.urandom(int(size)))
            case ["join" | "read", member, *offsets]:
                members.append(threading.Thread(target=consume, args=(member, list(map(int, offsets)), leaving)))
                members[-1].start()
            case ["leave"]:
                leaving.set()
                while members:
                    members.pop().join()
                leaving.clear()
                emit("left")
            case _:
                raise ValueError(f"unknown command: {line!r}")
    os._exit(0)
