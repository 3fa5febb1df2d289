"""Checks that `ottla consume --group` shares a group with a Java consumer and a librdkafka consumer.

The members join one at a time, and then `ottla consume` leaves. After each change, every partition receives new
records. This exposes a member that resumes at a wrong offset: it either skips a new record, or repeats an old record
before it reaches the new ones.
"""

import collections
import json
import signal
import subprocess

from ..brokers import ENVIRONMENT
from ..cluster.nodes import ClusterFailure
from ..consumer_groups import HEARTBEAT_MS, Member
from ..scenarios import record

PARTITIONS = 6  # divisible by every group size
RECORDS_PER_ROUND = 5  # in each partition
EXIT_TIMEOUT = 60  # seconds


def request(agent, **message):
    response = agent.request(**message)
    if "ok" not in response:
        raise ClusterFailure(f"{message['op']} failed in {agent.name}: {response}")
    return response["ok"]


class MixedGroup:
    """A group, and a topic of the same name."""

    def __init__(self, runner, clients, strategy, order):
        self.runner, self.clients, self.strategy, self.order = runner, clients, strategy, order
        self.protocol = "classic" if strategy else "consumer"
        self.name = f"mixed-{strategy or self.protocol}-{order[0]}-first"
        self.output = runner.dir / f"{self.name}.out"
        self.output.touch()
        self.process = None  # `ottla consume`, while it is a member
        self.members, self.written = {}, set()

    def run(self):
        created = self.runner.ottla("topic", "create", self.name, "-p", PARTITIONS, "-r", 3, "-c", "retention.ms=-1")
        if created.returncode:
            raise ClusterFailure(created.stderr)
        for name in self.order:
            self.join(name)
            self.run_round(f"after {name} joined")
        self.stop_ottla()
        self.run_round("after ottla left")
        for name, member in self.members.items():
            request(member.agent, op="leave", member=name)

    def join(self, name):
        if name == "ottla":
            self.start_ottla()
            return
        self.members[name] = Member(self.clients[name])
        request(
            self.clients[name],
            op="join",
            member=name,
            group=self.name,
            topics=[self.name],
            protocol=self.protocol,
            strategy=self.strategy,
            reset="earliest",
            instance=None,
            session_timeout_ms=20000,
            heartbeat_interval_ms=HEARTBEAT_MS,
        )

    def start_ottla(self):
        args = ["consume", self.name, "--group", self.name, "-X", f"group.protocol={self.protocol}"]
        if self.strategy:
            args += ["-X", f"partition.assignment.strategy={self.strategy}"]
            args += ["-X", f"heartbeat.interval.ms={HEARTBEAT_MS}"]
        with open(self.output, "ab") as output, open(self.runner.dir / f"{self.name}.log", "ab") as log:
            self.process = subprocess.Popen(
                self.runner.ottla_command(*args), stdin=subprocess.DEVNULL, stdout=output, stderr=log, env=ENVIRONMENT
            )

    def stop_ottla(self):
        self.process.terminate()
        try:
            status = self.process.wait(EXIT_TIMEOUT)
        except subprocess.TimeoutExpired:
            raise ClusterFailure(f"ottla consume is still running {EXIT_TIMEOUT} s after SIGTERM") from None
        if status != -signal.SIGTERM:
            raise ClusterFailure(f"ottla consume exited with status {status} after SIGTERM")
        self.process = None

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def poll(self):
        """Updates the members, and returns the values that each client has consumed so far."""
        if self.process and self.process.poll() is not None:
            raise ClusterFailure(f"ottla consume exited with status {self.process.returncode}")
        consumed = {"ottla": self.output.read_text().split("\n")[:-1]}
        for name, member in self.members.items():
            member.update(request(member.agent, op="view", member=name))
            if member.error:
                raise ClusterFailure(f"{name} failed with {member.error}")
            consumed[name] = [value for *_, value in member.records]
        return consumed

    def check_stable(self):
        """Returns None if every member owns an equal share of the partitions, otherwise the problem."""
        self.poll()
        count = len(self.members) + bool(self.process)
        share = PARTITIONS // count
        for name, member in self.members.items():
            if len(member.owned or []) != share:
                return f"{name} owns {member.owned}"
        described = self.runner.ottla("group", "describe", self.name, "-o", "json")
        if described.returncode:
            return f"the group cannot be described: {described.stderr}"
        group = json.loads(described.stdout)["items"][0]
        sizes = [len((member["assignment"] or {}).get(self.name, [])) for member in group["members"]]
        if (group["state"], group["group_type"], sizes) != ("Stable", self.protocol, [share] * count):
            return f"the {group['group_type']} group is {group['state']} with the members {group['members']}"
        return None

    def run_round(self, context):
        """Waits for the rebalance, writes to every partition, and checks who consumes the records."""
        self.runner.wait(self.check_stable, context)
        first = len(self.written)
        batch = {str(number): number % PARTITIONS for number in range(first, first + PARTITIONS * RECORDS_PER_ROUND)}
        rows = [record(value, partition=partition) for value, partition in batch.items()]
        request(
            self.clients["java"], op="produce", topic=self.name, records=rows, acks="all", codec="none", idempotent=True
        )
        self.written |= set(batch)
        self.runner.wait(lambda: sorted(self.written.difference(*self.poll().values())), f"{context}; unread records")

        consumed = self.poll()
        counts = collections.Counter(value for values in consumed.values() for value in values)
        if extra := counts - collections.Counter(self.written):
            raise ClusterFailure(f"{context}, records were consumed more than once: {sorted(extra)}")
        names = [*self.members, *(["ottla"] if self.process else [])]
        for name in names:
            partitions = {batch[value] for value in consumed[name] if value in batch}
            if len(partitions) != PARTITIONS // len(names):
                raise ClusterFailure(f"{context}, {name} read the partitions {sorted(partitions)}")
        # Tell the agents to commit, because they do not commit automatically. `ottla consume` is expected to commit on
        # its own before it gives up a partition.
        for name, member in self.members.items():
            request(member.agent, op="commit", member=name)
