"""Tests of Ottla's client library and commands on a three-node cluster, by default Apache Kafka."""
