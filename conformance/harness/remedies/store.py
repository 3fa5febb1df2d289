"""A directory as the object store of a drill."""

import contextlib
import json
import os
import signal

from ..paths import wait_until
from .samples import SMALL_SEGMENTS, Sample

TIERED = SMALL_SEGMENTS | {"remote.storage.enable": "true", "local.retention.bytes": 1}


class Store:
    def __init__(self, drill):
        self.drill = drill
        self.path, self.unmounted = drill.dir / "bucket", drill.dir / "unmounted"
        self.path.mkdir()

    def settings(self, backup_interval_ms=60_000):
        """With a short interval, a busy machine would make the backup overdue."""
        return {
            "ottla.remote.storage.url": self.path,
            "ottla.backup.interval.ms": backup_interval_ms,
            "log.retention.check.interval.ms": 100,
            "remote.log.manager.task.interval.ms": 100,
            "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
        }

    def tiered_sample(self, topic, replicas=(1,)):
        """Returns a sample whose first two segments are only in the store."""
        sample = Sample(self.drill, topic, replicas, configs=TIERED)
        wait_until(lambda: self.local_start(topic) >= 6, f"{topic} is not tiered", interval=0.2)
        return sample

    def local_start(self, topic):
        """Returns the offset below which the records of a topic's first partition are only in the store."""
        described = json.loads(self.drill.cluster.ottla("topic", "describe", topic, "--output", "json"))
        return described["items"][0]["partitions"][0].get("local_log_start_offset") or 0

    def segments(self, topic):
        """Returns the objects with a topic's tiered batches, in offset order."""
        return sorted(self.path.glob(f"**/{topic}-*/*/*.log"))

    def unmount(self):
        """Makes all requests fail."""
        with self.paused_nodes():
            self.path.rename(self.unmounted)
            self.path.touch()

    def mount(self):
        with self.paused_nodes():
            self.path.unlink()
            self.unmounted.rename(self.path)

    @contextlib.contextmanager
    def paused_nodes(self):
        """Keeps the nodes from creating the directory again while it is absent."""
        nodes = self.drill.cluster.nodes
        for node in nodes:
            node.signal(signal.SIGSTOP)
            os.waitpid(node.process.pid, os.WUNTRACED)
        yield
        for node in nodes:
            node.signal(signal.SIGCONT)
