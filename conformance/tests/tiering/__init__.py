"""Tiered storage, backups and restores, with Apache Kafka and with object stores."""
