"""Takes over a cluster under transactional load, returns it to Apache Kafka, and then replaces a broker."""

import json

from ..cluster.nodes import ClusterFailure
from ..exactly_once.copier import Copier
from ..exactly_once.runner import Runner
from . import guide
from .nodes import START_KAFKA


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
    """The base of the migration tests. The load and the checks are those of `conformance/exactly-once copier`."""

    def __init__(self, options, directory, cluster):
        super().__init__(options, directory, RestartingCopier, cluster)

    def start_node(self, node):
        self.cluster.format(node)
        node.start()

    def start_copiers(self):
        self.start_cluster()
        self.start_load(self.application.backlog)
        self.application.start()
        self.wait_for_records("before the migration")
        self.wait(self.cluster.check_balanced, "before the migration")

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


class InPlace(Migration):
    def test(self):
        self.start_copiers()
        nodes = {node.number: node for node in self.cluster.nodes}
        order = [nodes.pop(node["id"]) for node in self.check()["nodes"]]
        if nodes:
            raise ClusterFailure(f"the plan omits {', '.join(map(str, nodes.values()))}")
        self.restart_all(order, *guide.blocks("Take over the nodes"))
        self.restart_all(order, *guide.blocks("Return to Apache Kafka"))
        self.replace_broker(*guide.blocks("Move to new machines"))
        return self.verify()

    def restart_all(self, order, start, wait):
        for node in order:
            node.stop()
            node.switch_to(start)
            self.sh(wait, node.dir)
            self.recover(f"{node} runs {node.kind}")

    def replace_broker(self, join, drain, unregister):
        old, new = self.cluster.brokers[0], self.cluster.add_broker(self.dir)
        new.switch_to(join)
        self.recover(f"{new} has joined")
        self.sh(drain)
        old.stop()
        self.cluster.brokers.remove(old)
        if old in self.cluster.controllers:
            self.cluster.configure(old)
            old.switch_to(START_KAFKA)
        self.sh(unregister)
        self.recover(f"{new} has replaced the broker on {old}")
