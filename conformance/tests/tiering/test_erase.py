"""Executes docs/operate/erase.md on three nodes, and then searches their disks and their store for the person."""

import json
import re

import pytest

from harness.paths import wait_until
from harness.tiering.terminal import TIMEOUT, Rejection, Terminal, blocks

pytestmark = [pytest.mark.tiering, pytest.mark.soak]

PERSON = "ann@example.com"
OTHER = "bob@example.com"
NODES = ["node-1", "node-2", "node-3"]
START = "ottla start --config server.properties --data /var/lib/ottla"
SETTINGS = """
ottla.remote.storage.url={store}
default.replication.factor=3
log.retention.check.interval.ms=1000
log.cleaner.backoff.ms=1000
offsets.topic.num.partitions=2
rlmm.config.remote.log.metadata.topic.num.partitions=2
"""
# One batch per command. The search of the files would not find compressed records.
PRODUCE = "ottla produce -X compression.type=none -X linger.ms=1000"
# The page promises a minute, and a slow machine gets a margin.
ERASED_WITHIN_S = 90


def files_with(text, directory):
    """Returns the files below `directory` that contain the text."""
    found = []
    for path in directory.rglob("*"):
        try:
            if path.is_file() and text.encode() in path.read_bytes():
                found.append(path)
        except FileNotFoundError:
            # Its content may have moved to a file that the search has already passed.
            return files_with(text, directory)
    return found


def tier(terminal, values, end_offset):
    """Writes one tiered segment, and waits until the leader has deleted its own copy."""

    def local_start():
        (topic,) = json.loads(terminal.run("ottla topic describe events --output json"))["items"]
        return topic["partitions"][0].get("local_log_start_offset")

    terminal.run(f"{PRODUCE} events {values}")
    wait_until(lambda: local_start() == end_offset, "the segment is not tiered", TIMEOUT, 0.2)


def start_cluster(terminal):
    """Writes the person's address next to another one in each kind of topic, and backs it up."""
    terminal.run(START)
    for node in (2, 3):
        terminal.run(f"{START} --join node-1:9092 --set node.id={node}")
    terminal.run("ottla cluster health")
    terminal.run("ottla config set --cluster ottla.backup.interval.ms=1h --yes")

    terminal.run("ottla topic create customers -p 1 -c cleanup.policy=compact")
    terminal.run(f"{PRODUCE} customers --key-sep = 42={PERSON} 43={OTHER}")
    for topic in ("orders", "dlq.orders"):
        terminal.run(f"ottla topic create {topic} -p 1")
        terminal.run(f"{PRODUCE} {topic} earlier {PERSON} {OTHER}")
    terminal.run("ottla backup now")

    terminal.run("ottla topic create events -p 1 -c remote.storage.enable=true -c local.retention.ms=1")
    tier(terminal, PERSON, 1)
    tier(terminal, f"{PERSON} shares-the-segment", 3)
    tier(terminal, OTHER, 4)
    terminal.run("ottla backup now")


def follow_guide(terminal):
    guide = blocks("operate/erase.md", "sh")
    (search,) = guide.pop("Find the records")
    tombstone, compaction, trim = guide.pop("Delete them")
    (purge,) = guide.pop("Purge the store")
    assert not guide, "the page has commands that this test does not run"

    found = [line.split()[:3] for line in terminal.run(search).splitlines()]
    assert sorted(topic for topic, _, _ in found) == ["customers", "dlq.orders", "events", "events", "orders"]

    terminal.run(tombstone)
    terminal.run(compaction.replace("=1m", "=1s"))
    for topic, _, offset in found:
        if topic != "customers":
            terminal.run(trim.replace("orders", topic).replace("1043", str(int(offset) + 1)))
    wait_until(lambda: not terminal.run(search), "the search still finds the person", TIMEOUT, 0.5)

    with pytest.raises(Rejection, match="of events-0 share a tiered segment with 1 later record") as rejection:
        terminal.run(purge)
    (remedy,) = re.findall("`(ottla topic trim .*?)`", str(rejection.value))
    terminal.run(f"{remedy} --yes")
    terminal.run(purge)

    kept = [line.split()[0] for line in terminal.run(search.replace(PERSON, OTHER)).splitlines()]
    assert sorted(kept) == ["customers", "dlq.orders", "events", "orders"]


@pytest.fixture(scope="module")
def erased(run_dir):
    """Yields the directory of a running cluster from which the person has just been erased."""
    directory = run_dir / "guides" / "erase"
    with Terminal(directory, {"server.properties": SETTINGS.format(store=directory / "store")}) as terminal:
        (directory / "store").mkdir()
        start_cluster(terminal)
        for place in ["store", *NODES]:
            assert files_with(PERSON, directory / place), f"the search cannot find the person in {place}"

        follow_guide(terminal)
        yield directory


def test_the_store_has_no_trace(erased):
    assert files_with(PERSON, erased / "store") == []
    assert files_with(OTHER, erased / "store")


def test_no_disk_has_a_trace(erased):
    def traces():
        return [path for node in NODES for path in files_with(PERSON, erased / node)]

    wait_until(lambda: not traces(), lambda: f"the person is still in {traces()}", ERASED_WITHIN_S, 1)
