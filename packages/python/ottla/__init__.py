"""Starts a temporary Kafka-compatible cluster for tests, and injects faults into it."""

from ._cluster import Cluster, Node
from ._error import OttlaError
from ._faults import Rule

__all__ = ["Cluster", "Node", "OttlaError", "Rule"]
