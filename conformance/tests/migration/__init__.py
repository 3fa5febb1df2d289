"""Follows docs/operate/migrate.md under transactional load, with the newest patch of each Apache Kafka release."""
