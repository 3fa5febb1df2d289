"""A small volume that a test may fill. It needs root on Linux."""

import errno
import os
import shutil

from ..paths import run

MIB = 1 << 20


class Tmpfs:
    def __init__(self, path, cleanup, size=64 * MIB):
        self.path, self.size = path, size
        self.ballast = path / "file-of-another-program"

        path.mkdir()
        run("mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", path)
        cleanup.callback(run, "umount", "--lazy", path)

    def fill(self, free_bytes=0):
        """Adds a file outside the log directory, which leaves about `free_bytes`."""
        with self.ballast.open("wb") as file:
            # The node may write meanwhile, so one allocation of all free space could fail.
            for _ in range(self.size):
                if (excess := shutil.disk_usage(self.path).free - free_bytes) <= 0:
                    return
                try:
                    os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, min(excess, MIB))
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise

    def delete_other_files(self):
        self.ballast.unlink()

    def enlarge(self):
        self.size *= 2
        run("mount", "-o", f"remount,size={self.size}", self.path)
