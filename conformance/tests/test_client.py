"""Tests Ottla's client library and commands on three Apache Kafka nodes, and in groups with other clients."""

import pytest

from harness import agents, install
from harness.client.groups import MixedGroup
from harness.client.runner import Runner, list_tests

pytestmark = [pytest.mark.client, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

AGENTS = ["java", "confluent-kafka"]
# The first member of a classic group remains its leader. Each client joins first in one of these orders, so each gets
# to compute the assignments for the other two.
JOIN_ORDERS = [["ottla", *AGENTS], ["java", "ottla", "confluent-kafka"], ["confluent-kafka", "java", "ottla"]]
# A strategy of `None` selects the consumer protocol (KIP-848), which has no leader.
GROUPS = [
    *((strategy, order) for strategy in ("range", "roundrobin", "cooperative-sticky") for order in JOIN_ORDERS),
    (None, JOIN_ORDERS[0]),
    (None, JOIN_ORDERS[-1]),
]
GROUP_IDS = [f"{strategy or 'consumer'}-{order[0]}-first" for strategy, order in GROUPS]


@pytest.mark.needs("cargo")
@pytest.mark.parametrize("is_exclusive", [False, True], ids=["concurrent", "exclusive"])
def test_rust_tests_on_kafka(kafka, directory, options, is_exclusive):
    names = [name for name in list_tests(options.client_tests) if ("::exclusive_" in name) == is_exclusive]
    if options.client_tests and not names:
        pytest.skip("--client-tests selects none of these")
    assert names
    flags = ["--test-threads=1"] if is_exclusive else []
    with Runner(directory, "kafka") as runner:
        runner.start_cluster()
        status = runner.run_tests(names, *flags)
        assert status == 0, "see the output of `cargo test`"


@pytest.fixture(scope="module", params=["kafka", "ottla"], ids=["on_kafka", "on_ottla"])
def shared_runner(request, run_dir):
    install.install(AGENTS)
    with Runner(run_dir / "client" / request.param, request.param) as runner:
        runner.start_cluster()
        yield runner


@pytest.mark.parametrize(("strategy", "order"), GROUPS, ids=GROUP_IDS)
def test_mixed_group(shared_runner, directory, cleanup, strategy, order):
    clients = {}
    for name in AGENTS:
        clients[name] = agents.start(name, shared_runner.cluster.bootstrap, directory / f"{name}.log")
        cleanup.callback(clients[name].close)
    group = MixedGroup(shared_runner, clients, strategy, order)
    cleanup.callback(group.kill)
    group.run()
