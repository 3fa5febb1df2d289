"""Each file system has its own ways to allocate and to free the space that a node keeps in reserve."""

import errno
import os
import shutil

import pytest

from harness.disks import FileSystem
from harness.paths import HarnessError, wait_until

from . import MARKS, NEEDS_DISKS
from .nodes import PoweredCluster

pytestmark = [*MARKS, NEEDS_DISKS, pytest.mark.needs("mkfs.btrfs")]

MIB = 1 << 20


def allocate(path, size):
    """Takes up to `size` bytes of the volume."""
    with path.open("wb") as file:
        for step in (64 * MIB, MIB, 4096):
            while (length := os.fstat(file.fileno()).st_size) + step <= size:
                try:
                    os.posix_fallocate(file.fileno(), length, step)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    break


@pytest.mark.parametrize("file_system", FileSystem, ids=lambda file_system: file_system.value)
def test_groups_work_on_a_full_disk_and_writes_resume(file_system, directory, cleanup):
    cluster = PoweredCluster(directory, cleanup, file_system=file_system)
    cluster.start()
    volume = cluster.nodes[0].disk.root

    def is_written():
        try:
            cluster.ottla("produce", "orders", "--timeout", "3s", *["x" * 50_000] * 20)
        except HarnessError:
            return False
        return True

    cluster.ottla("produce", "orders", "--create", "first")
    cluster.ottla("consume", "orders", "--group", "billing", "--limit", 1)
    allocate(volume / "small", 64 * MIB)
    allocate(volume / "large", shutil.disk_usage(volume).total)
    wait_until(lambda: not is_written(), "the full disk accepts writes")

    assert "first" in cluster.ottla("consume", "orders", "--group", "audit", "--exit-at-end")

    (volume / "small").unlink()
    wait_until(is_written, "writes have not resumed")
