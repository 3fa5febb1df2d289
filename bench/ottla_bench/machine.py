"""Prepares and observes the machine that runs the benchmarks."""

import os
import pathlib

from harness import paths

WORK_DIR = paths.TARGET_DIR.resolve() / "bench"


def prepare(fresh=False):
    """Finishes the previous round's disk writes and, unless `fresh`, warms up memory."""
    os.sync()
    if not fresh:
        warm_memory()


def warm_memory():
    """Fills the page cache from a sparse file until less than a tenth of memory is free.

    In a virtual machine, the first access to each page is slow, which would penalize the broker that runs first.
    """
    path = WORK_DIR / "sparse"
    total = proc_counter("meminfo", "MemTotal") * 1024
    free = proc_counter("meminfo", "MemFree") * 1024
    if free < total / 10:
        return
    with open(path, "ab") as f:
        f.truncate(total)
    with open(path, "rb", buffering=0) as f:
        remaining = free - total // 12
        buffer = bytearray(1 << 20)
        while remaining > 0 and f.readinto(buffer):
            remaining -= len(buffer)


def written_to_disk():
    """Returns the bytes that this machine has written to block devices, which excludes data only in the page cache."""
    return proc_counter("vmstat", "pgpgout") * 1024


def cpu_ticks():
    """Returns the ticks that the hypervisor has stolen from this machine, and all its ticks."""
    fields = pathlib.Path("/proc/stat").read_text().splitlines()[0].split()[1:]
    return int(fields[7]), sum(map(int, fields))


def proc_counter(path, name):
    """Returns the number after `name` in a file under /proc, or 0 if an exited process no longer has that line."""
    for line in pathlib.Path("/proc", path).read_text().splitlines():
        fields = line.split()
        if fields[0].removesuffix(":") == name:
            return int(fields[1])
    return 0
