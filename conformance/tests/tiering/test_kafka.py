"""Ottla and Apache Kafka share a tiered topic, in a directory with the layout of Aiven's plugin."""

import json

import pytest
from confluent_kafka import KafkaError, KafkaException

from harness import brokers, install
from harness.exactly_once.runner import SINGLE_NODE_SETTINGS
from harness.tiering import plugin
from harness.tiering.load import History, Writer, read
from harness.tiering.nodes import TIERED, Cluster

pytestmark = [pytest.mark.tiering, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

TOPIC, PARTITION = "tiered", "tiered-0"
SETTINGS = SINGLE_NODE_SETTINGS | {
    "rsm.config.chunk.size": 100_000,  # several chunks per segment, with batches that cross their boundaries
    "rsm.config.key.prefix": "prefix/",
}


def start(directory, cleanup, kinds, settings=()):
    """Starts a cluster in which Apache Kafka, as node 1, has the only replica of the topic."""
    install.kafka()
    settings = plugin.settings(directory / "store") | SETTINGS | dict(settings)
    cluster = cleanup.enter_context(Cluster(directory, kinds, settings)).start()
    cluster.create_topic(TOPIC, 1, 1, TIERED)
    move(cluster, 1)
    return cluster, History([(TOPIC, 0)])


def move(cluster, *replicas):
    cluster.run("partition", "move", TOPIC, "-p", 0, "--to", ",".join(map(str, replicas)), "--yes", "--no-wait")

    def check():
        states = [cluster.metadata(node)[1].get(PARTITION) for node in cluster.nodes]
        is_moved = all(it and it[1] == list(replicas) and set(it[2]) == set(replicas) for it in states)
        return not is_moved and f"the move to {replicas} has not finished; the leader, replicas and ISR are {states}"

    cluster.wait(check)
    cluster.wait(cluster.check_balanced)


def await_remote_log_metadata(cluster):
    """Apache Kafka fails remote reads with UNKNOWN_SERVER_ERROR until its metadata manager has started."""

    def check():
        try:
            read(cluster.bootstrap, [(TOPIC, 0)])
        except KafkaException as failure:
            if failure.args[0].code() != KafkaError.UNKNOWN:
                raise
            return f"Apache Kafka cannot read the remote records: {failure}"
        return None

    cluster.wait(check)


def write_and_tier(cluster, node, history, writer):
    """Writes several segments, including an aborted transaction whose marker is two segments after its records."""
    straggler = Writer(cluster.bootstrap, history, "straggler")
    writer.write(6)
    straggler.send(20)
    writer.write(22)
    straggler.end(commit=False)
    end = history.ends()[TOPIC, 0]
    writer.write(13)
    cluster.await_tiering(node, PARTITION, end + 10)
    history.compare(cluster.bootstrap)


@pytest.mark.parametrize("is_compressed", [False, True], ids=["uncompressed", "zstd"])
def test_takeover(directory, cleanup, is_compressed):
    cluster, history = start(directory, cleanup, ["kafka"], {"rsm.config.compression.enabled": is_compressed})
    node, writer = cluster.nodes[0], Writer(cluster.bootstrap, history, "writer")
    write_and_tier(cluster, node, history, writer)
    manifests = [json.loads(path.read_text()) for path in (directory / "store").rglob("*.rsm-manifest")]
    assert {it["compression"] for it in manifests} == {is_compressed}, "the plugin has ignored the compression setting"
    for kind in ("ottla", "kafka"):
        print(f"{kind} takes over")
        node.stop()
        node.kind = kind
        node.start()
        node.wait_until_serving(brokers.START_TIMEOUT, 0.2)
        cluster.wait(cluster.check_in_sync)
        if kind == "kafka":
            await_remote_log_metadata(cluster)
        history.compare(cluster.bootstrap)
        write_and_tier(cluster, node, history, writer)


def test_followers(directory, cleanup):
    cluster, history = start(directory, cleanup, ["kafka", "ottla"])
    kafka, ottla = cluster.nodes
    writer = Writer(cluster.bootstrap, history, "writer")
    write_and_tier(cluster, kafka, history, writer)
    for leader, follower in ((kafka, ottla), (ottla, kafka)):
        print(f"{follower} copies the partition from {leader}, and then leads it")
        # The follower must learn of this transaction from the leader's log, and of the producer from a snapshot.
        writer.send(10)
        move(cluster, leader.number, follower.number)
        assert follower.local_start_offset(PARTITION) > 0, f"{follower} has copied the remote records"
        move(cluster, follower.number)
        writer.end(commit=True)
        history.compare(cluster.bootstrap)
        write_and_tier(cluster, follower, history, writer)
