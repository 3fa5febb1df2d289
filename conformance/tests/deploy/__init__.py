"""Builds the image, and runs clusters in it from the Compose file, the systemd unit and the Helm chart."""

import pytest

# All tests need all programs, because none can be installed once they are in their shared network namespace.
MARKS = [
    pytest.mark.deploy,
    pytest.mark.soak,
    pytest.mark.needs("linux", "root", "buildah", "curl", "ip", "openssl", "systemd-analyze"),
    pytest.mark.needs("docker-compose", "etcd", "helm", "kube-apiserver", "kube-controller-manager"),
]
