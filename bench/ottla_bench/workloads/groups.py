"""Workloads of consumer groups."""

import contextlib
import os
import pathlib
import subprocess

from harness.paths import HarnessError

from .. import clients

TOPIC = "bench"
# The initial rebalance delay is off, because it would dominate the results.
SETTINGS = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 50}


@contextlib.contextmanager
def pin_to_separate_cores(broker):
    """Pins the broker to half of the cores and the clients to the rest, to approximate separate machines."""
    cores = sorted(os.sched_getaffinity(0))
    half = len(cores) // 2
    for thread in pathlib.Path(f"/proc/{broker.process.pid}/task").iterdir():
        os.sched_setaffinity(int(thread.name), cores[:half])
    os.sched_setaffinity(0, cores[half:])
    try:
        yield
    finally:
        os.sched_setaffinity(0, cores)


def rebalance(broker, _seconds, mode, placement=contextlib.nullcontext):
    """Measures rebalances of 1,000 members over 2,000 partitions: all join, then one joins and one leaves."""
    broker.create_topic(TOPIC, 2000)
    flags = {"partitions": 2000, "pid": broker.process.pid}
    with placement(broker):
        # Warm up the JVM's JIT compiler.
        clients.load("commits", broker, TOPIC, groups=64, inflight=4, seconds=5, warmup=0, **flags)
        return clients.load(mode, broker, TOPIC, clients=1000, **flags)


def single_members(broker, seconds, mode, **flags):
    """Measures many groups that have one member each."""
    if TOPIC not in broker.topics:
        broker.create_topic(TOPIC, 1)
    return clients.load(mode, broker, TOPIC, partitions=1, seconds=min(seconds, 30), pid=broker.process.pid, **flags)


def reload(broker, _seconds):
    """Kills a broker with 10,000 live groups, and measures the time from restart until all are reloaded."""
    broker.create_topic(TOPIC, 1)
    command = clients.load_command("reload", broker, topic=TOPIC, partitions=1, groups=10_000)
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as groups:
        if groups.stdout.readline() != "ready\n":
            raise HarnessError("the groups could not be created")
        broker.kill()
        broker.start()
        groups.stdin.write("started\n")
        groups.stdin.flush()
        if not groups.stdout.readline():
            raise HarnessError("the groups were not reloaded after the restart")
        return {"reload_ms": broker.uptime_ms(), "broker_cpu_s": broker.cpu()}
