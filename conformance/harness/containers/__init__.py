"""Tests of the container images with Docker, the Testcontainers modules and Compose."""
