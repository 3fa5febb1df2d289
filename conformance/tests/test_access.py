"""Compares logins, ACLs and their administration with Apache Kafka, one request at a time."""

import contextlib
import functools

import pytest

from harness import agents, expected
from harness.access import (
    admin,
    grants,
    matrix,
    matrix_cluster,
    matrix_coordinators,
    matrix_sequences,
    matrix_topics,
    sasl,
    tools,
)
from harness.access.broker import SecuredBroker
from harness.access.session import Client, Session

pytestmark = [pytest.mark.conformance, pytest.mark.needs("java", "mvn")]

ROWS = [*matrix_topics.ROWS, *matrix_coordinators.ROWS, *matrix_cluster.ROWS]
GRANTS = sorted({*matrix_sequences.GRANTS, *(item for row in ROWS for item in row.scenarios().values())})


def run_rows(api, s):
    for row in ROWS:
        if row.api == api:
            row.run(s)


MATRIX = {row.api.title().replace("_", ""): functools.partial(run_rows, row.api) for row in ROWS}
SUITES = {"acl": MATRIX | matrix_sequences.CASES, "admin": admin.CASES, "sasl": sasl.CASES, "tools": tools.CASES}
CASES = {f"security/{suite}/{name}": case for suite, cases in SUITES.items() for name, case in cases.items()}
NODE_COUNTS = [pytest.param(1, id="single_node"), pytest.param(3, id="three_nodes", marks=pytest.mark.soak)]


@pytest.fixture(scope="module", params=NODE_COUNTS)
def client(request, kafka, run_dir, options):
    """A client of a secured broker that has the users and the ACLs of all cases."""
    if options.broker == "kafka" and request.param > 1:
        pytest.skip("Apache Kafka's results are those of a single node")
    users = [*map(grants.user_of, GRANTS), *matrix_sequences.USERS, *admin.USERS, *sasl.USERS]
    broker = SecuredBroker(options.broker, run_dir / f"access-{request.param}", request.param, users)
    request.addfinalizer(broker.stop)
    broker.start()
    with contextlib.closing(agents.start("security", broker.bootstrap, broker.dir / "agent.log")) as agent:
        client = Client(agent, broker)
        matrix.set_up(client, GRANTS)
        yield client


@pytest.mark.parametrize("case", CASES)
def test_access(client, case, options):
    session = Session(case.removeprefix("security/"), client)
    CASES[case](session)
    if options.record:
        expected.write(case, session.trace)
    expected.compare(case, session.trace)
