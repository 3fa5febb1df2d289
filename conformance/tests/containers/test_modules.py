"""Starts the compat image with the Testcontainers module of each language."""

import json

import pytest

from harness.containers import records
from harness.containers.docker import wait_until_healthy
from harness.containers.modules import started
from harness.deploy.containers import TIMEOUT, request
from harness.paths import run

from . import MARKS

pytestmark = MARKS

# The modules for Python and Node.js read the tag as a version of Confluent Platform.
VARIANTS = [
    ("java", "apache", "latest"),
    ("java", "confluent", "latest"),
    ("java", "deprecated", "latest"),
    ("python", "zookeeper", "latest"),
    ("python", "kraft", "8.0.0"),
    ("node", "zookeeper", "0.1.0"),
    ("node", "kraft", "8.0.0"),
    ("go", "kraft", "latest"),
]


@pytest.mark.parametrize(("language", "variant", "tag"), VARIANTS)
def test_module(binary, directory, language, variant, tag):
    with started(directory, language, variant, tag) as (container, (bootstrap,)):
        records.produce(bootstrap)
        records.consume(bootstrap)
        key, address = "group.initial.rebalance.delay.ms", bootstrap.removeprefix("PLAINTEXT://")
        delay_ms = run(binary, "config", "get", "-b", address, "--broker", 1, key, "-o", "tsv").split()[-1]
        assert delay_ms == "0", f"{key} is {delay_ms}"
        wait_until_healthy(container)


@pytest.mark.parametrize("language", ["python"])
def test_test_mode(directory, language):
    with started(directory, language, "test-mode", "latest") as (_, (bootstrap, registry_url, fault_url)):
        metadata = run("kcat", "-b", bootstrap, "-L", timeout=TIMEOUT)
        assert '"declared" with 3 partitions' in metadata, f"the declared topic is missing:\n{metadata}"
        assert request(f"{registry_url}/subjects")[0] == 200, "the schema registry does not respond"
        rule = json.dumps({"effect": "error", "api": "Produce", "error": "NOT_ENOUGH_REPLICAS", "times": 1})
        status, body = request(f"{fault_url}/rules", data=rule.encode(), headers={"Content-Type": "application/json"})
        assert status == 201, f"the fault API responded with {status}: {body}"
        records.produce(bootstrap)
        records.consume(bootstrap)
        (rule,) = json.loads(request(f"{fault_url}/rules")[1])
        assert rule["hits"] == 1, f"the rule has not fired: {rule}"
