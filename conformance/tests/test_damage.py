"""Stops three nodes cleanly, damages their files, restarts them, and checks what they serve.

Ottla must repair the damage if an intact copy exists, and report it otherwise.
"""

import itertools
import json

import pytest

from harness import install
from harness.damage.cells import CELLS, NODE_FILES, PARTITION_FILES, PLACES, WAYS, Cell
from harness.damage.fixture import Fixture
from harness.damage.outcomes import check_undamaged, measure
from harness.paths import EXPECTED_DIR, WORK_DIR

from .selection import selected_params

pytestmark = [pytest.mark.damage, pytest.mark.soak]

RECORDING = EXPECTED_DIR / "damage.json"
TABLE = WORK_DIR / "damage.md"


@pytest.mark.parametrize("cell", [cell for cell in CELLS if cell.kind in PARTITION_FILES], ids=str)
def test_partition_file(partition_outcomes, check_outcome, cell):
    check_outcome(cell, partition_outcomes[cell])


@pytest.mark.parametrize("cell", [cell for cell in CELLS if cell.kind in NODE_FILES], ids=str)
def test_node_file(saved_cluster, check_outcome, cell):
    check_outcome(cell, measure(saved_cluster, [cell])[cell])


@pytest.fixture(scope="module")
def partition_outcomes(request, run_dir, options):
    """The outcomes of all selected cells. Each has its own partition, so one restart serves them all."""
    cells = selected_params(request, "cell")
    fixture = prepare(run_dir / "damage" / "partitions", options.broker, cells)
    return dict(measure_together(fixture, cells))


@pytest.fixture(scope="module")
def saved_cluster(request, run_dir, options):
    return prepare(run_dir / "damage" / "nodes", options.broker, selected_params(request, "cell"))


@pytest.fixture(scope="module")
def check_outcome(options):
    """Yields the check of one cell. After a run of all cells, writes the table of docs/reference/tested.md."""
    recorded = json.loads(RECORDING.read_text())
    results = {}

    def check(cell, outcome):
        results[str(cell)] = str(outcome)
        if options.record:
            RECORDING.write_text(json.dumps(recorded | results, indent=1, sort_keys=True) + "\n")
        elif options.broker == "kafka":
            assert str(outcome) == recorded[str(cell)], outcome.detail
        else:
            assert outcome.keeps_promise(), f"{outcome}: {outcome.detail}"

    yield check
    if options.broker == "ottla" and len(results) == len(CELLS):
        TABLE.write_text(table(results, recorded) + "\n")


def prepare(directory, broker, cells):
    if broker == "kafka":
        install.kafka()
    fixture = Fixture(directory, broker, cells)
    try:
        fixture.prepare()
    finally:
        fixture.cluster.kill_all()
    check_undamaged(fixture)
    return fixture


def measure_together(fixture, group):
    """Yields (cell, outcome). Cells share a run unless a node exits, which would hide the other cells' outcomes."""
    if outcomes := measure(fixture, group):
        yield from outcomes.items()
        return
    by_kind = [list(cells) for _, cells in itertools.groupby(group, lambda cell: cell.kind)]
    for part in by_kind if len(by_kind) > 1 else [[cell] for cell in group]:
        yield from measure_together(fixture, part)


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
