"""The fixtures that pytest loads through this package's entry point."""

from collections.abc import Iterator

import pytest

from ._cluster import Cluster


@pytest.fixture(scope="session")
def ottla_cluster() -> Iterator[Cluster]:
    """The cluster that all tests share. Override this fixture to start it with other options."""
    with Cluster() as cluster:
        yield cluster


@pytest.fixture
def ottla(ottla_cluster: Cluster) -> Cluster:
    """The shared cluster, reset for this test."""
    ottla_cluster.reset()
    return ottla_cluster
