"""Prepares and observes the machine that runs the benchmarks."""

import contextlib
import os
import pathlib
import random
import re
import time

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


def evict_from_page_cache(files):
    """Makes the next read of these files, which must be flushed, come from the disk."""
    for path in files:
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def memory_cgroup(name, limit_bytes):
    """Creates a cgroup with a memory limit and no swap, and yields a launcher that runs a command in it."""
    if own := re.search(r":memory:/(.*)", pathlib.Path("/proc/self/cgroup").read_text()):
        path = pathlib.Path("/sys/fs/cgroup/memory", own[1], name)
        settings = {"memory.limit_in_bytes": limit_bytes, "memory.swappiness": 0}
    else:
        # In version 2, only the root can have both processes and limited children.
        path = pathlib.Path("/sys/fs/cgroup", name)
        settings = {"memory.max": limit_bytes, "memory.swap.max": 0}
    path.mkdir()
    try:
        for file, value in settings.items():
            (path / file).write_text(str(value))
        yield ("sh", "-c", 'echo $$ > "$0" && exec "$@"', path / "cgroup.procs")
    finally:
        path.rmdir()


def written_to_disk():
    """Returns the bytes that this machine has written to block devices, which excludes data only in the page cache."""
    return proc_counter("vmstat", "pgpgout") * 1024


def flushes_per_second(size_bytes, seconds):
    """Measures the disk's limit, with a loop that appends this many bytes to a file and flushes them."""
    data = random.randbytes(size_bytes)
    path = WORK_DIR / "flushed"
    count = 0
    with open(path, "wb", buffering=0) as file:
        started = time.monotonic()
        while (elapsed := time.monotonic() - started) < seconds:
            file.write(data)
            os.fdatasync(file)
            count += 1
    path.unlink()
    return count / elapsed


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
