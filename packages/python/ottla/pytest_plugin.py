"""The fixtures that pytest loads through this package's entry point."""

from collections.abc import Iterator

import pytest

from ._cluster import Cluster


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", 'ottla_reset(kind): the reset of the ottla fixture: "default", "full" or "none"')


@pytest.fixture(scope="session")
def ottla_cluster() -> Iterator[Cluster]:
    """The cluster that all tests share. Override this fixture to start it with other options."""
    with Cluster() as cluster:
        yield cluster


@pytest.fixture
def ottla(ottla_cluster: Cluster, request: pytest.FixtureRequest) -> Cluster:
    """The shared cluster, reset for this test. The marker `ottla_reset` chooses a "full" reset, or "none"."""
    marker = request.node.get_closest_marker("ottla_reset")
    if marker is None or marker.args == ("default",):
        ottla_cluster.reset()
    elif marker.args == ("full",):
        ottla_cluster.reset(full=True)
    elif marker.args != ("none",):
        raise ValueError('the marker ottla_reset takes one positional argument: "default", "full" or "none"')
    return ottla_cluster
