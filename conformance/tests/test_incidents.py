"""Random pairs of faults and operator commands on a cluster under load, each followed by the health check's advice."""

import itertools
import subprocess
import time

import pytest

from harness import disks
from harness.cluster import network
from harness.incidents import incident
from harness.incidents.ledger import REPLICATION_FACTORS, Ledger
from harness.incidents.nodes import JoinedCluster
from harness.incidents.site import Site
from harness.paths import wait_until
from harness.remedies.drill import Drill

pytestmark = [
    pytest.mark.incidents,
    pytest.mark.soak,
    pytest.mark.needs("linux", "root", *disks.TOOLS, *network.TOOLS),
]

MINUTES = 30
RESTORED = "-restored"


@pytest.fixture
def site(directory, cleanup):
    drill = Drill(directory, cleanup)
    namespaces = cleanup.enter_context(network.namespaces())
    drill.cluster = cleanup.enter_context(JoinedCluster(directory, namespaces).running())

    ledger = Ledger(drill.cluster)
    cleanup.callback(ledger.stop)
    wait_until(ledger.has_large_records, "the first writes fail")
    return Site(drill, ledger)


def test_incidents(site, options):
    deadline = time.monotonic() + 60 * (options.minutes or MINUTES)
    for number in itertools.islice(itertools.count(options.first_incident), options.faults):
        incident.run(site, options.seed, number)
        if time.monotonic() > deadline:
            break

    site.ledger.finish()
    site.ledger.verify()
    check_export(site.cluster)
    check_backup(site)
    site.log(f"all {sum(site.ledger.sent.values())} records are stored once, and can be restored")


def check_export(cluster):
    exported = cluster.dir / "exported.yaml"
    command = cluster.command("export", "--only", "cluster-configs,topics,quotas")
    exported.write_bytes(subprocess.check_output(command, env=cluster.environment, timeout=120))
    cluster.ottla("apply", exported, "--check")


def check_backup(site):
    site.cluster.ottla("backup", "now", "--max-wait", "100s")
    for topic in REPLICATION_FACTORS:
        site.cluster.ottla("restore", "--topic", topic, "--as", topic + RESTORED)
    site.ledger.verify(RESTORED)
