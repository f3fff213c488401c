"""Reads the stream at the first URL, and posts the values to the second."""

import sys
import time

import httpx
from httpx_sse import connect_sse

stream, judge = sys.argv[1:]
headers: dict[str, str] = {}
with httpx.Client(timeout=60, trust_env=False) as client:
    while True:  # httpx-sse leaves reconnecting to its caller
        try:
            with connect_sse(client, "GET", stream, headers=dict(headers)) as source:
                for event in source.iter_sse():
                    if event.event == "message":
                        client.post(judge, content=event.json()["value"])
                    if event.id:
                        headers["Last-Event-ID"] = event.id
        except httpx.TransportError as error:
            print(error, file=sys.stderr)
        time.sleep(1)
