"""Kills brokers and a transactional application, and checks that each output is committed exactly once."""

import functools

import pytest

from harness.cluster import faults
from harness.cluster.driver import Violations
from harness.exactly_once.connect import Connect
from harness.exactly_once.copier import Copier
from harness.exactly_once.processors import Flink, Streams
from harness.exactly_once.runner import Runner, combined_nodes

pytestmark = [pytest.mark.exactly_once, pytest.mark.needs("java", "mvn")]

OTTLA = ["ottla"] * 3
MIXED = ["ottla", "kafka", "ottla"]
FLINK_INCREMENTING = functools.partial(Flink, naming_strategy="INCREMENTING")
FLINK_POOLING = functools.partial(Flink, naming_strategy="POOLING")


@pytest.mark.parametrize(
    ("application", "kinds", "transaction_version"),
    [
        pytest.param(Copier, OTTLA, None, id="copier", marks=pytest.mark.conformance),
        pytest.param(Copier, MIXED, None, id="copier-mixed", marks=pytest.mark.soak),
        pytest.param(Copier, MIXED, 1, id="copier-mixed-version-1", marks=pytest.mark.soak),
        pytest.param(Streams, OTTLA, None, id="streams", marks=pytest.mark.soak),
        pytest.param(FLINK_INCREMENTING, OTTLA, None, id="flink-incrementing", marks=pytest.mark.soak),
        pytest.param(FLINK_POOLING, OTTLA, None, id="flink-pooling", marks=pytest.mark.soak),
        pytest.param(Connect, OTTLA, None, id="connect", marks=pytest.mark.soak),
    ],
)
def test_application(kafka, directory, application, kinds, transaction_version):
    with Runner(directory, application, combined_nodes(directory, kinds)) as runner:
        runner.start_cluster(transaction_version)
        runner.start_application()
        runner.application.check_coverage()
        for node in runner.cluster.brokers:
            faults.kill(runner, node)
            runner.recover(f"kill {node}")
        runner.kill_application()
        runner.kill_application_and_coordinator()
        runner.verify()


@pytest.mark.soak
def test_checks_detect_aborted_records(kafka, directory):
    with Runner(directory, Copier, combined_nodes(directory, OTTLA)) as runner:
        runner.start_cluster()
        with pytest.raises(Violations, match="duplicate"):
            runner.start_application("read_uncommitted")
            runner.kill_application()
            runner.verify()
