"""Runs the commands of the migration guide while transactional copiers use the cluster."""

import json

from ..exactly_once.copier import Copier
from ..exactly_once.runner import Runner
from . import guide


class RestartingCopier(Copier):
    """Restarts a copier that one of Apache Kafka's coordinators has failed.

    A coordinator that has just been replaced can respond from its old state, with INVALID_TXN_STATE or PRODUCER_FENCED.
    Only Kafka's own log lines since the last step of the migration count as evidence.
    """

    def __init__(self, runner):
        super().__init__(runner)
        self.log_lengths = {}

    def forget_logs(self):
        self.log_lengths = {node: len(node.log()) for node in self.runner.cluster.nodes}

    def handle_exit(self, name, status):
        logs = "".join(node.log()[self.log_lengths.get(node, 0) :] for node in self.runner.cluster.nodes)
        evidence = [f"TransactionalId: {name}'s state is", f"No longer the coordinator for transactionalId: {name} "]
        if not status or not any(line in logs for line in evidence):
            return super().handle_exit(name, status)
        self.runner.log(f"a replaced coordinator of Apache Kafka has failed {name}")
        del self.processes[name]
        return self.start()


class Migration(Runner):
    """The base of the migration tests. The load and the checks are those of the exactly-once tests."""

    def __init__(self, directory, cluster):
        super().__init__(directory, RestartingCopier, cluster)

    def start_node(self, node):
        self.cluster.format(node)
        node.start()

    def recover(self, fault):
        super().recover(fault)
        self.application.forget_logs()

    def sh(self, script, directory=None, status=0):
        return self.cluster.shell.run(self, script, directory or self.dir, status)[0]

    def check(self, status=0):
        """Returns the result of `ottla migrate check`."""
        _, check = guide.blocks("Check the cluster")
        directory = self.cluster.brokers[0].dir
        self.log(f"{check}\n{self.sh(check, directory, status)}")
        return json.loads(self.sh(f"{check} -o json", directory, status))["items"][0]
