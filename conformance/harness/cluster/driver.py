"""The base class for driving a cluster: it starts nodes, runs Kafka's tools and waits for progress."""

import time

from .. import agents, tools
from .nodes import ClusterFailure

RECOVERY_TIMEOUT = 180  # seconds
MAX_REPORTED = 20


class Violations(ClusterFailure):
    """The checks have found lost, duplicated or inconsistent data."""

    def __init__(self, violations):
        super().__init__("\n".join([f"{len(violations)} violations:", *violations[:MAX_REPORTED]]))


class Driver:
    """A context manager that kills all processes on exit.

    If a subclass sets `load`, it needs `check`, `progress_check`, `violations` and `kill`.
    """

    def __init__(self, directory, cluster):
        self.dir, self.cluster = directory, cluster
        self.start_time = time.monotonic()
        self.agent = agents.start("tools", cluster.bootstrap, directory / "tools.log")
        self.load = None

    def __enter__(self):
        return self

    def __exit__(self, failure_type, *_):
        try:
            if failure_type:
                self.log_problems()
        finally:
            self.close()

    def log_problems(self):
        if self.load:
            for violation in self.load.violations()[:MAX_REPORTED]:
                self.log(violation)
        for node in self.cluster.nodes:
            self.log(f"last warning of {node}: {node.last_warning()}")

    def log(self, text):
        print(f"{time.monotonic() - self.start_time:5.0f} s  {text}", flush=True)

    def wait(self, check, context):
        """Polls `check()` until it returns a falsy value. Any other result describes what is still pending."""
        deadline = time.monotonic() + RECOVERY_TIMEOUT
        while pending := check():
            for node in self.cluster.nodes:
                node.check()
            if self.load:
                self.load.check()
            if time.monotonic() > deadline:
                raise ClusterFailure(f"timeout ({RECOVERY_TIMEOUT} s) {context}: {pending}")
            time.sleep(0.05)

    def wait_for_records(self, context):
        self.wait(self.load.progress_check(), context)

    def tool(self, name, *args):
        """Runs one of Kafka's tools and returns its stdout."""
        connection = ["--bootstrap-server", self.cluster.bootstrap, *self.cluster.tool_options]
        bootstrap = [] if name == "kafka-storage" else connection
        response = self.agent.request(
            op="tool", **{"class": tools.CLASSES[name]}, arguments=bootstrap + [str(item) for item in args]
        )
        result = response.get("ok", {"status": 1, "out": "", "err": response.get("error")})
        if result["status"]:
            raise ClusterFailure(
                f"{name} {' '.join(map(str, args))} exited with status {result['status']}: "
                f"{result['out'][-1000:]}{result['err'][-1000:]}"
            )
        return result["out"]

    def start_node(self, node):
        """Starts a node whose data directory is empty. For Apache Kafka, formats the directory first."""
        node.format_storage(self.cluster.id, lambda *args: self.tool("kafka-storage", *args))
        node.start()

    def close(self):
        self.agent.close()
        if self.load:
            self.load.kill()
        self.cluster.kill_all()
