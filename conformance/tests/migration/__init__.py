"""Follows docs/migrating.md under transactional load, with the newest patch of each Apache Kafka release."""
