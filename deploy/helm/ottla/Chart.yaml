apiVersion: v2
name: ottla
description: A Kafka-compatible event streaming platform
type: application
version: 0.1.0
kubeVersion: ">=1.25.0-0"
