"""A file system in an image file, which a test may freeze or cut off from its power. It needs root on Linux."""

import contextlib
import enum
import fcntl
import os
import pathlib
import struct
import subprocess

from .paths import HarnessError

TOOLS = ["fsfreeze", "mkfs.ext4", "mount", "nsenter", "umount", "unshare"]
IMAGE_BYTES = 2 << 30
# The shell thaws the file system when its input closes, and so even if the harness is killed. The kernel unmounts it
# when the last process leaves the namespace.
HOLDER = 'echo ready; cat; if mountpoint -q "$0"; then fsfreeze --unfreeze "$0"; fi'
# ext4 and XFS share this request. With this flag, they write neither their journal nor any data before they stop.
FS_IOC_SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2


class FileSystem(enum.Enum):
    EXT4 = "ext4"
    XFS = "xfs"
    BTRFS = "btrfs"


class LoopDisk:
    """Mounts an empty file system at `path`, in a new mount namespace. Commands that start with `launcher` see it."""

    def __init__(self, path: pathlib.Path, file_system: FileSystem = FileSystem.EXT4) -> None:
        path.mkdir()
        self.path = path.resolve()
        self.image = self.path.with_name("disk.img")
        with self.image.open("wb") as image:
            image.truncate(IMAGE_BYTES)

        # The blocks that ext4 keeps for root would let a test fill more than a node counts as free.
        options = ["-m", "0"] if file_system is FileSystem.EXT4 else []
        subprocess.run([f"mkfs.{file_system.value}", "-q", *options, self.image], check=True)

        self.holder = subprocess.Popen(
            ["unshare", "--mount", "sh", "-c", HOLDER, self.path],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        assert self.holder.stdout
        if (line := self.holder.stdout.readline()) != "ready\n":
            raise HarnessError(f"cannot create a mount namespace: {line}")

        self.launcher = ["nsenter", f"--mount=/proc/{self.holder.pid}/ns/mnt"]
        # Where the harness finds the files, since it is outside the namespace.
        self.root = pathlib.Path(f"/proc/{self.holder.pid}/root{self.path}")
        self.mount()
        if file_system is FileSystem.EXT4:
            (self.root / "lost+found").rmdir()

    def close(self) -> None:
        self.holder.communicate()
        self.image.unlink()

    def mount(self) -> None:
        subprocess.run([*self.launcher, "mount", "-o", "loop", self.image, self.path], check=True)

    def files(self, pattern: str = "**/*") -> list[pathlib.Path]:
        """Returns the files that match, although a running node may be renaming and deleting directories."""
        while True:
            with contextlib.suppress(FileNotFoundError):
                return sorted(path for path in self.root.glob(pattern) if path.is_file())

    def write_back(self, path: pathlib.Path) -> None:
        """Writes one of `files` to the image, as the kernel may do with any file at any time."""
        with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
            os.fdatasync(file)

    def write_back_all(self) -> None:
        subprocess.run([*self.launcher, "sync", "--file-system", self.path], check=True)

    def cut_power(self) -> None:
        """Discards whatever has not reached the image. All further access fails, until `restore_power`."""
        directory = os.open(self.root, os.O_RDONLY)
        try:
            if backing_file(directory) != self.image:
                raise HarnessError(f"{self.image} is not mounted, and no other file system may be shut down")
            fcntl.ioctl(directory, FS_IOC_SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        finally:
            os.close(directory)

    def restore_power(self) -> None:
        """Mounts the image again, which recovers the file system. No process may have its files open."""
        subprocess.run([*self.launcher, "umount", self.path], check=True)
        self.mount()


def backing_file(descriptor: int) -> pathlib.Path | None:
    """Returns the image that contains an open file, or None if the file is not on a loop device."""
    device = os.fstat(descriptor).st_dev
    attribute = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
    return pathlib.Path(attribute.read_text().strip()) if attribute.exists() else None
