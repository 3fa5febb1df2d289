"""The `conformance/damage` command."""

import argparse
import itertools
import json
import os

from .. import install, reporting
from ..cluster.nodes import ClusterFailure
from ..paths import EXPECTED_DIR, WORK_DIR, HarnessError
from .cells import CELLS, NODE_FILES, PARTITION_FILES, PLACES, WAYS, Cell
from .fixture import Fixture
from .outcomes import check_undamaged, measure

DESCRIPTION = """Stops three nodes cleanly, damages their files, restarts them, and checks what they serve.

A case is named FILE/DAMAGE/NODES. Ottla must repair the damage if an intact copy exists, and report it otherwise.
With --broker kafka, the outcomes are recorded instead. A run of all cases prints the table of docs/durability.md."""
RECORDING = EXPECTED_DIR / "damage.json"


def parse_args():
    parser = argparse.ArgumentParser(
        prog="conformance/damage", description=DESCRIPTION, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--broker", choices=["ottla", "kafka"], default="ottla", help="default ottla")
    reporting.add_options(parser)
    return parser.parse_args()


def run_group(fixture, group):
    """Yields (cell, outcome). Cells share a run unless a node exits, which would hide the other cells' outcomes."""
    if outcomes := measure(fixture, group):
        yield from outcomes.items()
        return
    by_kind = [list(cells) for _, cells in itertools.groupby(group, lambda cell: cell.kind)]
    for part in by_kind if len(by_kind) > 1 else [[cell] for cell in group]:
        yield from run_group(fixture, part)


def run_cells(directory, broker, cells):
    shared = [cell for cell in cells if cell.kind in PARTITION_FILES]
    alone = [cell for cell in cells if cell.kind in NODE_FILES]
    for name, selected, groups in [("partitions", shared, [shared]), ("nodes", alone, [[cell] for cell in alone])]:
        if not selected:
            continue
        fixture = Fixture(directory / name, broker, selected)
        try:
            fixture.prepare()
        except ClusterFailure as failure:
            raise HarnessError(str(failure)) from None
        finally:
            fixture.cluster.kill_all()
        check_undamaged(fixture)
        for group in groups:
            yield from run_group(fixture, group)


def table(*columns):
    """Returns a Markdown table of the columns, each of which is {case name: outcome}."""

    def summarize(column, kind, place):
        ways = {}
        for way in WAYS:
            ways.setdefault(column.get(str(Cell(kind, way, place)), "not run"), []).append(way)
        return "; ".join(outcome if len(ways) == 1 else f"{outcome} ({', '.join(it)})" for outcome, it in ways.items())

    rows = [["File", "Nodes", "Ottla", "Apache Kafka 4.4"], ["---"] * 4]
    for (kind, title), place in itertools.product((PARTITION_FILES | NODE_FILES).items(), PLACES):
        rows.append([title if place == PLACES[0] else "", place, *(summarize(it, kind, place) for it in columns)])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)


def main():
    options = parse_args()
    cells = list(reporting.matching({str(cell): cell for cell in CELLS}, options.only).values())
    if not cells:
        raise HarnessError("no case matches; --list shows them")
    if options.list:
        print(*cells, sep="\n")
        return 0
    directory, passed, results = WORK_DIR / "run" / str(os.getpid()), 0, {}
    kafka = json.loads(RECORDING.read_text()) if RECORDING.exists() else {}
    if options.broker == "kafka":
        install.kafka()
    for cell, outcome in run_cells(directory, options.broker, cells):
        results[str(cell)] = str(outcome)
        verdict = "PASS" if outcome.keeps_promise() else "FAIL"
        if options.broker == "kafka":
            verdict = "SAVED"
            RECORDING.write_text(json.dumps(kafka | results, indent=1, sort_keys=True) + "\n")
        passed += verdict != "FAIL"
        remarks = [outcome.detail, "" if outcome.has_copy else "no intact copy"]
        print(f"{verdict} {cell}: {outcome}", *filter(None, remarks), sep="; ", flush=True)
    if options.broker == "ottla" and not options.only:
        print(table(results, kafka))
    return reporting.finish(passed, len(cells), directory, options.keep)
