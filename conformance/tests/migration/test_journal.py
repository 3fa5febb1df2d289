"""Apache Kafka cannot read Ottla's journal, so it must not start on a log directory that has one."""

import pytest

from harness.brokers import is_serving, ottla_binary
from harness.cluster.driver import Driver
from harness.exactly_once.runner import SINGLE_NODE_SETTINGS, combined_nodes
from harness.paths import run, wait_until

pytestmark = [pytest.mark.migration, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

VALUES = [f"record-{number}" for number in range(1000)]


def test_kafka_starts_only_after_a_clean_shutdown(kafka, directory):
    cluster = combined_nodes(directory, ["kafka"], SINGLE_NODE_SETTINGS)
    [node] = cluster.nodes

    def ottla(*arguments):
        return run(ottla_binary(), *arguments, "--quiet", "--bootstrap", cluster.bootstrap)

    def start(kind):
        node.kind = kind
        cluster.configure(node)
        node.start()

    with Driver(directory, cluster) as runner:
        node.format_storage(cluster.id, lambda *args: runner.tool("kafka-storage", *args))
        start("ottla")
        runner.wait(cluster.check_balanced, "during startup")
        # The first flushed write makes the node create its journal, in the background.
        ottla("produce", "orders", "--create", VALUES[0])
        wait_until((node.data / "ottla.journal").exists, "there is no journal")
        ottla("produce", "orders", *VALUES[1:])
        node.kill()

        log_length = len(node.log())
        start("kafka")
        wait_until(lambda: node.process.poll() is not None or is_serving(node.port), "Kafka neither exits nor serves")
        assert node.process.poll() not in (None, 0), "Kafka has accepted the directory"
        assert f"Found directory {node.data}/ottla" in node.log()[log_length:]

        start("ottla")
        runner.wait(cluster.check_balanced, "after Kafka's attempt")
        node.stop()

        start("kafka")
        runner.wait(cluster.check_balanced, "after the clean shutdown")
        assert ottla("consume", "orders", "--exit-at-end").split() == VALUES
