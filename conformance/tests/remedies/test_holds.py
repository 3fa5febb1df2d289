"""The remedies for topics whose retention waits for a group."""

import json

import pytest

from harness.paths import wait_until
from harness.remedies.drill import ALTERNATIVE, RUN, Diagnose
from harness.remedies.samples import Sample
from harness.remedies.tmpfs import MIB

from .test_disks import start_on_volume

pytestmark = [pytest.mark.remedies, pytest.mark.soak, pytest.mark.needs("linux", "root")]
HOLD = "ottla.retention.hold.groups"
RECORD_BYTES = MIB // 2


def hold_records(drill, count, hold=(HOLD, "billing")):
    """Writes records that expire at once, and that the stopped group `billing` has not read."""
    orders = Sample(drill, "orders", configs=dict([("segment.bytes", MIB), ("retention.ms", 1), hold]), count=0)
    drill.cluster.ottla("group", "seek", "billing", "--create", "--topic", "orders", "--to", "@earliest", "--yes")
    orders.write(count, size=RECORD_BYTES)


def start_offset(drill):
    topic = json.loads(drill.cluster.ottla("topic", "describe", "orders", "-o", "json"))["items"][0]
    return topic["partitions"][0]["log_start_offset"]


def expect_deletion(drill, end_offset):
    wait_until(lambda: start_offset(drill) == end_offset, "retention has not deleted the records")


def catch_up(drill, count):
    def consume():
        drill.cluster.ottla("consume", "orders", "--group", "billing", "--limit", count, "--format", "%o\\n")

    return Diagnose("Let the group catch up", "billing", consume)


@pytest.mark.provokes("held_records")
def test_group_catches_up_before_the_disk_is_nearly_full(drill):
    start_on_volume(drill, 1)
    hold_records(drill, 40)

    problem = drill.expect("held_records", saying="because group billing has not read them. Retention will delete")
    assert start_offset(drill) == 0

    drill.follow(problem, catch_up(drill, 40), ALTERNATIVE, ALTERNATIVE)
    drill.expect_cleared()
    expect_deletion(drill, 40)


@pytest.mark.provokes("held_records")
def test_nobody_needs_the_held_records(drill):
    start_on_volume(drill, 1)
    hold_records(drill, 40)

    def remove_group():
        drill.cluster.ottla("config", "unset", "--topic", "orders", HOLD, "--yes")

    problem = drill.expect("held_records", saying="Retention will delete")
    drill.follow(problem, ALTERNATIVE, (f"remove the group from {HOLD}", remove_group), ALTERNATIVE)
    drill.expect_cleared()
    expect_deletion(drill, 40)


@pytest.mark.provokes("held_records")
def test_nobody_needs_the_records_of_a_recently_active_group(drill):
    start_on_volume(drill, 1)
    hold_records(drill, 30, hold=("ottla.retention.hold.active.ms", 3_600_000))

    problem = drill.expect("held_records", saying="because group billing has not read them. Retention will delete")
    drill.follow(problem, ALTERNATIVE, RUN, ALTERNATIVE)
    drill.expect_cleared()
    expect_deletion(drill, 30)


@pytest.mark.provokes("held_records")
def test_nearly_full_disk_suspends_the_hold(drill):
    volume = start_on_volume(drill, 1)
    hold_records(drill, 4)
    volume.fill(free_bytes=MIB)

    problem = drill.expect("held_records", saying="is nearly full, so retention deletes")
    expect_deletion(drill, 4)
    assert "retention stopped waiting" in drill.cluster.ottla("cluster", "events")

    drill.follow(problem, ("enlarge the volume of broker 1", volume.enlarge))
    drill.expect_cleared()
