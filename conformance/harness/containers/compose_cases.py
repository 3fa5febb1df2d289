"""The cases that run Compose files."""

import functools
import os
import pathlib

from ..deploy.containers import DEPLOY_DIR, TIMEOUT, expect
from ..paths import run
from . import records
from .docker import COMPAT_IMAGE

FILES = pathlib.Path(__file__).with_name("compose")


def survives_down(file, bootstrap, directory, declared_topic=None):
    """Produces records, replaces all containers, and consumes the records."""

    def compose(*args):
        options = ["--file", file, "--project-directory", directory]
        return run("docker-compose", *options, *args, env=os.environ | {"KAFKA_IMAGE": COMPAT_IMAGE}, timeout=TIMEOUT)

    compose("up", "--wait")
    if declared_topic:
        metadata = run("kcat", "-b", bootstrap, "-L", timeout=TIMEOUT)
        expect(declared_topic in metadata, f"the init container has not created its topic:\n{metadata}")
    records.produce(bootstrap)
    compose("stop")
    statuses = compose("ps", "--all", "--format", "{{.ExitCode}}").split()
    expect({*statuses} == {"0"}, f"the containers have exited with {statuses} after SIGTERM")
    compose("down")
    compose("up", "--wait")
    records.consume(bootstrap)


CASES = {
    "compose/ottla": functools.partial(survives_down, DEPLOY_DIR / "compose" / "compose.yaml", "localhost:19091"),
    "compose/apache": functools.partial(survives_down, FILES / "apache.yaml", "localhost:29092"),
    "compose/confluent": functools.partial(
        survives_down, FILES / "confluent.yaml", "localhost:9092", declared_topic='"orders" with 3 partitions'
    ),
    "compose/bitnami": functools.partial(survives_down, FILES / "bitnami.yaml", "localhost:9094"),
}
