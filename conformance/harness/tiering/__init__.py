"""Tests tiered storage with Apache Kafka and an S3 server, and restores clusters from their backups."""
