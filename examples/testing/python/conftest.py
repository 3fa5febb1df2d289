from collections.abc import Iterator
from pathlib import Path

import pytest
from ottla import Cluster


@pytest.fixture(scope="session")
def ottla_cluster() -> Iterator[Cluster]:
    with Cluster(init=Path(__file__).with_name("ottla.json")) as cluster:
        yield cluster
