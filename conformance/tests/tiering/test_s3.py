"""Tiered storage, backups and restores on an S3 server."""

import json
import re
import shutil
import signal
import time

import pytest
from confluent_kafka import KafkaError, KafkaException, TopicPartition

from harness.exactly_once.runner import SINGLE_NODE_SETTINGS
from harness.tiering import store
from harness.tiering.load import COMPACTED, TIMEOUT, History, Load, Writer, consumer
from harness.tiering.nodes import SEGMENTS, TIERED, Cluster, ottla

pytestmark = [pytest.mark.tiering, pytest.mark.soak, pytest.mark.needs("weed")]

TOPICS = {
    "tiered": TIERED,
    "untiered": SEGMENTS,
    COMPACTED: SEGMENTS | {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01},
}
PARTITIONS = [(topic, index) for topic in TOPICS for index in range(2)]
SETTINGS = {
    "ottla.backup.interval.ms": 8000,
    "remote.log.manager.task.interval.ms": 2000,
    "rlmm.config.remote.log.metadata.topic.num.partitions": 3,
    "rsm.config.chunk.size": 256 << 10,
    "log.retention.check.interval.ms": 500,
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "ottla.http.security.protocol": "PLAINTEXT",
    "ottla.registry.security.protocol": "PLAINTEXT",
}
ERROR_RATE = 0.05
STORE_PROBLEMS = {"remote_storage_failing", "tiering_failing", "backup_overdue"}
USER, PASSWORD, GROUP = "alice", "correct horse", "billing"
SCHEMA = '{"type": "record", "name": "Order", "fields": [{"name": "total", "type": "int"}]}'


def new_cluster(directory, cleanup, settings, size):
    settings = SETTINGS | (SINGLE_NODE_SETTINGS if size == 1 else {}) | settings
    return cleanup.enter_context(Cluster(directory, ["ottla"] * size, settings))


def start_source(directory, cleanup, size):
    """Returns the store, its proxy, a cluster with empty topics, and a writer for them."""
    server = cleanup.enter_context(store.Server(directory))
    proxy = store.Proxy(server)
    cluster = new_cluster(directory / "source", cleanup, proxy.settings(), size).start()
    for topic, configs in TOPICS.items():
        cluster.create_topic(topic, 2, size, configs)
    return server, proxy, cluster, Writer(cluster.bootstrap, History(PARTITIONS), "writer")


def restore(cluster, *flags, statuses=(0,)):
    """Writes the data directory of the cluster's first node, and returns the command's output."""
    node, size = cluster.nodes[0], len(cluster.nodes)
    process = ottla("restore", store.URL, "--config", node.config, "--brokers", size, *flags, statuses=statuses)
    with open(node.dir / "restore.log", "a") as log:
        log.write(process.stdout + process.stderr)
    return process.stdout + process.stderr


def await_backup(cluster):
    """Waits until every node reports that the backup has all writes up to now."""
    # A commit returns before its markers are written, and so before the log has the whole transaction.
    since = time.monotonic() + 2

    def lags(node):
        elapsed = time.monotonic() - since
        return node.metric("ottla_backup_lag_seconds") >= elapsed

    cluster.wait(lambda: [f"the backup of {node} is behind" for node in cluster.nodes if lags(node)])


def await_tiering(cluster, ends):
    for node in cluster.nodes:
        for index in range(2):
            cluster.await_tiering(node, f"tiered-{index}", ends["tiered", index])


def describe(cluster):
    """Returns the metadata that a restore must keep."""
    topics = {name: cluster.run("topic", "describe", name)[0] for name in TOPICS}
    registry = f"http://127.0.0.1:{cluster.nodes[0].registry_port}"
    return {
        "topics": {name: (it["id"], it["replication_factor"], it["configs"]) for name, it in topics.items()},
        "ACLs": cluster.run("acl", "list"),
        "users": cluster.run("user", "list"),
        "schemas": cluster.run("schema", "get", "tiered-value", "--registry", registry),
    }


def consume_in_group(cluster, commit):
    """Reads some records of each partition as the user, and returns {partition index: offsets}."""
    login = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "SCRAM-SHA-256"}
    login |= {"sasl.username": USER, "sasl.password": PASSWORD, "group.id": GROUP, "auto.offset.reset": "earliest"}
    offsets, deadline = {0: [], 1: []}, time.monotonic() + TIMEOUT
    with consumer(f"127.0.0.1:{cluster.nodes[0].sasl_port}", login) as client:
        error = client.list_topics("untiered", TIMEOUT).topics["untiered"].error
        assert error and error.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED, f"{USER} may use a topic without an ACL"
        client.subscribe(["tiered"])
        while min(map(len, offsets.values())) < 200:
            assert time.monotonic() < deadline, "the group receives too few records"
            for message in client.consume(100, 0.1):
                if message.error():
                    raise KafkaException(message.error())
                offsets[message.partition()].append(message.offset())
        if commit:
            client.commit(
                offsets=[TopicPartition("tiered", i, it[100]) for i, it in offsets.items()], asynchronous=False
            )
    return offsets


def await_health(cluster):
    """Waits until the only problem is the denial that `consume_in_group` provokes."""
    cluster.wait(lambda: {kind: text for kind, text in cluster.problems().items() if kind != "denied_access"})


def inject_faults(cluster, proxy, load):
    history = load.writer.history
    print("the store is unreachable")
    proxy.is_down = True
    load.await_commits(cluster, 40, "during the outage")
    cluster.wait(lambda: [f"{it} is not reported during the outage" for it in STORE_PROBLEMS - {*cluster.problems()}])
    load.await_commits(cluster, 4, "during the outage")
    print("a leader with pending uploads is frozen, and the store returns")
    leader = cluster.nodes[cluster.metadata(cluster.nodes[0])[1]["tiered-0"][0] - 1]
    others = [node for node in cluster.nodes if node is not leader]
    # librdkafka would wait for a frozen broker's response until the transaction times out, so use a new producer.
    with load.pause:
        leader.signal(signal.SIGSTOP)
        proxy.is_down = False
        cluster.wait(lambda: [f"{it} lists {leader}" for it in others if leader.number in cluster.metadata(it)[0]])
        Writer(",".join(node.bootstrap for node in others), history, "substitute").write(16)
        cluster.await_tiering(others[0], "tiered-0", history.ends()["tiered", 0] - 1100)
        leader.signal(signal.SIGCONT)
    await_tiering(cluster, history.ends())
    cluster.wait(cluster.check_in_sync)
    await_health(cluster)


def test_disaster(directory, cleanup):
    _, proxy, source, writer = start_source(directory, cleanup, 3)
    history, proxy.error_rate = writer.history, ERROR_RATE
    source.run("user", "create", USER, "--password-stdin", stdin=PASSWORD)
    source.run("acl", "add", "--principal", USER, "--consumer", "--topic", "tiered", "--group", GROUP)
    registry = f"--registry=http://127.0.0.1:{source.nodes[0].registry_port}"
    source.run("schema", "register", "-", "--format=avro", "--subject=tiered-value", registry, stdin=SCHEMA)
    with Load(writer) as load:
        load.await_commits(source, 20, "at the start")
        positions = {index: offsets[100] for index, offsets in consume_in_group(source, commit=True).items()}
        inject_faults(source, proxy, load)
        print("all nodes are killed with an open transaction, and their disks are deleted")
        metadata, abandoned = describe(source), Writer(source.bootstrap, history, "abandoned")
        abandoned.send(5)
        load.await_commits(source, 4, "after the faults")
        required = history.ends()
        await_backup(source)
        load.await_commits(source, 2, "before the disaster")
    # The load has stopped, so that the outcome of every transaction is known. The backup is still behind.
    writer.send(5)
    source.kill_all()
    for node in source.nodes:
        node.lose_disk()
    restored = new_cluster(directory / "restored", cleanup, proxy.settings(), 3)
    output = restore(restored, "--source-is-gone")
    assert "open transaction" in output, f"the restore has aborted no transaction:\n{output}"
    restored.start()
    restored.run("config", "unset", "--cluster", "ottla.access.hold")
    history.truncate_to(restored.bootstrap, required)
    history.compare(restored.bootstrap)
    print(f"the restored cluster has {sum(map(len, history.written.values()))} records")
    assert describe(restored) == metadata
    resumed = {index: offsets[0] for index, offsets in consume_in_group(restored, commit=False).items()}
    assert resumed == positions, f"the group continues at {resumed}, not at {positions}"
    writer = Writer(restored.bootstrap, history, "writer")
    writer.write(1)
    ends = history.ends()
    writer.write(15)
    await_tiering(restored, ends)
    await_health(restored)
    history.compare(restored.bootstrap)
    print("the backup of the restored cluster is restored")
    await_backup(restored)
    cluster_id = re.search(r"Restored as the cluster (\S+)", output)[1]
    restored.kill_all()
    again = new_cluster(directory / "restored-again", cleanup, proxy.settings(), 1)
    restore(again, "--cluster-id", cluster_id)
    history.compare(again.start().bootstrap)


def test_drill(directory, cleanup):
    server, _, source, writer = start_source(directory, cleanup, 1)
    writer.write(25)
    required, proxy = writer.history.ends(), store.Proxy(server)
    copy = new_cluster(directory / "drill", cleanup, proxy.settings(), 1)
    with Load(writer) as load:
        await_backup(source)
        restore(copy, "--dry-run")
        assert not copy.nodes[0].data.exists(), "a dry run has created the data directory"
        restore(copy)
        copy.start()
        load.await_commits(source, 2, "during the drill")
    history = History(PARTITIONS)
    history.written, history.committed = dict(writer.history.written), dict(writer.history.committed)
    history.truncate_to(copy.bootstrap, required)
    history.compare(copy.bootstrap)
    # Each of these would make a cluster that owns the store modify it.
    Writer(copy.bootstrap, history, "writer").write(15)
    copy.run("topic", "trim", "tiered", "--before", 2000, "--yes")
    copy.run("topic", "delete", "tiered", "untiered", "--yes")
    assert "remote_storage_read_only" in copy.problems(), "the health check does not report the read-only store"
    for _ in range(2):
        await_backup(source)
    writes = [request for request in proxy.requests if request[0] not in ("GET", "HEAD")]
    assert proxy.requests and not writes, f"the drill has modified the store: {writes[:5]}"
    writer.history.compare(source.bootstrap)


def test_credentials(directory, cleanup):
    secret = "wrong-and-secret"
    proxy = store.Proxy(cleanup.enter_context(store.Server(directory)))
    cluster = new_cluster(directory / "source", cleanup, proxy.settings(secret), 1).start()
    cluster.create_topic("tiered", 1, 1, TIERED)
    history = History([("tiered", 0)])
    Writer(cluster.bootstrap, history, "writer").write(25)
    cluster.wait(lambda: [f"{it} is not reported" for it in STORE_PROBLEMS - {*cluster.problems()}])
    problems, node = cluster.problems(), cluster.nodes[0]
    assert "403" in problems["remote_storage_failing"], f"the health check does not name the cause: {problems}"
    history.compare(cluster.bootstrap)
    texts = {
        "the health check": json.dumps(problems),
        "DescribeConfigs": json.dumps(cluster.run("config", "get", "--broker", 1, "--all")),
        "the restore": restore(new_cluster(directory / "restored", cleanup, proxy.settings(secret), 1), statuses=(1,)),
        "the log": node.log(),
    }
    for name, text in texts.items():
        assert secret not in text, f"{name} shows the secret key"
    node.stop()
    node.configure(node.properties | proxy.settings())
    cluster.start()
    cluster.await_tiering(node, "tiered-0", 1000)
    cluster.wait(cluster.problems)
    history.compare(cluster.bootstrap)


def test_damage(directory, cleanup):
    server, proxy, source, writer = start_source(directory, cleanup, 1)
    writer.write(40)
    await_tiering(source, dict.fromkeys(PARTITIONS, 3000))
    await_backup(source)
    # Partitions share packs, so write to only one of them.
    writer.history.partitions = [("untiered", 1)]
    writer.write(1)
    writer.history.partitions = PARTITIONS
    await_backup(source)
    source.kill_all()
    bucket, copy = store.Bucket(server.port), new_cluster(directory / "restored", cleanup, proxy.settings(), 1)
    segment = sorted(key for key in bucket.list("tiered-") if re.search(r"/1/.*\.log$", key))[1]
    last_value = max(writer.history.written["untiered", 1]).value
    batches = max(key for key in bucket.list("ottla/") if "/logs/" in key and last_value in bucket.request("GET", key))
    manifest, indexes = (segment.removesuffix("log") + suffix for suffix in ("rsm-manifest", "indexes"))
    ways = {"deleted": None, "truncated": lambda it: it[: len(it) // 2], "corrupted": lambda it: it[:-9] + bytes(9)}
    cells = [("tiered", key, way) for key in (segment, indexes, manifest) for way in ways]
    cells += [("untiered", batches, way) for way in ways]
    unreported = []
    for topic, key, way in cells:
        original = bucket.request("GET", key)
        bucket.request(*(("PUT", key, ways[way](original)) if ways[way] else ("DELETE", key)))
        output = ottla("backup", "verify", "--config", copy.nodes[0].config, statuses=(0, 1)).stdout
        if key.rsplit("/", 1)[1].rsplit(".", 1)[0] not in output:
            unreported.append(f"{key} is {way}, but the verification prints:\n{output}")
        output = restore(copy, statuses=(0, 1))
        is_reported = re.search(rf"Lost: {topic}-1, offsets \d+ to \d+", output) and "--accept-loss" in output
        # A restore downloads no tiered records, so it cannot notice that those are corrupted.
        if not is_reported and (topic, way) != ("tiered", "corrupted"):
            unreported.append(f"{key} is {way}, but the output is:\n{output}")
        bucket.request("PUT", key, original)
        shutil.rmtree(copy.nodes[0].data, ignore_errors=True)
    print("the loss is accepted")
    for key in (segment, batches):
        bucket.request("DELETE", key)
    output = restore(copy, "--accept-loss")
    losses = re.findall(r"Lost: (\w+)-(\d+), offsets (\d+) to (\d+)", output)
    assert [loss[:2] for loss in losses] == [("tiered", "1"), ("untiered", "1")], f"the output is:\n{output}"
    gap_end, log_end = int(losses[0][3]) + 1, int(losses[1][2])
    # Consumers cannot pass a gap between remote segments until an operator moves them, or trims the topic.
    copy.start().wait(lambda: "tiering_failing" not in copy.problems() and "the health check omits the gap")
    copy.run("topic", "trim", "tiered", "--partition", 1, "--before", gap_end, "--yes")
    copy.wait(lambda: copy.problems().get("tiering_failing"))
    for known in (writer.history.written, writer.history.committed):
        known["tiered", 1] = [it for it in known["tiered", 1] if it.offset >= gap_end]
        known["untiered", 1] = [it for it in known["untiered", 1] if it.offset < log_end]
    # The transaction whose marker was lost is aborted.
    writer.history.truncate_to(copy.bootstrap, writer.history.ends() | {("untiered", 1): log_end - 100})
    writer.history.compare(copy.bootstrap)
    assert not unreported, "\n".join(unreported)
