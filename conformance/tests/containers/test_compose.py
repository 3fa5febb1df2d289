"""Runs Ottla's Compose file, and files that are written for other Kafka images."""

import os
import pathlib

import pytest

from harness.containers import records
from harness.containers.docker import COMPAT_IMAGE
from harness.deploy.containers import DEPLOY_DIR, TIMEOUT
from harness.paths import run

from . import MARKS

pytestmark = MARKS

FILES = pathlib.Path(__file__).with_name("compose")


@pytest.mark.parametrize(
    ("file", "bootstrap", "declared_topic"),
    [
        pytest.param(DEPLOY_DIR / "compose" / "compose.yaml", "localhost:19091", None, id="ottla"),
        pytest.param(FILES / "apache.yaml", "localhost:29092", None, id="apache"),
        pytest.param(FILES / "confluent.yaml", "localhost:9092", '"orders" with 3 partitions', id="confluent"),
        pytest.param(FILES / "bitnami.yaml", "localhost:9094", None, id="bitnami"),
    ],
)
def test_records_survive_down(directory, file, bootstrap, declared_topic):
    """Produces records, replaces all containers, and consumes the records."""

    def compose(*args):
        options = ["--file", file, "--project-directory", directory]
        return run("docker-compose", *options, *args, env=os.environ | {"KAFKA_IMAGE": COMPAT_IMAGE}, timeout=TIMEOUT)

    compose("up", "--wait")
    if declared_topic:
        metadata = run("kcat", "-b", bootstrap, "-L", timeout=TIMEOUT)
        assert declared_topic in metadata, f"the init container has not created its topic:\n{metadata}"
    records.produce(bootstrap)
    compose("stop")
    statuses = compose("ps", "--all", "--format", "{{.ExitCode}}").split()
    assert {*statuses} == {"0"}, f"the containers have exited with {statuses} after SIGTERM"
    compose("down")
    compose("up", "--wait")
    records.consume(bootstrap)
