"""Builds both images in a private Docker daemon, and runs them directly, with Testcontainers and with Compose."""

import pytest

# All tests need all programs, because none can be installed once they are in their shared network namespace.
MARKS = [
    pytest.mark.containers,
    pytest.mark.soak,
    pytest.mark.needs("linux", "root", "busybox", "docker", "dockerd", "ip", "kcat", "docker-compose"),
    pytest.mark.needs("go", "java", "mvn", "node"),
]
