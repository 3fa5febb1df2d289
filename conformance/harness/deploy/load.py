"""Clients that run in the image, and a producer whose records must all be stored exactly once."""

import contextlib
import subprocess
import threading

from ..paths import run, wait_until
from .containers import TIMEOUT

TOPIC = "orders"
MIN_RECORDS = 100


class Client:
    def __init__(self, runtime, bootstrap, properties=None, mounts=None):
        self.runtime, self.mounts = runtime, mounts
        self.options = ["--quiet", "-b", bootstrap, *(f"-X{key}={value}" for key, value in (properties or {}).items())]

    def command(self, *args):
        return self.runtime.command([*args, *self.options], mounts=self.mounts)

    def run(self, *args):
        return run(*self.command(*args), timeout=TIMEOUT)

    @contextlib.contextmanager
    def producing(self):
        """Produces numbered records with acks=all during the `with` block, and then reads them back."""
        self.run("topic", "create", TOPIC, "--partitions", 12)
        producer = self.runtime.spawn("producer", self.command("produce", TOPIC, "-K:"), stdin=subprocess.PIPE)
        sent, stopping = [], threading.Event()

        def feed():
            # Ignore a broken pipe: if the producer has failed, its exit status shows that.
            with contextlib.suppress(BrokenPipeError), producer.stdin:
                while not stopping.wait(0.005):
                    sent.append(str(len(sent)))
                    print(f"{sent[-1]}:{sent[-1]}", file=producer.stdin, flush=True)

        threading.Thread(target=feed, daemon=True).start()
        try:
            yield
            wait_until(lambda: len(sent) >= MIN_RECORDS, "the producer accepted too few records")
        finally:
            stopping.set()
        assert producer.wait(TIMEOUT) == 0, "the producer failed; see producer.log"
        stored = self.run("consume", TOPIC, "--exit-at-end").split()
        assert sorted(stored) == sorted(sent), f"the {len(stored)} records read differ from the {len(sent)} sent"
        print(f"     {len(sent)} records were each stored once", flush=True)
