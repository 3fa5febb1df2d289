"""The base class of the cluster tests. It starts nodes, waits for progress and reports the result."""

import shutil
import time

from .. import agents, tools
from .nodes import ClusterFailure

RECOVERY_TIMEOUT = 180  # seconds
MAX_REPORTED = 20


class Driver:
    """Subclasses implement `test`. If they set `load`, it needs `check`, `progress_check`, `violations` and `kill`."""

    def __init__(self, directory, cluster):
        self.dir, self.cluster = directory, cluster
        self.start_time = time.monotonic()
        self.agent = agents.start("tools", cluster.bootstrap, directory / "tools.log")
        self.load = None

    def test(self):
        """Returns the violations that the test found. May also raise ClusterFailure."""
        raise NotImplementedError

    def run(self, keep):
        """Runs the test and prints the result. Returns whether the test passed."""
        report = self.test_and_close()
        if report:
            print("\n".join(report))
        if report or keep:
            print(f"data, logs and client events: {self.dir}")
        else:
            shutil.rmtree(self.dir)
        print("failed" if report else "passed")
        return not report

    def test_and_close(self):
        """Runs the test and stops all processes. Returns the lines that explain a failure, or an empty list."""
        try:
            violations = self.test()
        except (ClusterFailure, agents.AgentDied, OSError) as failure:
            violations = [str(failure), *(self.load.violations() if self.load else [])]
        finally:
            warnings = [f"last warning of {node}: {node.last_warning()}" for node in self.cluster.nodes]
            self.close()
        report = [f"FAILED {item}" for item in violations[:MAX_REPORTED]]
        if len(violations) > MAX_REPORTED:
            report.append(f"... and {len(violations) - MAX_REPORTED} more")
        return report and report + warnings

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
