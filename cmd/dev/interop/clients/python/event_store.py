"""A persistence module for the package eventsourcing. An aggregate is a key, and an event is a record."""

import json
from base64 import b64decode, b64encode
from collections.abc import Sequence
from http import HTTPStatus
from itertools import islice, pairwise, takewhile
from typing import Any, Never, override
from uuid import UUID

from eventsourcing.persistence import (
    AggregateRecorder,
    ApplicationRecorder,
    InfrastructureFactory,
    IntegrityError,
    Notification,
    ProgrammingError,
    StoredEvent,
    TrackingRecorder,
)

from indexed_topic import IndexedTopic, Json, StatusError


def encode(event: StoredEvent) -> str:
    state = b64encode(event.state).decode()
    return json.dumps({"version": event.originator_version, "topic": event.topic, "state": state})


def decode(record: Json) -> StoredEvent:
    value = json.loads(record["value"])
    return StoredEvent(UUID(record["key"]), value["version"], value["topic"], b64decode(value["state"]))


class KeyedRecorder(AggregateRecorder):
    def __init__(self, topic: IndexedTopic) -> None:
        self.topic = topic

    def append(self, events: Sequence[StoredEvent]) -> Sequence[int]:
        """Stores events atomically, and returns their offsets. An aggregate's versions must rise."""
        if not events:
            return []
        key = str(events[0].originator_id)
        if any(str(event.originator_id) != key for event in events):
            raise ProgrammingError("only the events of one aggregate can be stored atomically")
        last = self.topic.newest(key)
        known = [decode(last), *events] if last else events
        if any(a.originator_version >= b.originator_version for a, b in pairwise(known)):
            raise IntegrityError(f"{key} has one of these versions, or a later one")
        try:
            offset = self.topic.append(key, [encode(event) for event in events], last["version"] if last else None)
        except StatusError as error:
            if error.status == HTTPStatus.PRECONDITION_FAILED:
                raise IntegrityError(f"{key} has changed") from error
            raise
        return range(offset + 1 - len(events), offset + 1)

    @override
    def insert_events(self, stored_events: Sequence[StoredEvent], **kwargs: Any) -> Sequence[int] | None:
        self.append(stored_events)
        return None

    @override
    def select_events(
        self,
        originator_id: UUID | str,
        *,
        gt: int | None = None,
        lte: int | None = None,
        desc: bool = False,
        limit: int | None = None,
    ) -> Sequence[StoredEvent]:
        def wanted(event: StoredEvent) -> bool:
            return (gt is None or event.originator_version > gt) and (lte is None or event.originator_version <= lte)

        events = map(decode, self.topic.history(str(originator_id), newest_first=desc))
        return list(islice(filter(wanted, events), limit))


class OrderedRecorder(KeyedRecorder, ApplicationRecorder):
    """Needs a topic with one partition. A notification's ID is its offset plus 1."""

    @override
    def insert_events(self, stored_events: Sequence[StoredEvent], **kwargs: Any) -> Sequence[int] | None:
        return [offset + 1 for offset in self.append(stored_events)]

    @override
    def select_notifications(
        self,
        start: int | None,
        limit: int,
        stop: int | None = None,
        topics: Sequence[str] = (),
        *,
        inclusive_of_start: bool = True,
    ) -> Sequence[Notification]:
        first = 0 if start is None else max(start - 1 if inclusive_of_start else start, 0)
        if first >= self.topic.end():
            return []
        records = self.topic.scan(first, min(limit, 1000))
        records = takewhile(lambda record: stop is None or record["offset"] < stop, records)
        found = (Notification(**vars(decode(record)), id=record["offset"] + 1) for record in records)
        return list(islice((n for n in found if not topics or n.topic in topics), limit))

    @override
    def max_notification_id(self) -> int | None:
        return self.topic.end() or None

    @override
    def subscribe(self, gt: int | None = None, topics: Sequence[str] = ()) -> Never:
        raise NotImplementedError


class Factory(InfrastructureFactory[TrackingRecorder]):
    """Gives each recorder a new topic. It has no recorders for a reader's position."""

    @override
    def aggregate_recorder(self, purpose: str = "events") -> AggregateRecorder:
        return KeyedRecorder(IndexedTopic(partitions=6))

    @override
    def application_recorder(self) -> ApplicationRecorder:
        return OrderedRecorder(IndexedTopic(partitions=1))

    @override
    def tracking_recorder(self, tracking_recorder_class: type[TrackingRecorder] | None = None) -> Never:
        raise NotImplementedError

    @override
    def process_recorder(self) -> Never:
        raise NotImplementedError
