"""The `conformance/migration` command."""

import argparse
import os

from .. import install
from ..exactly_once.runner import SETTINGS
from ..exactly_once.takeover import SINGLE_NODE_SETTINGS
from ..paths import WORK_DIR
from .in_place import InPlace
from .mirror import Mirror
from .nodes import Cluster
from .share_groups import ShareGroups

DESCRIPTION = """Follows docs/migrating.md under transactional load, with the newest patch of each Apache Kafka release.

With 4.x, Ottla takes over every node, Kafka takes them back, and then a new Ottla broker replaces one of Kafka's.
With 3.9, Ottla must refuse to start, and MirrorMaker 2 copies the data.
With share-groups, a Kafka node and an Ottla node serve one share group, and swap their log directories."""
# release -> the test, and the cluster's brokers, dedicated controllers, whether its voters are dynamic, and settings
RELEASES = {
    "3.9.2": (Mirror, 1, 0, False, SINGLE_NODE_SETTINGS),
    "4.0.2": (InPlace, 3, 0, False, SETTINGS),
    "4.1.2": (InPlace, 3, 0, True, SETTINGS),
    "4.2.2": (InPlace, 3, 1, False, SETTINGS),
    "4.3.2": (InPlace, 3, 3, True, SETTINGS),
    "4.4.0": (InPlace, 3, 0, False, SETTINGS),
}
TESTS = [*RELEASES, "share-groups"]


def parse_args():
    parser = argparse.ArgumentParser(
        prog="conformance/migration", description=DESCRIPTION, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("releases", nargs="*", metavar="RELEASE", help=f"from {', '.join(TESTS)} (default all)")
    parser.add_argument("--keep", action="store_true", help="keep data and logs even if a test passes")
    parser.set_defaults(transaction_version=None, isolation_level="read_committed")
    options = parser.parse_args()
    if unknown := set(options.releases) - set(TESTS):
        parser.error(f"unknown release {', '.join(unknown)}; choose from {', '.join(TESTS)}")
    return options


def run_test(release, options):
    print(f"migration: {release}", flush=True)
    directory = WORK_DIR / "run" / f"{os.getpid()}-{release}"
    if release not in RELEASES:
        return ShareGroups(directory).run(options.keep)
    test, *layout = RELEASES[release]
    return test(options, directory, Cluster(directory, release, *layout)).run(options.keep)


def main():
    options = parse_args()
    install.install(["java"])
    failed = [release for release in options.releases or TESTS if not run_test(release, options)]
    return f"failed: {', '.join(failed)}" if failed else 0
