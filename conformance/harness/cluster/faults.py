"""Faults to inject under load.

Each fault returns with all nodes started and all links restored. The caller waits for the replicas to catch up.
"""

import signal


def stop(runner, node):
    """Shuts the node down gracefully, so that it hands over leadership first, and restarts it."""
    node.stop()
    runner.wait_for_records(f"without {node}")
    node.start()


def kill(runner, node):
    node.kill()
    runner.wait_for_records(f"without {node}")
    node.start()


def lose_disk(runner, node):
    """Kills the node and restarts it with an empty data directory."""
    node.kill()
    node.lose_disk()
    runner.wait_for_records(f"without {node}")
    runner.start_node(node)


def lose_disk_after_snapshot(runner, node):
    """Like `lose_disk`, then waits until the node's metadata log starts with a snapshot."""
    lose_disk(runner, node)
    runner.wait(lambda: not node.metadata_start_offset() and f"{node} has no snapshot", "after it lost its disk")


def kill_and_restart(runner, node):
    """Kills the node and restarts it at once, without waiting for its broker session to expire."""
    node.kill()
    node.start()


def pause(runner, node):
    """Suspends the node until other nodes have taken over. The node then resumes as a stale leader."""
    node.signal(signal.SIGSTOP)
    runner.wait_for_records(f"while {node} is paused")
    node.signal(signal.SIGCONT)


def kill_all(runner, _):
    """Kills all brokers at once and restarts them."""
    for node in runner.cluster.brokers:
        node.kill()
    for node in runner.cluster.brokers:
        node.start()


def block(runner, links, context):
    with runner.cluster.network.block(links):
        runner.wait_for_records(context)


def others(runner, node):
    return [other.number for other in runner.cluster.nodes if other is not node]


def links_of(runner, node):
    return [link for other in others(runner, node) for link in ((node.number, other), (other, node.number))]


def isolate(runner, node):
    """Partitions the node from all other nodes. Clients can still reach every node."""
    block(runner, links_of(runner, node), f"while {node} is isolated")


def wait_until_replaced(runner, node):
    """Waits until the other nodes lead all partitions of an isolated node."""
    peer = next(other for other in runner.cluster.nodes if other is not node)

    def check_replaced():
        _, partitions = runner.cluster.metadata(peer)
        return any(leader == node.number for leader, _, _ in partitions.values()) and f"{node} is still a leader"

    runner.wait(check_replaced, f"while {node} is isolated")


def drop_inbound(runner, node):
    """Drops the packets that other nodes send to the node."""
    block(runner, [(other, node.number) for other in others(runner, node)], f"while packets to {node} are dropped")


def drop_outbound(runner, node):
    """Drops the packets that the node sends to other nodes."""
    block(runner, [(node.number, other) for other in others(runner, node)], f"while packets from {node} are dropped")


def partition_pair(runner, node):
    """Partitions the node from one other node. The remaining nodes can reach both."""
    nodes = runner.cluster.nodes
    other = nodes[(nodes.index(node) + 1) % len(nodes)]
    block(
        runner,
        [(node.number, other.number), (other.number, node.number)],
        f"while {node} and {other} cannot reach each other",
    )


def fixed_schedule(controllers, brokers):
    """Returns a list of (fault, node).

    It kills every broker in turn, then gracefully stops one broker of each kind (Ottla and Apache Kafka). If there are
    several controllers, it kills and stops them in the same way, and one controller of each kind also loses its disk.
    """
    several = controllers if len(controllers) > 1 else []
    nodes = list(dict.fromkeys([*several, *brokers]))
    stopped = dict.fromkeys([*one_of_each_kind(several), *one_of_each_kind(brokers)])
    return (
        [(kill, node) for node in nodes]
        + [(stop, node) for node in stopped]
        + [(lose_disk_after_snapshot, node) for node in one_of_each_kind(several)]
    )


def one_of_each_kind(nodes):
    return {node.kind: node for node in nodes}.values()


# During these faults, a node can keep serving clients with stale metadata.
STALE_NODE_FAULTS = [pause, isolate, drop_inbound, drop_outbound, partition_pair]


def random_fault(rng, runner):
    """Returns a random (fault, node)."""
    node = rng.choice(runner.cluster.nodes)
    kinds = [stop, kill, kill, kill_and_restart, pause, kill_all]
    if len(runner.cluster.controllers) > 1 and node in runner.cluster.controllers:
        kinds.append(lose_disk)
    if runner.cluster.network.can_partition:
        kinds += [isolate, drop_inbound, drop_outbound, partition_pair]
    return rng.choice(kinds), node
