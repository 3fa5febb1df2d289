"""Consumer group scenarios. They compare stable assignments, consumed records and, in a few cases, rebalance events."""

import time

from . import agents, topics
from .scenarios import BASE_TIMESTAMP, NEWEST, Scenario, record

STABILIZE_TIMEOUT = 40.0
POLL_INTERVAL = 0.02
HEARTBEAT_MS = 300


class Member:
    """The last reported state of a group member, and the agent that runs it."""

    def __init__(self, agent):
        self.agent = agent
        self.owned, self.events, self.records, self.error = None, [], [], None

    def update(self, view):
        self.owned, self.error = view["owned"], view["error"]
        self.events += view["events"]
        self.records += view["records"]


class Group(Scenario):
    """A scenario whose group members all use the same client library, on topics that no other scenario uses."""

    def __init__(self, client, agent, broker, name):
        super().__init__(client, agent, broker, name)
        self.topic = self.group = f"{client}.{name.replace('/', '.')}"
        self.protocol = "consumer" if name.startswith("consumer-protocol/") else "classic"
        self.strategy = "range" if self.protocol == "classic" else None
        if client == "kafkajs":
            self.strategy = "roundrobin"  # the only assignor in kafkajs
        self.topics, self.partitions, self.members = [self.topic], set(), {}

    def create(self, partitions=1, topic=None, **settings):
        self.topic = topic or self.topic
        super().create(partitions, **settings)
        self.partitions |= {f"{self.topic}-{partition}" for partition in range(partitions)}

    def write_records(self, count, first=0, partitions=None, timestamp=BASE_TIMESTAMP):
        """Writes `count` records to each partition of the topic."""
        partitions = len(self.partitions) if partitions is None else partitions
        rows = [
            record(f"value {i}", f"key {i}", p, timestamp=timestamp)
            for p in range(partitions)
            for i in range(first, first + count)
        ]
        response = self.agent.request(
            op="produce", topic=self.topic, records=rows, acks="all", codec="none", idempotent=True
        )
        if "ok" not in response:
            self.add_trace("produce", response)

    def join(self, *names, agent=None, group=None, reset="earliest", instance=None, session_ms=20000):
        for name in names:
            self.members[name] = Member(agent or self.agent)
            response = self.members[name].agent.request(
                op="join",
                member=name,
                group=group or self.group,
                topics=self.topics,
                protocol=self.protocol,
                strategy=self.strategy,
                reset=reset,
                instance=instance,
                session_timeout_ms=session_ms,
                heartbeat_interval_ms=HEARTBEAT_MS,
            )
            if "ok" not in response:
                self.add_trace(f"{name} joins", response)

    def leave(self, *names):
        for name in names:
            response = self.members.pop(name).agent.request(op="leave", member=name)
            if "ok" not in response:
                self.add_trace(f"{name} leaves", response)

    def commit(self, *names):
        for name in names or self.members:
            response = self.members[name].agent.request(op="commit", member=name)
            if "ok" not in response:
                self.add_trace(f"{name} commits", response)

    def poll_until(self, condition):
        """Polls the members until `condition()` is true. Returns False on timeout."""
        deadline = time.monotonic() + STABILIZE_TIMEOUT
        while True:
            for name, member in self.members.items():
                member.update(member.agent.request(op="view", member=name)["ok"])
            if condition():
                return True
            if time.monotonic() > deadline:
                return False
            time.sleep(POLL_INTERVAL)

    def await_stable(self, label, compare="named"):
        """Waits until the assignment is complete and balanced, and adds it to the trace.

        Every partition must have one owner, and every member must have received an assignment, which may be empty.
        Assignment sizes may differ by at most one.

        With the consumer protocol, the assignment depends on IDs that differ between runs. The trace then holds only
        the assignment sizes or, if `compare` is "unnamed", the assignments without the member names.
        """

        def is_stable():
            owned = [member.owned for member in self.members.values()]
            if self.protocol == "consumer":
                owned = [item or [] for item in owned]  # librdkafka does not report an empty assignment
            sizes = [] if None in owned else [len(item) for item in owned]
            return sizes and sorted(sum(owned, [])) == sorted(self.partitions) and max(sizes) - min(sizes) <= 1

        done = self.poll_until(is_stable)
        assignment = {name: self.abbreviate(member.owned) for name, member in self.members.items()}
        if done and self.protocol == "consumer":
            assignment = (
                sorted(assignment.values())
                if compare == "unnamed"
                else sorted(len(member.owned or []) for member in self.members.values())
            )
        self.trace.append({label: assignment if done else {"not stable": assignment}})

    def abbreviate(self, partitions):
        """Joins partition names into one string, without the scenario's topic prefix."""
        return (
            None if partitions is None else " ".join(name.removeprefix(self.group).strip(".-") for name in partitions)
        )

    def read(self, label, count, names=None, repeats=True):
        """Waits until the members have consumed `count` distinct records, and traces the offsets by partition.

        If `repeats` is true, also traces the number of duplicates.
        """
        members = [self.members[name] for name in names or self.members]

        def rows():
            return [
                (f"{topic}-{partition}", offset) for member in members for topic, partition, offset, _ in member.records
            ]

        self.poll_until(lambda: len(set(rows())) >= count)
        consumed, offsets = rows(), {}
        for partition, offset in sorted(set(consumed)):
            offsets.setdefault(self.abbreviate([partition]), []).append(offset)
        for member in members:
            member.records = []
        if self.protocol == "consumer":
            offsets = sorted(offsets.values())
        self.trace.append(
            {label: {"offsets": offsets, **({"duplicates": len(consumed) - len(set(consumed))} if repeats else {})}}
        )

    def trace_events(self, label, name):
        """Traces the partitions assigned to and revoked from a member since the previous call."""
        member = self.members[name]
        describe = len if self.protocol == "consumer" else self.abbreviate
        events = [[event, describe(partitions)] for event, partitions in member.events if partitions]
        member.events = []
        self.trace.append({label: events})

    def close(self):
        for name in list(self.members):
            try:
                self.leave(name)
            except agents.AgentDied:
                pass


# Scenarios


def scale(s):
    """Scales from one member to three and back. Each new owner resumes at the committed offset."""
    s.create(partitions=6)
    s.join("a")
    s.await_stable("one")
    s.join("b", "c")
    s.await_stable("three")
    s.write_records(2)
    s.read("read by three", 12)
    s.commit()
    s.leave("b", "c")
    s.await_stable("one again")
    s.write_records(1, first=2)
    s.read("read by one", 6)


def idle(s):
    """Runs more members than there are partitions."""
    s.create(partitions=2)
    s.join("a", "b", "c")
    s.await_stable("three members, two partitions")
    s.write_records(3)
    s.read("read", 6)
    s.commit(*[name for name, member in s.members.items() if member.owned])
    s.leave(*[name for name, member in s.members.items() if member.owned][:1])
    s.await_stable("one left")
    s.write_records(1, first=3)
    s.read("read by the others", 2)


def crash(s):
    """Kills a member. The other member takes over its partitions and rereads the uncommitted records."""
    s.create(partitions=4)
    victim = agents.start(s.client, s.broker.bootstrap, s.broker.dir / f"{s.client}-victim.log")
    try:
        s.join("a")
        s.join("b", agent=victim, session_ms=3000)
        s.await_stable("two")
        s.write_records(2)
        s.read("read", 8)
        s.commit("a")
    finally:
        victim.close()
    del s.members["b"]
    s.await_stable("b was killed")
    s.read("read again by a", 4)


def static(s):
    """Restarts a static member within its session timeout, which must not trigger a rebalance."""
    s.create(partitions=4)
    s.join("a", instance="first")
    s.join("b", instance="second")
    s.await_stable("two")
    s.poll_until(lambda: True)
    s.members["a"].events = []
    s.leave("b")
    s.join("b", instance="second")
    s.await_stable("b is back")
    s.write_records(1)
    s.read("read", 4)
    s.trace_events("events of a", "a")


def cooperative(s):
    """Checks that a cooperative rebalance revokes only the partitions that move."""
    s.create(partitions=4)
    s.strategy = s.strategy and "cooperative-sticky"
    s.join("a")
    s.await_stable("one")
    s.trace_events("initial events of a", "a")
    s.join("b")
    s.await_stable("two")
    s.trace_events("events of a after b joined", "a")
    s.trace_events("b", "b")


def assignor(strategy):
    """Returns a scenario in which `strategy` assigns topics of 3 and 4 partitions to three members."""

    def scenario(s):
        first = s.topic
        s.create(partitions=3, topic=f"{first}.one")
        s.create(partitions=4, topic=f"{first}.two")
        s.topics = [f"{first}.one", f"{first}.two"]
        s.strategy = strategy
        s.join("a", "b", "c")
        s.await_stable("three", "unnamed" if strategy == "range" else "named")

    return scenario


def many_groups(s):
    """Checks that each of several groups consumes every record."""
    s.create(partitions=2)
    s.write_records(5)
    names = [f"m{i}" for i in range(6)]
    for name in names:
        s.join(name, group=f"{s.group}.{name}")
    for name in names:
        s.read(name, 10, names=[name])


def resume(s):
    """Checks that a new member rereads only the uncommitted records."""
    s.create(partitions=2)
    s.write_records(3)
    s.join("a")
    s.read("from the beginning", 6)
    s.commit()
    s.write_records(2, first=3)
    s.read("not committed", 4)
    s.leave("a")
    s.join("b")
    s.read("by the next member", 4)


def reset_latest(s):
    """Checks that a reset to "latest" skips old records.

    The member may look up the latest offset only after the first new records are written, and so skip them too.
    The scenario therefore keeps producing until the member has consumed a record.
    """
    s.create()
    s.write_records(5)
    s.join("a", reset="latest")
    s.await_stable("one")
    member = s.members["a"]
    for number in range(5, 200):
        s.write_records(1, first=number)
        deadline = time.monotonic() + 0.3
        if s.poll_until(lambda deadline=deadline: member.records or time.monotonic() > deadline) and member.records:
            break
    s.trace.append({"first record predates the join": [row[2] < 5 for row in member.records[:1]]})


def reset_none(s):
    s.create()
    s.write_records(5)
    s.join("a", reset="none")
    s.poll_until(lambda: s.members["a"].error)
    s.trace.append({"error": s.members["a"].error, "records": len(s.members["a"].records)})


def reset_by_duration(s):
    """Resets to the records of the last hour (KIP-1106)."""
    s.create()
    s.write_records(5)
    s.write_records(3, first=5, timestamp=int(time.time() * 1000))
    s.join("a", reset="by_duration:PT1H")
    s.read("read", 3)


def before_kill(s):
    """Leaves two members running with all offsets committed, ready for the broker restart."""
    s.create(partitions=4)
    # The classic group and the consumer protocol group run in one agent, so their member names must differ.
    s.join(*("a", "b") if s.protocol == "classic" else ("c", "d"), session_ms=8000)
    s.await_stable("before")
    s.write_records(2)
    s.read("read before", 8)
    s.commit()


def after_kill(s):
    """Checks that the group resumes at its committed offsets, even if the client rejoins with new member IDs."""
    try:
        topics.await_leaders(s.broker, s.topic, 4)
        s.write_records(2, first=2)
        s.read("read after", 8, repeats=False)
        s.await_stable("after")
    finally:
        s.close()


SCENARIOS = {
    "scale": scale,
    "idle": idle,
    "crash": crash,
    "static": static,
    "cooperative": cooperative,
    "range": assignor("range"),
    "roundrobin": assignor("roundrobin"),
    "many": many_groups,
    "resume": resume,
    "reset-latest": reset_latest,
    "reset-none": reset_none,
    "reset-by-duration": reset_by_duration,
}
# The members of these groups keep running while the broker is killed and restarted.
RESTART_CASES = ("group/restart", "consumer-protocol/restart")
CLIENTS = ("confluent-kafka", "java", "franz-go", "sarama", "kafka-python", "aiokafka", "kafkajs", "kafka-go", *NEWEST)
# Scenarios that need a feature that the client lacks.
UNSUPPORTED = {
    "confluent-kafka": {"reset-by-duration"},
    "sarama": {"cooperative", "reset-none", "reset-by-duration"},
    "kafka-python": {"reset-by-duration"},
    "aiokafka": {"cooperative", "reset-by-duration"},
    "kafkajs": {"static", "cooperative", "range", "reset-none", "reset-by-duration"},
    "kafka-go": {"static", "cooperative", "reset-none", "reset-by-duration"},
}
# Clients that support KIP-848, in which the broker assigns partitions and rebalances are always incremental.
CONSUMER_PROTOCOL = ("confluent-kafka", "java", "franz-go")
# franz-go does not send a static leave (epoch -2), so the instance ID stays in use until the session expires.
UNSUPPORTED_WITH_CONSUMER_PROTOCOL = {"franz-go": {"static"}}
CONSUMER_PROTOCOL_SCENARIOS = {**SCENARIOS, "uniform": assignor("uniform")}
CONSUMER_PROTOCOL_SCENARIOS.pop("roundrobin")


def names(client):
    """Returns the group cases of a client, in execution order."""
    if client in NEWEST:
        return ["group/scale"]
    skipped = UNSUPPORTED.get(client, set())
    cases = [f"group/{name}" for name in SCENARIOS if name not in skipped] if client in CLIENTS else []
    if client in CONSUMER_PROTOCOL:
        skipped = skipped | UNSUPPORTED_WITH_CONSUMER_PROTOCOL.get(client, set())
        cases += [f"consumer-protocol/{name}" for name in CONSUMER_PROTOCOL_SCENARIOS if name not in skipped]
    return cases + list(RESTART_CASES[: 2 if client in CONSUMER_PROTOCOL else 1] if client in CLIENTS else ())


def run(s):
    kind, name = s.name.split("/")
    try:
        (SCENARIOS if kind == "group" else CONSUMER_PROTOCOL_SCENARIOS)[name](s)
    finally:
        s.close()
