"""Gives a cluster of three nodes a loss, a hold and a share group."""

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer
from confluent_kafka.admin import AdminClient, ClusterMetadata
from contents import SMALL_SEGMENTS, Hold, Item, Loss, Queue, Writer
from node import TIMEOUT_SECONDS, Node, wait_until

NO_LEADER = -1
# What the worker does with each job. Finished jobs follow the first released one, so that the group's start offset
# alone does not tell which jobs are pending.
OUTCOMES = [
    AcknowledgeType.ACCEPT,
    AcknowledgeType.REJECT,
    AcknowledgeType.ACCEPT,
    AcknowledgeType.RELEASE,
    AcknowledgeType.ACCEPT,
    AcknowledgeType.REJECT,
    AcknowledgeType.RELEASE,
    AcknowledgeType.ACCEPT,
]


def add_loss(writer: Writer, topic: str, group: str) -> None:
    """Elects node 3 although it lacks the last records of node 2, which the group has read."""
    node = writer.node
    writer.add_topic(topic, 1, {}, records=20, replicas=[2, 3])
    records = writer.contents.topics[topic].committed
    first_lost_offset = len(records)

    node.control("kill 3")
    wait_until("node 3 is fenced", lambda: has_leader(node, topic, leader=2, brokers={1, 2}))
    writer.produce(topic, 10)
    writer.commit_offsets(group, topic)

    node.control("kill 2")
    node.control("start 3")
    wait_until("the partition is offline", lambda: has_leader(node, topic, leader=NO_LEADER, brokers={1, 3}))
    node.run(f"partition elect {topic} --partition 0 --unclean --yes")

    del records[first_lost_offset:]
    writer.note_offsets(group, topic, {0: first_lost_offset})
    writer.contents.losses.append(Loss(topic, 0, first_lost_offset))

    # The log lacks the last sequence numbers of the old producer. The new records pass the group's stored commit, so
    # that only the recorded loss can lower it.
    writer.producer = writer.new_producer()
    writer.produce(topic, 15)

    node.control("start 2")
    wait_until("node 2 has caught up", lambda: is_in_sync(node))


def add_hold(writer: Writer, topic: str, group: str) -> None:
    """Writes records whose timestamps have expired. Retention deletes only those that the group has read."""
    configs = SMALL_SEGMENTS | {"retention.ms": "3600000", "ottla.retention.hold.groups": group}
    writer.add_topic(topic, 1, configs, records=20)
    records = writer.contents.topics[topic].committed
    first_unread_offset = len(records)

    def has_deleted() -> bool:
        [description] = writer.node.run(f"topic describe {topic}")
        return description["partitions"][0]["log_start_offset"] == first_unread_offset

    writer.node.run(f"group seek {group} --create --topic {topic} --to @latest --yes")
    wait_until("retention has deleted what the group has read", has_deleted)
    records.clear()

    writer.produce(topic, 60)
    writer.note_offsets(group, topic, {0: first_unread_offset})
    writer.contents.holds.append(Hold(topic, group))


def add_queue(writer: Writer, topic: str, group: str) -> None:
    """Lets a share group accept, reject and release jobs, and then adds some that it has never received."""
    node = writer.node
    writer.add_topic(topic, 1, {}, records=len(OUTCOMES))
    node.run(f"group seek {group} --create --share --topic {topic} --to @earliest --yes")
    acknowledge_jobs(node, topic, group)
    writer.produce(topic, 3)

    queue = Queue(group, topic, pending=[], dead_letters=[])
    for job in writer.contents.topics[topic].committed:
        is_delivered = job["offset"] < len(OUTCOMES)
        if not is_delivered or OUTCOMES[job["offset"]] == AcknowledgeType.RELEASE:
            queue.pending.append(job)
        elif OUTCOMES[job["offset"]] == AcknowledgeType.REJECT:
            queue.dead_letters.append(dead_letter(topic, job))

    def has_only_pending_jobs() -> bool:
        [description] = node.run(f"group describe {group}")
        return description["lag_records"] == len(queue.pending)

    # A rejected job is finished only once its dead letter is written.
    wait_until("the rejected jobs are finished", has_only_pending_jobs)
    writer.note_offsets(group, topic, {0: queue.pending[0]["offset"]})
    writer.contents.queues.append(queue)


def acknowledge_jobs(node: Node, topic: str, group: str) -> None:
    remaining_offsets = set(range(len(OUTCOMES)))
    config = node.client_config() | {"group.id": group, "share.acknowledgement.mode": "explicit"}

    with ShareConsumer(config) as worker:

        def poll() -> bool:
            for message in worker.poll(1):
                if message.error():
                    raise KafkaException(message.error())
                worker.acknowledge(message, OUTCOMES[message.offset()])
                remaining_offsets.discard(message.offset())

            for error in worker.commit_sync(TIMEOUT_SECONDS).values():
                if error is not None:
                    raise error
            return not remaining_offsets

        worker.subscribe([topic])
        wait_until("the worker has acknowledged every job", poll)


def dead_letter(topic: str, job: Item) -> Item:
    """Returns what `ottla group dead-letters list` must show for a rejected job."""
    return {
        "source_topic": topic,
        "source_partition": job["partition"],
        "source_offset": job["offset"],
        "key_text": job["key"],
        "value_text": job["value"],
        "is_handled": False,
    }


def has_leader(node: Node, topic: str, leader: int, brokers: set[int]) -> bool:
    """Returns whether the topic's only partition has this leader, while only these brokers are unfenced."""
    metadata = fetch_metadata(node)
    return set(metadata.brokers) == brokers and metadata.topics[topic].partitions[0].leader == leader


def is_in_sync(node: Node) -> bool:
    for topic in fetch_metadata(node).topics.values():
        if any(set(partition.isrs) != set(partition.replicas) for partition in topic.partitions.values()):
            return False
    return True


def fetch_metadata(node: Node) -> ClusterMetadata:
    # This is the address of node 1, which is never killed.
    admin = AdminClient(node.client_config() | {"bootstrap.servers": node.kafka_address})
    return admin.list_topics(timeout=TIMEOUT_SECONDS)
