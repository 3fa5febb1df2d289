"""The operator's commands during an incident. Each takes the site, a node and a source of randomness.

A command may be refused, and is interrupted if it still runs at the end of the incident.
"""

import json

from .ledger import PARTITION_COUNTS, REPLICATION_FACTORS, SINGLE, names
from .nodes import SIZE, THROTTLE

THROTTLED = f"--throttle={THROTTLE}"
DETECTION_TIMEOUT, VERDICT_TIMEOUT, PROBE_TIMEOUT = 30, 20, 15  # seconds


def maintain(site, preferred, _):
    """Stops a broker if `broker maintenance` calls that safe. No partition that was writable may then fail."""

    # The command can take into account only the faults that the cluster has noticed.
    def are_faults_known():
        return len(site.named_faults(site.health()[1])) == len(site.repairs)

    is_informed = site.watch(DETECTION_TIMEOUT, until=are_faults_known)
    node = begin_maintenance(site, preferred)
    if not node or not is_informed:
        return

    writable = site.ledger.writable(PROBE_TIMEOUT)
    site.log(f"stopping {node}, which is safe to stop; writable: {names(writable)}")
    node.stop()
    site.repairs[node] = node.start
    site.require_writes(writable, f"after {node} was called safe to stop, and was stopped")


def begin_maintenance(site, preferred):
    """Tries the brokers until one is not refused. Returns it if it is safe to stop, or None if the command waits."""
    for node in sorted(site.cluster.nodes, key=lambda node: node is not preferred):
        if node in site.repairs or node.may_be_removed:
            continue

        command = site.start_command("broker", "maintenance", node.number)
        if not site.watch(VERDICT_TIMEOUT, until=command.has_ended):
            return None
        if command.process.returncode == 0:
            assert "safe to stop" in command.output(), command.output()
            return node
    return None


def remove(site, node, _):
    """A node that has left is replaced by an empty one."""
    node.may_be_removed = True
    site.start_command("broker", "remove", node.number, "--yes")


def move(site, node, rng):
    """Moves a partition to the node and to random others, with the topic's original replication factor."""
    topic = rng.choice(list(REPLICATION_FACTORS))
    index = rng.randrange(PARTITION_COUNTS[topic])
    others = [number for number in range(1, SIZE + 1) if number != node.number]
    replicas = [node.number, *rng.sample(others, REPLICATION_FACTORS[topic] - 1)]
    site.start_command(
        "partition", "move", topic, "-p", index, "--to", ",".join(map(str, replicas)), THROTTLED, "--yes"
    )


def replicate(site, _node, _):
    """Adds replicas to the topic that has one, as the health check advises. They are removed after the incident."""
    site.start_command("partition", "replicate", "--topic", SINGLE, THROTTLED, "--yes")

    def undo():
        for index in range(PARTITION_COUNTS[SINGLE]):
            site.cluster.ottla("partition", "move", SINGLE, "-p", index, "--to", SIZE - index * 2, "--yes")

    site.follow_ups.append(undo)


def balance(site, _node, _):
    site.start_command("partition", "balance", THROTTLED, "--yes")


def heal(site, _node, _):
    site.start_command("cluster", "heal", "--yes")


def back_up(site, _node, _):
    site.start_command("backup", "now")


def apply(site, _node, rng):
    """Replaces a topic, and changes a config and a quota. A second run after the incident must complete that."""
    declared = {
        "topics": [
            {"name": f"declared-{rng.getrandbits(32)}", "partitions": 3, "replication_factor": rng.randint(1, 3)},
            {"name": "triple", "configs": {"max.message.bytes": rng.randint(1 << 20, 2 << 20)}},
        ],
        "quotas": [{"client_id": "declared", "limits": {"producer_byte_rate": rng.randint(1 << 20, 2 << 20)}}],
    }
    path = site.cluster.dir / "declared.json"
    path.write_text(json.dumps(declared))

    args = "apply", path, "--prune", "topics=declared-*"
    site.start_command(*args, "--yes")

    def complete():
        site.cluster.ottla(*args, "--yes")
        site.cluster.ottla(*args, "--check")

    site.follow_ups.append(complete)


OPERATIONS = [maintain, maintain, maintain, remove, remove, move, move, replicate, balance, heal, back_up, apply]
