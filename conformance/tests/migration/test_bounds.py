"""Apache Kafka deletes and compacts segments that `ottla.bounds` lists, and Ottla then takes the directory back."""

import pytest

from harness.brokers import ottla_binary
from harness.cluster.driver import Driver
from harness.exactly_once.runner import SINGLE_NODE_SETTINGS, combined_nodes
from harness.paths import run

pytestmark = [pytest.mark.migration, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

SEGMENTS = 6
SETTINGS = {
    **SINGLE_NODE_SETTINGS,
    "log.cleaner.backoff.ms": 200,
    "log.initial.task.delay.ms": 0,
    "log.retention.check.interval.ms": 200,
}
# Topic -> the config that makes Kafka remove its second segment.
TOPICS = {"expired": "retention.bytes=1", "compacted": "cleanup.policy=compact"}


@pytest.mark.parametrize("ending", ["stop", "kill"])
def test_bounds_after_kafka(kafka, directory, ending):
    cluster = combined_nodes(directory, ["kafka"], SETTINGS)
    [node] = cluster.nodes

    def ottla(*arguments, **options):
        return run(ottla_binary(), *arguments, "--quiet", "--bootstrap", cluster.bootstrap, **options)

    def records():
        return [ottla("consume", topic, "--exit-at-end").split() for topic in TOPICS]

    def switch_to(kind):
        node.kind = kind
        cluster.configure(node)
        node.start()
        runner.wait(cluster.check_balanced, f"after the switch to {kind}")

    def old_segments():
        return [it for topic in TOPICS for it in sorted((node.data / f"{topic}-0").glob("*.log"))[1:-1]]

    with Driver(directory, cluster) as runner:
        node.format_storage(cluster.id, lambda *args: runner.tool("kafka-storage", *args))
        switch_to("ottla")
        for topic in TOPICS:
            ottla("topic", "create", topic, "--partitions", 1, "--set", "segment.ms=1")
            for number in range(SEGMENTS):
                ottla("produce", topic, "--key", "key", input=f"{number}\n")
        node.stop()
        assert old_segments()
        assert all((node.data / f"{topic}-0" / "ottla.bounds").exists() for topic in TOPICS)

        switch_to("kafka")
        for topic, config in TOPICS.items():
            runner.tool("kafka-configs", "--alter", "--topic", topic, "--add-config", config)
        expected = [["5"], ["4", "5"]]
        runner.wait(lambda: old_segments() or records() != expected, "for retention and compaction")
        getattr(node, ending)()

        switch_to("ottla")
        assert not list(node.data.glob("*/*.damaged"))
        assert records() == expected
