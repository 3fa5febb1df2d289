"""Writes the fixtures of one version of Ottla. See README.md."""

import argparse
import copy
import dataclasses
import datetime
import json
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cluster import add_hold, add_loss, add_queue, is_in_sync
from contents import SMALL_SEGMENTS, Contents, Writer
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from node import PROPERTIES_FILE, Node, Ottla, wait_until

CENTURY_MS = 100 * 365 * 24 * 60 * 60 * 1000
PROPERTIES = f"""\
# Nothing may expire.
log.retention.ms=-1
offsets.retention.minutes={CENTURY_MS // 60_000}
ottla.backup.retention.ms={CENTURY_MS}

offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
share.coordinator.state.topic.num.partitions=1
rlmm.config.remote.log.metadata.topic.num.partitions=1
log.cleaner.backoff.ms=100
log.retention.check.interval.ms=100
log.segment.delete.delay.ms=0
remote.log.manager.task.interval.ms=100
"""
FIRST_SEGMENT = "00000000000000000000.log"
# These have the writer's paths, ports and host names. Every start writes them again.
MACHINE_FILES = ["node.pem", "client.properties", "librdkafka.conf", "node.properties"]


def write_plain(ottla: Ottla) -> Contents:
    """A node after a kill, with only the features of the oldest version."""
    with ottla.start("data") as node:
        writer = Writer(node)
        add_topics(writer)
        add_journaled_topic(writer)

    check_journal(node.data, writer.contents)
    return writer.contents


def write_secure(ottla: Ottla) -> Contents:
    """A node with --secure after a kill."""
    with start_secure(ottla) as node:
        writer = Writer(node)
        add_all_features(writer)
        writer.add_acls("alice", "orders")
        writer.leave_transaction_open("payments")
        add_journaled_topic(writer)

    check_journal(node.data, writer.contents)
    return writer.contents


def write_cluster(ottla: Ottla) -> Contents:
    """Three nodes with --secure after a kill, with a loss, a hold and a share group."""
    # With --nodes, the voters get their addresses at each start, so the test can choose other ports.
    with start_secure(ottla, "--nodes=3") as node:
        writer = Writer(node)
        writer.add_topic("orders", 3, SMALL_SEGMENTS, records=30)
        writer.commit_offsets("billing", "orders")
        writer.add_user("alice")
        writer.add_acls("alice", "orders")

        add_loss(writer, "clicks", group="analytics")
        add_hold(writer, "invoices", group="audit")
        add_queue(writer, "jobs", group="workers")
        wait_until("all replicas are in sync", lambda: is_in_sync(node))

    return writer.contents


def write_backup(ottla: Ottla) -> Contents:
    """A node and its store, with tiered segments, a backup and two deleted topics."""
    store = ottla.directory / "store"
    moved_store = store.with_name("unavailable")
    store.mkdir()

    with ottla.start("data", f"--set=ottla.remote.storage.url={store}") as node:
        writer = Writer(node)
        add_all_features(writer)

        tiering = {"remote.storage.enable": "true", "local.retention.bytes": "1"}
        writer.add_topic("tiered", 1, SMALL_SEGMENTS | tiering, records=100)
        wait_until("a segment is only remote", lambda: not (node.data / "tiered-0" / FIRST_SEGMENT).exists())

        writer.add_topic("deleted", 2, {"max.message.bytes": "234567"}, records=20)
        writer.add_topic("kept", 2, {"max.message.bytes": "345678"}, records=20)
        node.run("config set --cluster ottla.backup.interval.ms=3600000 --yes")
        node.run("backup now")
        writer.delete_topic("deleted")
        node.run("backup now")

        # With a file in place of the store, the last records of this topic stay in the logs that ottla.kept marks.
        store.rename(moved_store)
        store.touch()
        writer.produce("kept", 20)
        writer.delete_topic("kept")
        wait_until("both logs are kept", lambda: len(list(node.data.glob("kept-*-delete/ottla.kept"))) == 2)

    store.unlink()
    moved_store.rename(store)
    return writer.contents


def write_mirror(ottla: Ottla) -> Contents:
    """The two clusters of the mirror `shop`, which has moved a group, was killed, and has missed some writes."""
    with ottla.start("source") as source, ottla.start("data") as destination:
        writer = Writer(source)
        writer.add_topic("orders", 3, SMALL_SEGMENTS, records=60)
        writer.add_topic("excluded", 1, {}, records=1)
        del writer.contents.topics["excluded"]
        writer.add_transactions("payments", group="processor")
        writer.commit_offsets("billing", "orders")
        writer.commit_offsets("reports", "orders")
        writer.add_schema("orders-value", ["a"])

        def has_caught_up() -> bool:
            mirrors = destination.run("mirror status")
            return any(mirror["lag"] == 0 and mirror["groups"] == 3 for mirror in mirrors)

        def is_readable() -> bool:
            names = {topic["name"] for topic in destination.run("topic list")}
            return names.issuperset(writer.contents.topics)

        def has_moved() -> bool:
            return any(group["home"] == "destination" for group in destination.run("mirror status shop")[0]["homes"])

        flags = ["--source", source.kafka_address, "--source-registry", f"http://{source.registry_address}"]
        flags += ["--exclude-topic=excluded", "--readable"]
        with ottla.spawn("mirror", "run", "shop", *flags, *destination.connection_flags()):
            wait_until("the mirror has caught up", has_caught_up)
            wait_until("the copies are readable", is_readable)
            destination.run(f"mirror move shop reports --source {source.kafka_address}")
            wait_until("the mirror has noticed the move", has_moved)

        writer.contents.readable_copies = copy.deepcopy(writer.contents.topics)
        writer.produce("orders", 30)
        writer.commit_offsets("billing", "orders")
        writer.add_schema("orders-value", ["a", "b"])

    return writer.contents


@contextmanager
def start_secure(ottla: Ottla, *flags: str) -> Iterator[Node]:
    """Runs with --secure, and leaves credentials that are valid at any time and on any machine."""
    with ottla.start("data", "--secure", *flags) as node:
        extend_authority(node.security_dir / "cluster.secrets")

    with ottla.start("data", "--secure", *flags) as node:
        yield node

    for name in MACHINE_FILES:
        (node.security_dir / name).unlink()


def add_topics(writer: Writer) -> None:
    writer.add_topic("orders", 3, SMALL_SEGMENTS | {"max.message.bytes": "123456"}, records=120)
    writer.commit_offsets("billing", "orders")

    writer.add_topic("compacted", 1, SMALL_SEGMENTS | {"cleanup.policy": "compact"}, records=100)
    checkpoint = writer.node.data / "cleaner-offset-checkpoint"
    wait_until("the log is compacted", lambda: checkpoint.exists() and "compacted" in checkpoint.read_text())


def add_all_features(writer: Writer) -> None:
    add_topics(writer)
    writer.add_transactions("payments", group="processor")
    writer.add_schema("orders-value", ["a"])
    writer.add_schema("orders-value", ["a", "b"])
    writer.add_user("alice")


def add_journaled_topic(writer: Writer) -> None:
    """The kill has to follow at once, before the journal copies these records into their segments."""
    writer.add_topic("journaled", 2, {"flush.messages": "1"}, records=40)


def check_journal(data: Path, contents: Contents) -> None:
    last_value = contents.topics["journaled"].committed[-1]["value"].encode()
    holders = [path.name for path in data.rglob("*") if path.is_file() and last_value in path.read_bytes()]
    if holders != ["ottla.journal"]:
        raise RuntimeError(f"only the journal should have the last record, but it is in {holders}; try again")


def extend_authority(secrets_file: Path) -> None:
    """Signs the certificate of the cluster's authority again, so that it is valid at any time."""
    secrets = json.loads(secrets_file.read_text())
    key = serialization.load_pem_private_key(secrets["ca_key"].encode(), password=None)
    old = x509.load_pem_x509_certificate(secrets["ca_certificate"].encode())

    builder = x509.CertificateBuilder(
        issuer_name=old.issuer,
        subject_name=old.subject,
        public_key=old.public_key(),
        serial_number=old.serial_number,
        not_valid_before=datetime.datetime(2000, 1, 1),
        not_valid_after=datetime.datetime(9999, 1, 1),
        extensions=list(old.extensions),
    )
    secrets["ca_certificate"] = builder.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM).decode()
    secrets_file.write_text(json.dumps(secrets))


def pack(directory: Path, archive: Path) -> None:
    def without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid = entry.gid = 0
        entry.uname = entry.gname = ""
        return entry

    archive.parent.mkdir(exist_ok=True)
    with tarfile.open(archive, "w:gz", format=tarfile.GNU_FORMAT) as tar:
        for path in sorted(directory.iterdir()):
            tar.add(path, path.name, filter=without_owner)


KINDS = {
    "plain": write_plain,
    "secure": write_secure,
    "cluster": write_cluster,
    "backup": write_backup,
    "mirror": write_mirror,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the ottla binary of that version")
    parser.add_argument("version", help="the name of the directory for its fixtures")
    parser.add_argument("kinds", nargs="+", choices=KINDS)
    args = parser.parse_args()

    for kind in args.kinds:
        with tempfile.TemporaryDirectory() as temporary:
            directory = Path(temporary) / "fixture"
            directory.mkdir()
            (directory / PROPERTIES_FILE).write_text(PROPERTIES)

            contents = KINDS[kind](Ottla(args.binary.resolve(), directory))
            (directory / "contents.json").write_text(json.dumps(dataclasses.asdict(contents)))
            pack(directory, Path(__file__).parent / args.version / f"{kind}.tar.gz")


if __name__ == "__main__":
    main()
