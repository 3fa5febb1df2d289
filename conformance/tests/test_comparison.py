"""Runs real clients, Kafka's tools and raw requests, and compares their traces with those of Apache Kafka.

The cases mostly wait, and many span one crash of their shared broker. A fixture therefore runs all selected cases
concurrently, and each test then compares the trace of one case.
"""

import pytest

from harness import brokers, expected, install, stages
from harness.replicated import ReplicatedBroker

from .selection import selected_params

pytestmark = [pytest.mark.conformance, pytest.mark.needs("go", "java", "kcat", "mvn", "node")]

# The expected results were recorded from a single broker. These cases differ in a cluster and are skipped.
SINGLE_NODE_ONLY = {
    "kafkajs/group/restart": "spans a leader change, after which kafkajs resends acked records with new sequences",
    "tools/kafka-broker-api-versions": "lists every broker",
    "tools/kafka-compaction": "prints a replica assignment, and produces to node 1 even if it is not the leader",
    "tools/kafka-dump-metadata": "prints a replica assignment",
    "tools/kafka-log-dirs": "lists every broker",
    "tools/kafka-topics": "prints replica assignments, and expects replication factor 2 to be rejected",
    "wire/CreatePartitions": "assigns one replica to each new partition",
    "wire/CreateTopics": "expects replication factor 2 to be rejected",
    "wire/DescribeCluster": "lists every broker",
    "wire/DescribeTopicPartitions": "lists replicas",
    "wire/Metadata": "lists every broker and replica",
}


@pytest.fixture(scope="module")
def single_node_traces(request, run_dir, options):
    cases = selected_params(request, "case")
    install.install(stages.clients_of(cases))
    return stages.run(cases, brokers.Broker(run_dir / "comparison" / "single_node", options.broker))


@pytest.fixture(scope="module")
def three_node_traces(request, run_dir, options):
    if options.broker == "kafka":
        pytest.skip("Apache Kafka's results are those of a single node")
    cases = [case for case in selected_params(request, "case") if case not in SINGLE_NODE_ONLY]
    install.install(stages.clients_of(cases))
    return stages.run(cases, ReplicatedBroker(run_dir / "comparison" / "three_nodes", 3))


def single_node_cases():
    """`cargo xtask check` leaves out the clients' newest releases, because it would have to build them too."""
    return [pytest.param(case, marks=[pytest.mark.soak] if "-newest" in case else []) for case in stages.all_cases()]


@pytest.mark.parametrize("case", single_node_cases())
def test_single_node(single_node_traces, case, options):
    trace = single_node_traces[case]
    if options.record:
        expected.write(case, trace)
    expected.compare(case, trace)


@pytest.mark.soak
@pytest.mark.parametrize("case", stages.all_cases())
def test_three_nodes(three_node_traces, case):
    if case in SINGLE_NODE_ONLY:
        pytest.skip(f"{case} {SINGLE_NODE_ONLY[case]}")
    expected.compare(case, three_node_traces[case])
