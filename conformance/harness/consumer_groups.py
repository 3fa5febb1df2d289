"""Members of consumer groups: who owns which partitions, who reads what. An outcome is what a group comes to, never the way or the time there."""
import time

from . import agents, topics
from .scenarios import BEGIN, NEWEST, Scenario, record

SETTLE_LIMIT = 40.0
LOOK_AGAIN = 0.02
HEARTBEAT_MS = 300


class Member:
    """One member as the harness knows it, and the program it lives in."""

    def __init__(self, agent):
        self.agent = agent
        self.owned, self.events, self.records, self.error = None, [], [], None

    def update(self, view):
        self.owned, self.error = view["owned"], view["error"]
        self.events += view["events"]
        self.records += view["records"]


class Group(Scenario):
    """A group of one client's consumers on topics of its own."""

    def __init__(self, client, agent, broker, name):
        super().__init__(client, agent, broker, name)
        self.topic = self.group = f"{client}.{name.replace('/', '.')}"
        self.protocol = "consumer" if name.startswith("consumer-protocol/") else "classic"
        self.strategy = "range" if self.protocol == "classic" else None
        if client == "kafkajs":
            self.strategy = "roundrobin"  # it has no other
        self.topics, self.partitions, self.members = [self.topic], set(), {}

    def create(self, partitions=1, topic=None, **settings):
        self.topic = topic or self.topic
        super().create(partitions, **settings)
        self.partitions |= {f"{self.topic}-{partition}" for partition in range(partitions)}

    def fill(self, count, first=0, partitions=None, timestamp=BEGIN):
        """Writes `count` records to each partition of the topic."""
        partitions = len(self.partitions) if partitions is None else partitions
        rows = [record(f"value {i}", f"key {i}", p, timestamp=timestamp) for p in range(partitions) for i in range(first, first + count)]
        answer = self.agent.ask(op="produce", topic=self.topic, records=rows, acks="all", codec="none", idempotent=True)
        if "ok" not in answer:
            self.note("produce", answer)

    def join(self, *names, agent=None, group=None, reset="earliest", instance=None, session_ms=20000):
        for name in names:
            self.members[name] = Member(agent or self.agent)
            answer = self.members[name].agent.ask(
                op="join", member=name, group=group or self.group, topics=self.topics, protocol=self.protocol, strategy=self.strategy,
                reset=reset, instance=instance, session_timeout_ms=session_ms, heartbeat_interval_ms=HEARTBEAT_MS,
            )
            if "ok" not in answer:
                self.note(f"{name} joins", answer)

    def leave(self, *names):
        for name in names:
            answer = self.members.pop(name).agent.ask(op="leave", member=name)
            if "ok" not in answer:
                self.note(f"{name} leaves", answer)

    def commit(self, *names):
        for name in names or self.members:
            answer = self.members[name].agent.ask(op="commit", member=name)
            if "ok" not in answer:
                self.note(f"{name} commits", answer)

    def until(self, reached):
        """Looks at the members again and again; True once `reached()` is."""
        end = time.monotonic() + SETTLE_LIMIT
        while True:
            for name, member in self.members.items():
                member.update(member.agent.ask(op="view", member=name)["ok"])
            if reached():
                return True
            if time.monotonic() > end:
                return False
            time.sleep(LOOK_AGAIN)

    def settled(self, label, shares="named"):
        """
        Waits until every partition has one owner, shares differ by one partition at most, and every member was told its own, which may be none.
        By the consumer protocol, ids that are new in each run decide who gets what: then only the shares count, or only their sizes.
        """

        def reached():
            owned = [member.owned for member in self.members.values()]
            if self.protocol == "consumer":
                owned = [one or [] for one in owned]  # librdkafka does not mention an empty share
            sizes = [] if None in owned else [len(one) for one in owned]
            return sizes and sorted(sum(owned, [])) == sorted(self.partitions) and max(sizes) - min(sizes) <= 1

        done = self.until(reached)
        found = {name: self.short(member.owned) for name, member in self.members.items()}
        if done and self.protocol == "consumer":
            found = sorted(found.values()) if shares == "unnamed" else sorted(len(member.owned or []) for member in self.members.values())
        self.trace.append({label: found if done else {"not settled": found}})

    def short(self, partitions):
        """As text, without what all topics of the case begin with."""
        return None if partitions is None else " ".join(name.removeprefix(self.group).strip(".-") for name in partitions)

    def read(self, label, count, names=None, repeats=True):
        """Waits until members read `count` different records; tells the offsets by partition and how many came more than once, if `repeats`."""
        members = [self.members[name] for name in names or self.members]
        rows = lambda: [(f"{topic}-{partition}", offset) for member in members for topic, partition, offset, _ in member.records]
        self.until(lambda: len(set(rows())) >= count)
        found, offsets = rows(), {}
        for partition, offset in sorted(set(found)):
            offsets.setdefault(self.short([partition]), []).append(offset)
        for member in members:
            member.records = []
        if self.protocol == "consumer":
            offsets = sorted(offsets.values())
        self.trace.append({label: {"offsets": offsets, **({"again": len(found) - len(set(found))} if repeats else {})}})

    def moved(self, label, name):
        """What a member was given and had to give up since it was last asked."""
        member = self.members[name]
        told = len if self.protocol == "consumer" else self.short
        events = [[word, told(partitions)] for word, partitions in member.events if partitions]
        member.events = []
        self.trace.append({label: events})

    def end(self):
        for name in list(self.members):
            try:
                self.leave(name)
            except agents.Dead:
                pass


# --------------------------------------------------------------------------------------------- the scenarios


def scale(s):
    """One member, three, one again; each goes on where the owner before it committed."""
    s.create(partitions=6)
    s.join("a")
    s.settled("one")
    s.join("b", "c")
    s.settled("three")
    s.fill(2)
    s.read("read by three", 12)
    s.commit()
    s.leave("b", "c")
    s.settled("one again")
    s.fill(1, first=2)
    s.read("read by one", 6)


def idle(s):
    """More members than partitions."""
    s.create(partitions=2)
    s.join("a", "b", "c")
    s.settled("three members, two partitions")
    s.fill(3)
    s.read("read", 6)
    s.commit(*[name for name, member in s.members.items() if member.owned])
    s.leave(*[name for name, member in s.members.items() if member.owned][:1])
    s.settled("one left")
    s.fill(1, first=3)
    s.read("read by the others", 2)


def crash(s):
    """A member is killed: its partitions move, and what it did not commit is read again."""
    s.create(partitions=4)
    other = agents.start(s.client, s.broker.bootstrap, s.broker.folder / f"{s.client}-victim.log")
    try:
        s.join("a")
        s.join("b", agent=other, session_ms=3000)
        s.settled("two")
        s.fill(2)
        s.read("read", 8)
        s.commit("a")
    finally:
        other.close()
    del s.members["b"]
    s.settled("b was killed")
    s.read("read again by a", 4)


def static(s):
    """A static member comes back within its session timeout: nobody else notices."""
    s.create(partitions=4)
    s.join("a", instance="first")
    s.join("b", instance="second")
    s.settled("two")
    s.until(lambda: True)
    s.members["a"].events = []
    s.leave("b")
    s.join("b", instance="second")
    s.settled("b is back")
    s.fill(1)
    s.read("read", 4)
    s.moved("what a noticed", "a")


def cooperative(s):
    """Only what moves is given up."""
    s.create(partitions=4)
    s.strategy = s.strategy and "cooperative-sticky"
    s.join("a")
    s.settled("one")
    s.moved("a at first", "a")
    s.join("b")
    s.settled("two")
    s.moved("a when b came", "a")
    s.moved("b", "b")


def split(strategy):
    """Two topics of 3 and 4 partitions over three members, as the client computes it."""

    def scenario(s):
        first = s.topic
        s.create(partitions=3, topic=f"{first}.one")
        s.create(partitions=4, topic=f"{first}.two")
        s.topics = [f"{first}.one", f"{first}.two"]
        s.strategy = strategy
        s.join("a", "b", "c")
        s.settled("three", "unnamed" if strategy == "range" else "named")

    return scenario


def many(s):
    """Every group sees every record."""
    s.create(partitions=2)
    s.fill(5)
    names = [f"m{i}" for i in range(6)]
    for name in names:
        s.join(name, group=f"{s.group}.{name}")
    for name in names:
        s.read(name, 10, names=[name])


def resume(s):
    """What was committed is not read again, what was not is."""
    s.create(partitions=2)
    s.fill(3)
    s.join("a")
    s.read("from the beginning", 6)
    s.commit()
    s.fill(2, first=3)
    s.read("not committed", 4)
    s.leave("a")
    s.join("b")
    s.read("by the next member", 4)


def reset_latest(s):
    """Records are written until one arrives: the client may look for the end late."""
    s.create()
    s.fill(5)
    s.join("a", reset="latest")
    s.settled("one")
    member = s.members["a"]
    for number in range(5, 200):
        s.fill(1, first=number)
        end = time.monotonic() + 0.3
        if s.until(lambda: member.records or time.monotonic() > end) and member.records:
            break
    s.trace.append({"the first was there before": [row[2] < 5 for row in member.records[:1]]})


def reset_none(s):
    s.create()
    s.fill(5)
    s.join("a", reset="none")
    s.until(lambda: s.members["a"].error)
    s.trace.append({"error": s.members["a"].error, "records": len(s.members["a"].records)})


def reset_by_duration(s):
    """KIP-1106: from the records of the last hour."""
    s.create()
    s.fill(5)
    s.fill(3, first=5, timestamp=int(time.time() * 1000))
    s.join("a", reset="by_duration:PT1H")
    s.read("read", 3)


def before_kill(s):
    """Two members with all committed; then the node is killed and started again."""
    s.create(partitions=4)
    s.join(*("a", "b") if s.protocol == "classic" else ("c", "d"), session_ms=8000)  # both groups live in one program
    s.settled("before")
    s.fill(2)
    s.read("read before", 8)
    s.commit()


def after_kill(s):
    """The group goes on, by the same members or, where a client gives up, by new ones: nothing that was committed is read again."""
    try:
        topics.settle(s.broker, s.topic, 4)
        s.fill(2, first=2)
        s.read("read after", 8, repeats=False)
        s.settled("after")
    finally:
        s.end()


SCENARIOS = {
    "scale": scale, "idle": idle, "crash": crash, "static": static, "cooperative": cooperative, "range": split("range"),
    "roundrobin": split("roundrobin"), "many": many, "resume": resume, "reset-latest": reset_latest, "reset-none": reset_none,
    "reset-by-duration": reset_by_duration,
}
# Their members live through the kill of the node.
RESTARTS = ("group/restart", "consumer-protocol/restart")
CLIENTS = ("confluent-kafka", "java", "franz-go", "sarama", "kafka-python", "aiokafka", "kafkajs", "kafka-go", *NEWEST)
# What a client cannot do.
NOT_FOR = {
    "confluent-kafka": {"reset-by-duration"},
    "sarama": {"cooperative", "reset-none", "reset-by-duration"}, "kafka-python": {"reset-by-duration"},
    "aiokafka": {"cooperative", "reset-by-duration"}, "kafkajs": {"static", "cooperative", "range", "reset-none", "reset-by-duration"},
    "kafka-go": {"static", "cooperative", "reset-none", "reset-by-duration"},
}
# By KIP-848 the broker assigns, by its own strategies, and members always move one by one.
CONSUMER_PROTOCOL = ("confluent-kafka", "java", "franz-go")
# franz-go does not say that a static member is away for a while: its place is free only when its session ends.
NOT_FOR_CONSUMER_PROTOCOL = {"franz-go": {"static"}}
CONSUMER_PROTOCOL_SCENARIOS = {**SCENARIOS, "uniform": split("uniform")}
CONSUMER_PROTOCOL_SCENARIOS.pop("roundrobin")


def names(client):
    """Every case of a client, in order."""
    if client in NEWEST:
        return ["group/scale"]
    left_out = NOT_FOR.get(client, set())
    found = [f"group/{name}" for name in SCENARIOS if name not in left_out] if client in CLIENTS else []
    if client in CONSUMER_PROTOCOL:
        left_out = left_out | NOT_FOR_CONSUMER_PROTOCOL.get(client, set())
        found += [f"consumer-protocol/{name}" for name in CONSUMER_PROTOCOL_SCENARIOS if name not in left_out]
    return found + list(RESTARTS[:2 if client in CONSUMER_PROTOCOL else 1] if client in CLIENTS else ())


def run(s):
    kind, name = s.name.split("/")
    try:
        (SCENARIOS if kind == "group" else CONSUMER_PROTOCOL_SCENARIOS)[name](s)
    finally:
        s.end()
