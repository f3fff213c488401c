"""A client for Troupe's HTTP routes, with new topics that have an index by key."""

import json
import os
import random
import time
import uuid
from collections.abc import Iterator, Mapping
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPConnection
from typing import Any
from urllib.parse import quote

from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic

BOOTSTRAP = os.environ["KAFKA_BOOTSTRAP"]
LISTENERS = os.environ["REST_LISTENERS"].split(",")
TIMEOUT = 60

type Json = dict[str, Any]


class StatusError(Exception):
    def __init__(self, status: int, body: Json) -> None:
        super().__init__(f"{status}: {body}")
        self.status = status
        self.name = body["error"]


def request(method: str, path: str, body: str | None = None, headers: Mapping[str, str] | None = None) -> Json:
    """Sends a request to a random broker. It must be safe to repeat, which happens after a 503."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        with closing(HTTPConnection(random.choice(LISTENERS), timeout=TIMEOUT)) as connection:
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            result: Json = json.load(response)
        if response.status == HTTPStatus.OK:
            return result
        if response.status != HTTPStatus.SERVICE_UNAVAILABLE or time.monotonic() > deadline:
            raise StatusError(response.status, result)
        time.sleep(float(response.getheader("Retry-After", "1")))


class IndexedTopic:
    """Creates a topic with a random name."""

    def __init__(self, partitions: int, partitioner: str = "java") -> None:
        self.name = f"keys-{uuid.uuid4()}"
        admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
        topic = NewTopic(self.name, partitions, len(LISTENERS), config={"key.index": partitioner})
        admin.create_topics([topic])[self.name].result(TIMEOUT)

    def _key_path(self, key: str) -> str:
        return f"/v1/topics/{self.name}/keys/{quote(key, safe='')}"

    def newest(self, key: str) -> Json | None:
        try:
            return request("GET", self._key_path(key))
        except StatusError as error:
            if error.name == "UNKNOWN_KEY":
                return None
            raise

    def history(self, key: str, *, newest_first: bool = False) -> Iterator[Json]:
        order, bound = ("newest", "before") if newest_first else ("oldest", "after")
        position = ""
        while True:
            page = request("GET", f"{self._key_path(key)}/records?order={order}{position}")
            if not page["complete"]:
                raise RuntimeError(f"the history of {key} is incomplete")
            yield from page["records"]
            if page["end"]:
                return
            position = f"&{bound}={page['next']}"

    def append(self, key: str, values: list[str], version: int | None) -> int:
        """Appends if the key has that version, or is new, and returns the next version."""
        headers = {"If-None-Match": "*"} if version is None else {"If-Match": str(version)}
        headers["Idempotency-Key"] = str(uuid.uuid4())
        body = "\n".join(json.dumps({"value": value}) for value in values)
        return int(request("POST", f"{self._key_path(key)}/records?format=json", body, headers)["version"])

    def scan(self, first: int = 0, page_size: int = 1000) -> Iterator[Json]:
        """Yields all records, except those of partition 0 before an offset, which must not be beyond its end."""
        position = f"0:{first}"
        while True:
            page = request("GET", f"/v1/topics/{self.name}/records?from={position}&limit={page_size}")
            yield from page["records"]
            if page["end"]:
                return
            position = page["cursor"]

    def end(self) -> int:
        """Returns the end offset of partition 0."""
        return int(request("GET", f"/topics/{self.name}/partitions/0/offsets")["end_offset"])
