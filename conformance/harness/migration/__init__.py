"""Follows the migration guide with real Apache Kafka clusters."""
