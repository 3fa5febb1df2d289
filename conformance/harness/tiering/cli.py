"""The `conformance/tiering` command."""

import argparse
import contextlib
import functools
import os
import pathlib
import subprocess
import sys

from .. import install, reporting
from ..cluster.nodes import ClusterFailure
from ..paths import WORK_DIR, HarnessError

DESCRIPTION = """Shares tiered topics with Apache Kafka and Aiven's plugin, and tests tiered storage, backups and
restores on an S3 server behind a proxy that adds latency and injects errors. Also executes the guides."""


def main():
    parser = argparse.ArgumentParser(prog="conformance/tiering", description=DESCRIPTION)
    reporting.add_options(parser)
    options = parser.parse_args()
    restart_with_clients()
    from confluent_kafka import KafkaException

    from . import guide_cases, kafka_cases, s3_cases

    cases = reporting.select(parser, options, kafka_cases.CASES | s3_cases.CASES | guide_cases.CASES)
    directory = WORK_DIR / "run" / str(os.getpid())
    failures = (ClusterFailure, HarnessError, KafkaException, OSError, subprocess.TimeoutExpired)
    passed = sum(
        reporting.run_case(name, functools.partial(run_case, case, directory / name), failures)
        for name, case in cases.items()
    )
    return reporting.finish(passed, len(cases), directory, options.keep)


def restart_with_clients():
    """Runs this command again in the clients' virtual environment, because the cases import confluent-kafka."""
    environment = WORK_DIR / "python"
    if pathlib.Path(sys.prefix).resolve() != environment.resolve():
        install.python_clients()
        os.execv(environment / "bin" / "python", [environment / "bin" / "python", *sys.argv])


def run_case(case, directory):
    directory.mkdir(parents=True)
    with contextlib.ExitStack() as cleanup:
        case(directory, cleanup)
