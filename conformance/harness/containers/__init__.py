"""A private Docker daemon, and the Testcontainers modules."""
