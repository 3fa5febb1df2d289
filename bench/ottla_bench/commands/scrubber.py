"""Compares a producer's p99 latency with and without the scrubber.

The scrubber runs at its default rate, but starts the next pass as soon as one ends. Each variant has its own node,
which has --mib to scrub, and is paused while the other one is measured.
"""

import functools
import signal

from .. import brokers, clients, machine
from ..options import add_shared
from ..rounds import compare, print_header
from ..units import MIB

VARIANTS = {"off": {"ottla.log.scrub.bytes.per.second": 0}, "scrubbing": {"ottla.log.scrub.interval.ms": 1000}}


class Node(brokers.Ottla):
    flags = ("--no-registry",)

    def fill(self, size_mib):
        self.create_topic("old", segment_bytes=64 * MIB)
        self.create_topic("latency")
        clients.ottla(self, f"bench produce old --records {int(size_mib * 1024)} --size 1024 -X compression.type=none")

    def measure(self, linger_ms, seconds):
        self.signal(signal.SIGCONT)
        try:
            clients.producer_latency(self, linger_ms, seconds=1)
            before = self.metric("ottla_log_scrubbed_bytes_total")
            latency = clients.producer_latency(self, linger_ms, seconds=seconds)
            scrubbed = self.metric("ottla_log_scrubbed_bytes_total") - before
            return {**latency, "scrubbed MiB/s": scrubbed / MIB / seconds}
        finally:
            self.signal(signal.SIGSTOP)


def add_options(parser):
    add_shared(parser, rounds=7, seconds=5, mib=512)


def run(options):
    Node.prepare()
    with Node(VARIANTS["off"], "off") as off, Node(VARIANTS["scrubbing"], "scrubbing") as scrubbing:
        nodes = (off, scrubbing)
        for node in nodes:
            node.wait().fill(options.mib)
        machine.prepare(fresh=True)
        print_header()
        try:
            scrubbing.signal(signal.SIGSTOP)
            for linger_ms in (5, 0):
                variants = {node.name: functools.partial(node.measure, linger_ms, options.seconds) for node in nodes}
                compare(f"producer, linger.ms={linger_ms}", variants, options.rounds)
        finally:
            for node in nodes:
                node.signal(signal.SIGCONT)
