"""A cluster whose nodes can lose their power."""

import os
import signal

from harness.disks import FileSystem, LoopDisk
from harness.remedies.nodes import DrillCluster

SETTINGS = {
    "share.coordinator.state.topic.num.partitions": 3,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 200,
    "transaction.state.log.num.partitions": 3,
}


class PoweredCluster(DrillCluster):
    """Each node has its own file system, which exists until `cleanup` is closed."""

    def __init__(self, directory, cleanup, size=1, settings=(), file_system=FileSystem.EXT4):
        super().__init__(directory, size, SETTINGS | dict(settings))
        for node in self.nodes:
            node.disk = LoopDisk(node.data, file_system)
            node.launcher = node.disk.launcher
            cleanup.callback(node.disk.close)
        cleanup.callback(self.kill_all)

    def cut_power(self, nodes):
        """Ends the nodes at once. Their disks keep only what has been flushed or written back."""
        # A node without power cannot react to the failure of its disk, or of another node.
        for node in nodes:
            node.signal(signal.SIGSTOP)
        for node in nodes:
            os.waitpid(node.process.pid, os.WUNTRACED)

        for node in nodes:
            node.disk.cut_power()
            node.kill()
            node.disk.restore_power()

    def black_out(self):
        """Cuts the power of all running nodes, and then starts every node."""
        self.cut_power([node for node in self.nodes if node.is_up])
        self.start()

    def write_back(self, pattern):
        """Writes the files that match to each node's disk."""
        for node in self.nodes:
            files = node.disk.files(pattern)
            assert files, f"{node} has no {pattern}"
            for path in files:
                node.disk.write_back(path)

    def write_back_all(self):
        for node in self.nodes:
            node.disk.write_back_all()
