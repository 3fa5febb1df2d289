"""The `conformance/run` command: selects cases, runs them and reports differences."""

import argparse
import concurrent.futures
import fnmatch
import os
import shutil
import sys
import time

from . import brokers, expected, install, replicated, stages
from .access import suite as security
from .paths import WORK_DIR, HarnessError

DESCRIPTION = """Runs real clients, Kafka's tools and raw requests, and compares the results with Apache Kafka 4.4.

Cases are named CLIENT/NAME, for example franz-go/codec-zstd, tools/kafka-topics or wire/Metadata."""

# One directory per process, so that runs can overlap.
RUN_DIR = WORK_DIR / "run" / str(os.getpid())


def parse_args():
    parser = argparse.ArgumentParser(
        prog="conformance/run", description=DESCRIPTION, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument(
        "--only", action="append", default=[], metavar="PATTERN", help="cases to run, e.g. 'sarama/*'; may be repeated"
    )
    parser.add_argument(
        "--broker",
        choices=["ottla", "kafka", "both"],
        default="ottla",
        help="broker to test (default ottla); 'both' compares with a live Apache Kafka",
    )
    parser.add_argument(
        "--nodes",
        type=int,
        default=1,
        metavar="N",
        help="run against a cluster of N Ottla nodes, 3 or more (default 1)",
    )
    parser.add_argument("--list", action="store_true", help="list the cases and exit")
    parser.add_argument(
        "--record", action="store_true", help="write Apache Kafka's results to expected/ (requires --broker kafka)"
    )
    parser.add_argument("--jobs", type=int, default=4, metavar="N", help="clients to run concurrently (default 4)")
    parser.add_argument(
        "--lines", type=int, default=40, metavar="N", help="diff lines to print per failed case (default 40)"
    )
    parser.add_argument(
        "--keep", action="store_true", help="keep data and logs in target/conformance/run/PID even if all cases pass"
    )
    options = parser.parse_args()
    if options.record and options.broker != "kafka":
        parser.error("--record requires --broker kafka")
    if options.nodes != 1 and (options.nodes < 3 or options.broker != "ottla"):
        parser.error("--nodes must be 1, or 3 or more with --broker ottla")
    return options


def select_cases(patterns):
    cases = [*stages.all_cases(), *security.CASES]
    return [case for case in cases if not patterns or any(fnmatch.fnmatchcase(case, p) for p in patterns)]


def run_on(name, cases, options):
    """Runs the cases on fresh brokers, first an unsecured one and then a secured one. Returns {case: trace}."""
    outcomes = {}
    if selected := [case for case in cases if case not in security.CASES]:
        is_single = options.nodes == 1
        broker = brokers.Broker(RUN_DIR, name) if is_single else replicated.ReplicatedBroker(RUN_DIR, options.nodes)
        outcomes |= run_stages(broker, stages.stages(selected, broker), options)
    if selected := [case for case in cases if case in security.CASES]:
        broker = security.new_broker(name, RUN_DIR, options.nodes)
        outcomes |= run_stages(broker, security.stages(selected, broker), options)
    return outcomes


def run_stages(broker, broker_stages, options):
    """Starts the broker, runs the stages and stops the broker. Returns {case: trace}."""
    name = broker.name
    start_time = time.monotonic()
    outcomes = {}
    try:
        broker.start()
        print(f"{name} is ready after {time.monotonic() - start_time:.1f} s on {broker.bootstrap}", flush=True)
        with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
            for stage in broker_stages:
                for traces in pool.map(lambda task: task(), stage):
                    outcomes.update(traces)
                    if options.record:
                        expected.write(traces)
    finally:
        broker.stop()
    print(f"{name}: {len(outcomes)} cases in {time.monotonic() - start_time:.0f} s", flush=True)
    return outcomes


def main():
    options = parse_args()
    cases = select_cases(options.only)
    if options.nodes > 1:
        for case in sorted(replicated.SINGLE_NODE_ONLY.keys() & cases):
            print(f"skipped {case}: it {replicated.SINGLE_NODE_ONLY[case]}", file=sys.stderr)
            cases.remove(case)
    if options.list:
        print("\n".join(cases))
        return 0
    if not cases:
        raise HarnessError("no case matches; list the cases with conformance/run --list")
    install.install(stages.clients_of(cases))
    RUN_DIR.mkdir(parents=True, exist_ok=True)
    names = ["kafka", "ottla"] if options.broker == "both" else [options.broker]
    outcomes = {name: run_on(name, cases, options) for name in names}
    if options.record:
        print(f"{len(outcomes['kafka'])} recorded in {expected.EXPECTED_DIR}")
        if not options.keep:
            shutil.rmtree(RUN_DIR, ignore_errors=True)
        return 0
    recorded = expected.read()
    failed = 0
    for name, traces in outcomes.items():
        reference = outcomes["kafka"] if name == "ottla" and options.broker == "both" else recorded
        failed += expected.report(name, traces, reference, options.lines)
    if not (options.keep or failed):
        shutil.rmtree(RUN_DIR, ignore_errors=True)
    total = sum(len(traces) for traces in outcomes.values())
    if RUN_DIR.exists():
        print(f"data and logs: {RUN_DIR}")
    print(f"{total - failed} passed, {failed} failed")
    return 1 if failed else 0


def entry():
    try:
        sys.exit(main())
    except HarnessError as error:
        sys.exit(f"conformance: {error}")
