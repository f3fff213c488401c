apiVersion: v2
name: troupe
description: A Kafka-compatible commit log
type: application
kubeVersion: ">=1.28.0-0"
# `make packages` replaces both versions with the release's.
version: 0.0.0-development
appVersion: 0.0.0-development
