"""Produces and consumes with kcat, through a container's published port."""

import subprocess

from ..deploy.containers import TIMEOUT
from ..paths import run

TOPIC = "orders"
RECORDS = ["first", "second", "third"]


def produce(bootstrap):
    run("kcat", "-b", bootstrap, "-P", "-t", TOPIC, input="\n".join(RECORDS), timeout=TIMEOUT)


def consume(bootstrap):
    """Expects a new group to read exactly the records of one `produce`."""
    command = ["kcat", "-b", bootstrap, "-X", "auto.offset.reset=earliest", "-e", "-G", "billing", TOPIC]
    result = subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT)
    assert sorted(result.stdout.split()) == RECORDS, f"the group read {result.stdout.split()}:\n{result.stderr}"
