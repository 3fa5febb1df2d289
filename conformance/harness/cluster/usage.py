"""Samples a node's memory, file descriptors and disk space, and detects growth. Requires Linux."""

import contextlib
import os
import pathlib
import statistics
import time

MIB = 1 << 20
# The growth that counts as noise, as (fraction, absolute amount). The absolute amounts allow for a varying number of
# segments, each of which takes 1 MiB and 4 files.
TOLERANCE = {"memory_mib": (0.1, 0), "descriptors": (0, 20), "disk_mib": (0.1, 8)}
PERIODS = 3


class Usage:
    """Writes the samples to the CSV file `path`. Disk space excludes the directories of `retained_topics`."""

    def __init__(self, node, retained_topics, path):
        self.node, self.path = node, path
        self.excluded = tuple(f"{topic}-" for topic in retained_topics)
        self.start_time, self.samples = time.monotonic(), []
        path.write_text(",".join(["seconds", *TOLERANCE]) + "\n")

    def sample(self):
        process = pathlib.Path(f"/proc/{self.node.process.pid}")
        status = dict(line.split(":", 1) for line in (process / "status").read_text().splitlines())
        sample = {
            "seconds": time.monotonic() - self.start_time,
            # Count only anonymous memory. The binary and mapped files are in the page cache, and cannot leak.
            "memory_mib": int(status["RssAnon"].split()[0]) / 1024,
            "descriptors": len(os.listdir(process / "fd")),
            "disk_mib": self.disk_bytes() / MIB,
        }
        self.samples.append(sample)
        with open(self.path, "a") as file:
            print(*(f"{value:.1f}" for value in sample.values()), sep=",", file=file)

    def disk_bytes(self):
        total = 0
        for directory, _, names in os.walk(self.node.data):
            for name in [] if os.path.basename(directory).startswith(self.excluded) else names:
                with contextlib.suppress(FileNotFoundError):
                    total += os.stat(os.path.join(directory, name)).st_blocks * 512
        return total

    def medians(self, warmup_seconds):
        """Splits the samples after the warm-up into equal periods, and returns each quantity's median per period."""
        samples = [sample for sample in self.samples if sample["seconds"] >= warmup_seconds]
        periods = [samples[i * len(samples) // PERIODS : (i + 1) * len(samples) // PERIODS] for i in range(PERIODS)]
        return {name: [statistics.median(row[name] for row in period) for period in periods] for name in TOLERANCE}


def has_grown(name, medians):
    fraction, amount = TOLERANCE[name]
    return medians[-1] > medians[0] * (1 + fraction) + amount
