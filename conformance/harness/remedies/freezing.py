"""A data directory whose writes can be made to hang. It needs root on Linux."""

import contextlib
import subprocess
import threading

from ..paths import HarnessError, run

TOOLS = ["fsfreeze", "mkfs.ext4", "mount", "nsenter", "unshare"]
# The shell thaws the file system when its input closes, and so even if the harness is killed. The kernel unmounts it
# when the last process leaves the namespace.
HOLDER = 'mount -o loop "$0" "$1" && rmdir "$1/lost+found" && echo mounted && { cat; fsfreeze --unfreeze "$1"; }'
# A slow disk pauses for this many seconds, and then works only briefly.
PAUSE, WORK = 1.5, 0.05


class FreezableDisk:
    """Gives a node that has not started yet its own file system, which only that node sees."""

    def __init__(self, node):
        self.path, self.image = node.data, node.dir / "disk.img"
        self.path.mkdir()
        run("mkfs.ext4", "-q", self.image, "2G")

        command = ["unshare", "--mount", "sh", "-c", HOLDER, self.image, self.path]
        streams = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        self.holder = subprocess.Popen(command, text=True, start_new_session=True, **streams)
        if (line := self.holder.stdout.readline()) != "mounted\n":
            raise HarnessError(f"cannot mount {self.image}: {line}")
        node.launcher = self.launcher = ["nsenter", f"--mount=/proc/{self.holder.pid}/ns/mnt"]

    def close(self):
        self.holder.communicate()
        self.image.unlink()

    @contextlib.contextmanager
    def hung(self):
        run(*self.launcher, "fsfreeze", "--freeze", self.path)
        try:
            yield
        finally:
            run(*self.launcher, "fsfreeze", "--unfreeze", self.path)

    @contextlib.contextmanager
    def slow(self):
        is_over = threading.Event()

        def keep_pausing():
            while not is_over.wait(WORK):
                with self.hung():
                    is_over.wait(PAUSE)

        thread = threading.Thread(target=keep_pausing, daemon=True)
        thread.start()
        try:
            yield
        finally:
            is_over.set()
            thread.join()
