"""Benchmarks Ottla on this machine, alone or against Apache Kafka. Results are printed as Markdown tables.

Set OTTLA_BINARY to measure an existing binary; otherwise Ottla is built. bench/README.md describes the method.
"""

import argparse
import importlib
import pkgutil
import sys

from harness.paths import HarnessError

from . import brokers, commands
from .machine import WORK_DIR


class HelpFormatter(argparse.RawDescriptionHelpFormatter, argparse.ArgumentDefaultsHelpFormatter):
    """Keeps the layout of docstrings, and shows each option's default."""


def main():
    parser = argparse.ArgumentParser(prog="bench/run", description=__doc__, formatter_class=HelpFormatter)
    parser.add_argument(
        "--without-flushes",
        action="store_true",
        help=f"give Ottla {brokers.FLUSH_BEFORE_ACK}=false, which is how Apache Kafka behaves",
    )
    subparsers = parser.add_subparsers(metavar="SUBCOMMAND", required=True)
    for module in pkgutil.iter_modules(commands.__path__):
        command = importlib.import_module(f"{commands.__name__}.{module.name}")
        subparser = subparsers.add_parser(
            module.name.replace("_", "-"),
            help=command.__doc__.splitlines()[0].replace("%", "%%"),
            description=command.__doc__,
            formatter_class=HelpFormatter,
        )
        command.add_options(subparser)
        subparser.set_defaults(run=command.run)
    options = parser.parse_args()
    brokers.Ottla.flushes_before_ack = not options.without_flushes
    WORK_DIR.mkdir(parents=True, exist_ok=True)
    try:
        options.run(options)
    except HarnessError as error:
        sys.exit(f"error: {error}")
