"""Runs the test cases that the package eventsourcing ships, with the recorders of event_store."""

import os
from typing import override
from unittest.mock import patch

from eventsourcing.persistence import AggregateRecorder, ApplicationRecorder
from eventsourcing.tests import application, persistence  # unittest would run classes that are imported by name.

from event_store import Factory


class TestAggregateRecorder(persistence.AggregateRecorderTestCase):
    @override
    def create_recorder(self) -> AggregateRecorder:
        return Factory({}).aggregate_recorder()


class TestApplicationRecorder(persistence.ApplicationRecorderTestCase[ApplicationRecorder]):
    @override
    def create_recorder(self) -> ApplicationRecorder:
        return Factory({}).application_recorder()


class TestNonInterleaving(persistence.NonInterleavingNotificationIDsBaseCase):
    @override
    def create_recorder(self) -> ApplicationRecorder:
        return Factory({}).application_recorder()


class TestExampleApplication(application.ExampleApplicationTestCase):
    expected_factory_topic = "event_store:Factory"

    @override
    def setUp(self) -> None:
        self.enterContext(patch.dict(os.environ, PERSISTENCE_MODULE=self.expected_factory_topic))
