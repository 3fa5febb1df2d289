"""Deletes a topic under a running Java application, kills a leader, and runs the printed undo."""

import json
import re
import subprocess

import pytest

from harness import install
from harness.agents import java_program
from harness.paths import wait_until
from harness.tiering.terminal import TIMEOUT, Terminal

pytestmark = [pytest.mark.tiering, pytest.mark.soak, pytest.mark.needs("java", "mvn")]

START = "ottla start --config server.properties --data /var/lib/ottla"
SETTINGS = """
ottla.remote.storage.url={store}
default.replication.factor=2
offsets.topic.num.partitions=2
transaction.state.log.num.partitions=2
"""


def start_cluster(terminal):
    terminal.run(START)
    for node in (2, 3):
        terminal.run(f"{START} --join node-1:9092 --set node.id={node}")
    terminal.run("ottla cluster health")

    # Each node leads one partition.
    for topic in ("orders", "payments"):
        terminal.run(f"ottla topic create {topic} -p 3 -r 3")
    terminal.run("ottla config set --cluster ottla.backup.interval.ms=1h --yes")
    terminal.run("ottla backup now")


def committed(terminal, topic):
    return sorted(map(int, terminal.run(f"ottla consume {topic} --exit-at-end --isolation read-committed").split()))


def restore_replaced(terminal, undo):
    """Returns the orders in the topics that the application has re-created."""
    orders = []
    for index, topic in enumerate(json.loads(terminal.run("ottla backup deleted --output json"))["items"]):
        if topic["id"] not in undo:
            terminal.run(f"ottla restore --topic orders --topic-id={topic['id']} --as replaced-{index}")
            orders += committed(terminal, f"replaced-{index}")
    return orders


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_undo(directory, cleanup, protocol):
    install.java_clients()
    store = directory / "store"
    terminal = cleanup.enter_context(Terminal(directory, {"server.properties": SETTINGS.format(store=store)}))
    store.mkdir()
    start_cluster(terminal)

    output = directory / "consumed"
    with open(output, "w") as stdout, open(directory / "shop.log", "w") as stderr:
        command = [*java_program("conformance.Shop", heap="256m"), f"localhost:{terminal.port}", protocol]
        shop = cleanup.enter_context(subprocess.Popen(command, stdout=stdout, stderr=stderr))
        cleanup.callback(shop.kill)

    def consumed():
        return [int(line) for line in output.read_text().splitlines() if line.isdigit()]

    wait_until(lambda: len(consumed()) >= 50, "the application does not start", TIMEOUT)

    # The leader dies before it can upload anything.
    unmounted = store.rename(directory / "unmounted")
    store.touch()
    undo = re.search("To undo: (.*)", terminal.run("ottla topic delete orders --yes 2>&1"))[1]
    terminal.nodes[1].kill()
    store.unlink()
    unmounted.rename(store)
    terminal.run(f"{undo} --yes --replication-factor 2")

    last = max(committed(terminal, "payments")) + 20
    wait_until(lambda: max(consumed()) > last + 10, "the application does not continue", TIMEOUT)
    orders = [number for number in committed(terminal, "orders") if number <= last]
    payments = [number for number in committed(terminal, "payments") if number <= last]
    assert sorted(orders + restore_replaced(terminal, undo)) == payments

    wait_until(lambda: set(orders) <= set(consumed()), "the consumer has skipped orders", TIMEOUT)
    assert consumed().count(orders[0]) == 1, "the group has lost its offsets"
