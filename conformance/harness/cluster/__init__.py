"""Clusters of Ottla and Apache Kafka nodes, with their load, faults and checks."""
