"""A data directory whose writes can be made to hang. It needs root on Linux."""

import contextlib
import threading

from ..disks import LoopDisk
from ..paths import run

# A slow disk pauses for this many seconds, and then works only briefly.
PAUSE, WORK = 1.5, 0.05


class FreezableDisk(LoopDisk):
    """Gives a node that has not started yet its own file system, which only that node sees."""

    def __init__(self, node):
        super().__init__(node.data)
        node.launcher = self.launcher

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
