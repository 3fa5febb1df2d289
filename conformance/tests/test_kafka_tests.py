"""Apache Kafka's own integration tests, unchanged, against Ottla processes."""

import collections
import dataclasses
import warnings

import pytest

from harness.kafka_tests import catalog, workers
from harness.paths import ROOT

pytestmark = [pytest.mark.kafka_tests, pytest.mark.needs("java", "javac", "mvn")]

TESTS = catalog.read_tests()
# The tests of `cargo xtask check`. They cover many APIs per second of run time, and depend little on timing.
QUICK = [
    "*RequestTest.*",
    "AclCommandTest.*",
    "ConsumerProtocolMigrationTest$WithAssignmentBatchingDisabledTest.*",
    "CordonedLogDirsIntegrationTest.*",
    "TransactionsTest.*",
]
# These wait for the heartbeats of their members, which takes many seconds per test.
NOT_QUICK = ["Share*RequestTest.*", "Streams*RequestTest.*", "LeaveGroupRequestTest.*", "ListGroupsRequestTest.*"]
# Some tests depend on timing, which is why Kafka's own build also retries them. More failures have another cause.
MAX_RETRIES = 20


@dataclasses.dataclass
class Tally:
    """What has happened in this run so far."""

    passed: int = 0
    retried: int = 0
    listed_by_kind: collections.Counter = dataclasses.field(default_factory=collections.Counter)


def parameters():
    # The largest classes go first, so that the workers finish at about the same time.
    class_sizes = collections.Counter(map(workers.class_of, TESTS))
    for test in sorted(TESTS, key=lambda test: -class_sizes[workers.class_of(test)]):
        is_quick = catalog.matches(test, *QUICK) and not catalog.matches(test, *NOT_QUICK)
        yield pytest.param(test, id=test, marks=[] if is_quick else [pytest.mark.soak])


@pytest.fixture(scope="module")
def tally():
    return Tally()


@pytest.fixture(scope="module")
def reasons(options):
    return catalog.read_reasons(TESTS) if options.broker == "ottla" else {}


@pytest.fixture(scope="module")
def selected(request):
    return [item.callspec.params["test"] for item in request.session.items if item.function is test_upstream]


@pytest.fixture(scope="module")
def pool(selected, reasons, run_dir, options):
    """Runs the selected tests in the background, because they spend most of their time waiting."""
    workers.build()
    pool = workers.Pool(run_dir / "kafka_tests", options.broker, options.jvms)
    pool.submit(test for test in selected if test not in reasons or reasons[test].error)
    yield pool
    pool.close()


@pytest.mark.parametrize("test", list(parameters()))
def test_upstream(test, pool, reasons, tally, record_property):
    reason = reasons.get(test)
    if reason and not reason.error:
        tally.listed_by_kind[reason.kind] += 1
        pytest.skip(reason.text)

    outcome = pool.wait_for(test)
    problem = catalog.describe_problem(outcome, reason)
    if problem and tally.retried < MAX_RETRIES:
        tally.retried += 1
        warnings.warn(f"the first attempt failed: {problem}", stacklevel=1)
        record_property("first_failure", problem)
        outcome = pool.run_alone(test)
        problem = catalog.describe_problem(outcome, reason)
    record_property("invocations", outcome.invocations)
    # The duration that pytest reports is only the time for which it has waited.
    record_property("seconds", round(outcome.seconds, 1))

    if problem:
        pytest.fail(problem, pytrace=False)
    if reason:
        tally.listed_by_kind[reason.kind] += 1
        pytest.xfail(reason.text)
    tally.passed += 1


@pytest.mark.soak
def test_list_has_every_test_of_the_jars(directory):
    found = directory / catalog.TESTS_PATH.name
    workers.build()
    workers.discover(found)
    assert found.read_text().split() == TESTS, f"copy {found} to {catalog.TESTS_PATH}"


@pytest.mark.soak
def test_published_counts_are_those_of_this_run(selected, tally, options):
    if options.broker != "ottla" or len(selected) < len(TESTS):
        pytest.skip("needs a run of all of Kafka's tests on Ottla")
    failed = len(TESTS) - tally.passed - tally.listed_by_kind.total()
    assert failed == 0, f"{tally.passed:,} tests passed, but {failed} neither passed nor failed as listed"

    table = f"| Pass | {tally.passed:,} |\n"
    for kind, title in catalog.KINDS.items():
        table += f"| {title} | {tally.listed_by_kind[kind]:,} |\n"
    table += f"| Total | {len(TESTS):,} |\n"
    sentence = f"{tally.passed:,} of Apache Kafka's own {len(TESTS):,}"
    for name, text in [("docs/reference/compatibility.md", table), ("README.md", sentence)]:
        if text not in (ROOT / name).read_text():
            pytest.fail(f"the counts in {name} differ from this run. It must contain:\n{text}", pytrace=False)
