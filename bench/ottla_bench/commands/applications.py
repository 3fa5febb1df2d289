"""Runs demanding but correct applications on a node with little memory, and on Apache Kafka with a heap of that size.

    bench/run applications                                    all of them, with 256 MiB
    bench/run applications --only flink-week --brokers ottla

Each application gets a new broker. Fails if Ottla stops one. Requires root.
"""

import contextlib
import os
import struct

from harness.paths import HarnessError

from .. import brokers, machine
from ..inputs.applications import APPLICATIONS
from ..options import add_selection
from ..rounds import print_header, print_row
from ..units import MIB

KINDS = {"ottla": brokers.Ottla, "kafka": brokers.Kafka}
SETTINGS = {"log.retention.check.interval.ms": 5000}


def add_options(parser):
    add_selection(parser, "--only", APPLICATIONS)
    add_selection(parser, "--brokers", KINDS)
    parser.add_argument("--limit-mib", type=int, default=256, help="limit of Ottla's cgroup, and size of Kafka's heap")


def attempt(kind, application, limit_mib):
    """Returns whether the application has run, and a description of the outcome."""
    broker = KINDS[kind](SETTINGS)
    with contextlib.ExitStack() as stack:
        if kind == "ottla":
            broker.launcher = stack.enter_context(machine.memory_cgroup(f"{broker}-{os.getpid()}", limit_mib * MIB))
        else:
            broker.heap = f"{limit_mib}m"
        stack.enter_context(broker).wait()
        stack.callback(broker.kill)

        try:
            application(broker)
        except (HarnessError, OSError, struct.error) as error:
            return False, "out of memory" if "OutOfMemoryError" in broker.log() else f"fails: {error}"
        return True, f"runs, {broker.memory('RssAnon') / MIB:.0f} MiB"


def run(options):
    for kind in options.brokers:
        KINDS[kind].prepare()

    print_header(["application", *options.brokers])
    stopped = []
    for name in options.only:
        results = {kind: attempt(kind, APPLICATIONS[name], options.limit_mib) for kind in options.brokers}
        print_row(name, *(outcome for _, outcome in results.values()))
        if "ottla" in results and not results["ottla"][0]:
            stopped.append(name)

    if stopped:
        raise HarnessError(f"Ottla stopped {', '.join(stopped)}")
