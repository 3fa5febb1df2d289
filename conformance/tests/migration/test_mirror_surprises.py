"""Other applications and an operator interfere with a copy. That must neither block it needlessly, nor stay silent."""

import json
import urllib.request

import pytest
from confluent_kafka import Consumer, TopicPartition

from harness.paths import HarnessError, wait_until
from harness.remedies.mirror import NAME, TOPIC, Mirror
from harness.remedies.nodes import DrillCluster

pytestmark = [pytest.mark.migration, pytest.mark.soak]


@pytest.fixture
def mirror(directory, cleanup):
    """A mirror that has not started. The group `billing` is at offset 5 of each partition."""
    destination = DrillCluster(directory / "destination")
    registry = destination.fix_registry_port()
    cleanup.callback(destination.kill_all)
    destination.start()
    destination.environment["OTTLA_REGISTRY"] = registry

    mirror = Mirror(directory, cleanup, destination)
    mirror.source.ottla("topic", "create", "other", "--partitions", 1)
    mirror.source.ottla("group", "seek", "billing", "--create", "--topic", TOPIC, "--to", 5, "--yes")
    return mirror


def restart(mirror, *flags):
    mirror.process.kill()
    mirror.start(*flags)


def call(url, method="GET", body=None):
    request = urllib.request.Request(url, body and json.dumps(body).encode(), method=method)
    request.add_header("Content-Type", "application/json")
    with urllib.request.urlopen(request, timeout=30) as response:
        return json.load(response)


def test_mirror_restores_a_group_that_is_deleted_in_the_destination(mirror):
    mirror.start()
    mirror.await_status(lambda status: status["groups"] == 1)

    mirror.destination.ottla("group", "delete", "billing", "--yes")
    wait_until(lambda: "billing" in mirror.destination.ottla("group", "list"), "the group stays deleted", 60, 1)


def test_mirror_names_a_group_that_it_no_longer_follows(mirror):
    mirror.start()
    mirror.await_status(lambda status: status["groups"] == 1)

    restart(mirror, "--exclude-group", "billing")
    mirror.await_status(lambda status: status["groups"] == 0)
    assert "keep older offsets" in mirror.promote()


def test_mirror_process_exits_without_an_error_after_a_deletion(mirror):
    """A supervisor would restart a process that fails, and so create the mirror again."""
    mirror.start()
    mirror.await_copy()

    mirror.destination.ottla("mirror", "delete", NAME, "--yes")
    assert mirror.process.wait(180) == 0


def test_mirror_ignores_the_transactions_of_other_topics(mirror):
    producer = mirror.begin_transaction("other")
    consumer = Consumer({"bootstrap.servers": mirror.source.bootstrap, "group.id": "other-team"})
    producer.send_offsets_to_transaction([TopicPartition("other", 0, 1)], consumer.consumer_group_metadata(), 60)
    consumer.close()

    mirror.start("--topic", TOPIC)
    mirror.await_copy()
    mirror.promote()


def test_mirror_says_which_transaction_holds_back_the_groups(mirror):
    mirror.begin_transaction("other")
    mirror.start()
    mirror.await_status(lambda status: status.get("open_transactions") == ["other"])

    assert "the offsets of all groups" in mirror.destination.ottla("mirror", "promote", NAME, "--force", "--yes")


def test_mirror_counts_a_trim_that_ends_inside_a_batch(mirror):
    mirror.start("--topic", "other")
    mirror.await_status(lambda status: status["lag"] == 0)
    mirror.process.kill()

    mirror.source.ottla("produce", "other", *map(str, range(100)), "-X", "linger.ms=1000")
    mirror.source.ottla("topic", "trim", "other", "--before", 60, "--yes")
    mirror.start("--topic", "other")

    status = mirror.await_status(lambda status: status["topics"][0]["copied"] == 40)
    assert status["topics"][0]["overtaken"] == 60


def test_mirror_commands_see_what_the_selection_and_the_source_have_become(mirror):
    mirror.start()
    mirror.await_copy()
    assert "keeps copying other" in mirror.run("run", "--topic", TOPIC, "--dry-run")
    assert "No backup can undo" in mirror.destination.ottla("topic", "delete", "other", "--dry-run")
    mirror.destination.ottla("partition", "replicate", "--topic", "other", "--replication-factor", 1, "--yes")

    mirror.source.ottla("topic", "delete", "other", "--yes")
    with pytest.raises(HarnessError, match="other-0: the source no longer lists it"):
        mirror.run("verify")
    mirror.destination.ottla("topic", "delete", "other", "--yes")
    mirror.await_status(lambda status: len(status["topics"]) == 1)
    mirror.promote()

    mirror.source.ottla("produce", "forgotten", "late", "--create")
    with pytest.raises(HarnessError, match="forgotten-0"):
        mirror.run("verify")


def test_mirror_skips_the_schema_ids_that_its_source_has_skipped(mirror):
    source, destination = mirror.source_registry, mirror.destination.environment["OTTLA_REGISTRY"]
    for context, max_id in ((":.:", 500_000), (":.team:", 900_000)):
        call(f"{source}/subjects/{context}old/versions", "POST", {"schema": '"string"'})
        call(f"{source}/ottla/issued-ids/{context}", "PUT", {"maxId": max_id})

    mirror.start("--source-registry", source)
    mirror.await_copy()

    for context in (":.:", ":.team:"):
        path, schema = f"subjects/{context}new/versions", {"schema": '"long"'}
        assert call(f"{destination}/{path}", "POST", schema)["id"] > call(f"{source}/{path}", "POST", schema)["id"]


def test_mirror_follows_the_schemas_until_it_is_told_not_to(mirror):
    source, destination = mirror.source_registry, mirror.destination.environment["OTTLA_REGISTRY"]
    call(f"{source}/config/:.team:", "PUT", {"compatibility": "NONE"})
    for schema in ('"string"', '"long"'):
        call(f"{source}/subjects/:.team:id/versions", "POST", {"schema": schema})

    def versions():
        subjects = call(f"{destination}/subjects?subjectPrefix=:*:")
        return subjects and call(f"{destination}/subjects/:.team:id/versions")

    mirror.start("--source-registry", source)
    wait_until(lambda: versions() == [1, 2], "the schemas are not copied", interval=0.5)
    for permanent in ("false", "true"):
        call(f"{source}/subjects/:.team:id/versions/2?permanent={permanent}", "DELETE")
    wait_until(lambda: versions() == [1], "the deleted version stays", interval=0.5)
    assert call(f"{destination}/config/:.team:id?defaultToGlobal=true")["compatibilityLevel"] == "NONE"

    with pytest.raises(HarnessError, match="--no-schemas"):
        mirror.run("run", "--dry-run")
    mirror.promote("--no-schemas")
