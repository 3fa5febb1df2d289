"""The faults of an incident. Each takes the site, a node and a source of randomness.

Most last until the health check has named their node.
"""

import contextlib
import signal
import struct

from ..cluster.faults import links_of
from ..connection import Connection, string
from .ledger import SINGLE

FIND_COORDINATOR, INIT_PRODUCER_ID = 10, 22
MAX_FLOOD_IDS, FLOOD_ID_BYTES = 1000, 30_000
FLOOD_TIMEOUT = 10  # seconds


def kill(site, node, _):
    node.kill()
    site.repairs[node] = node.start


def stop(site, node, _):
    node.stop()
    site.repairs[node] = node.start


def kill_and_restart(_site, node, _):
    node.kill()
    node.start()


def lose_disk(site, node, rng):
    """Kills the node, and wipes its disk unless that may have the only replica of a partition."""
    node.kill()

    others = [other for other in site.cluster.nodes if other is not node and other not in site.repairs]
    holders = site.cluster.replicas_of(SINGLE, others)
    if holders is None or node.number in holders:
        site.log(f"{node} keeps its disk, which may have a partition of {SINGLE}")
    else:
        node.lose_disk()

    if rng.random() < 0.5:
        site.log(f"{node} restarts at once")
        node.start()
    else:
        site.repairs[node] = node.start


def pause(site, node, _):
    node.signal(signal.SIGSTOP)
    site.repairs[node] = lambda: node.signal(signal.SIGCONT)


def hang_disk(site, node, _):
    site.inject(node, node.disk.hung())


def isolate(site, node, _):
    """Partitions the node from all other nodes. Clients can still reach it."""
    site.inject(node, site.cluster.network.block(links_of(site, node)))


def fill_memory(site, _node, rng):
    """Creates transactional ids until the memory pool is full. They expire by themselves."""
    prefix = f"{rng.getrandbits(32)}-".ljust(FLOOD_ID_BYTES, "x")
    created = []

    def flood(node):
        with contextlib.suppress(OSError, struct.error), Connection(node.port, node.host, 2, "careless") as connection:
            connection.call(FIND_COORDINATOR, 1, string("careless") + b"\x01")
            while len(created) < MAX_FLOOD_IDS:
                request = string(f"{len(created)}-{prefix}") + struct.pack(">i", 60_000)
                response = connection.exchange(INIT_PRODUCER_ID, 0, request)
                response.skip(4)
                if response.read("h"):
                    return
                created.append(request)

    def has_flooded():
        # Any node may be the coordinator, or none yet.
        for node in site.cluster.nodes:
            flood(node)
        return created

    site.watch(FLOOD_TIMEOUT, until=has_flooded)
    site.log(f"{len(created)} transactional ids were accepted")


FAULTS = [kill, kill, stop, kill_and_restart, lose_disk, pause, hang_disk, hang_disk, isolate, fill_memory]
