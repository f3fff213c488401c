"""The client's side of the line protocol, which cmd/interop/doc.go describes."""

import os
import sys
import threading
import traceback
from collections.abc import Callable
from typing import NoReturn

BOOTSTRAP = sys.argv[1]
TOPIC = sys.argv[2]
METADATA_AGE_MS = int(sys.argv[3])
GROUP_PROTOCOL = sys.argv[4] if len(sys.argv) > 4 else None


def emit(line: str) -> None:
    """Writes one event with a single system call, so that threads do not mix their lines."""
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


def report_send(key: int, error: object) -> None:
    """Reports the outcome of a send; error is None if the record was acknowledged."""
    emit(f"ack {key}" if error is None else f"fail {key} {error!r}")


def report_record(member: str, partition: int | None, offset: int | None, key: bytes | None) -> None:
    """Reports a record that a group member received."""
    emit(f"record {member} {partition} {offset} {(key or b'').decode()}")


def crash(error: BaseException | None) -> NoReturn:
    """Ends the process, as an unhandled error would end an application."""
    traceback.print_exception(error)
    os._exit(1)


def serve(send: Callable[[str, int, bytes], None], consume: Callable[[str, threading.Event], None]) -> NoReturn:
    """Executes commands until standard input ends. Each member runs consume in a thread until the event is set."""
    sys.excepthook = lambda _type, error, _traceback: crash(error)
    threading.excepthook = lambda args: crash(args.exc_value)
    members: list[threading.Thread] = []
    leaving = threading.Event()
    for line in sys.stdin:
        match line.split():
            case ["send", producer, key, size]:
                send(producer, int(key), os.urandom(int(size)))
            case ["join", member]:
                members.append(threading.Thread(target=consume, args=(member, leaving)))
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
