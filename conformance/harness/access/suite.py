"""Lists the `security/*` cases, and runs them one after another in one Java agent."""

import functools

from .. import agents
from ..stages import run_scenario
from . import admin, grants, matrix, matrix_cluster, matrix_coordinators, matrix_sequences, matrix_topics, sasl, tools
from .broker import SecuredBroker
from .session import Client, Session

ROWS = [*matrix_topics.ROWS, *matrix_coordinators.ROWS, *matrix_cluster.ROWS]
GRANTS = sorted({*matrix_sequences.GRANTS, *(item for row in ROWS for item in row.scenarios().values())})


def run_rows(api, s):
    for row in ROWS:
        if row.api == api:
            row.run(s)


MATRIX = {row.api.title().replace("_", ""): functools.partial(run_rows, row.api) for row in ROWS}
SUITES = {"acl": MATRIX | matrix_sequences.CASES, "admin": admin.CASES, "sasl": sasl.CASES, "tools": tools.CASES}
CASES = {f"security/{suite}/{name}": case for suite, cases in SUITES.items() for name, case in cases.items()}


def new_broker(name, run_dir, count):
    users = [*map(grants.user_of, GRANTS), *matrix_sequences.USERS, *admin.USERS, *sasl.USERS]
    return SecuredBroker(name, run_dir, count, users)


def stages(cases, broker):
    """Yields one stage for each case, in the same format as `stages.stages`."""
    client = Client(agents.start("security", broker.bootstrap, broker.dir / "agent.log"), broker)
    try:
        matrix.set_up(client, GRANTS)
        for case in cases:
            session = Session(case.removeprefix("security/"), client)
            yield [lambda case=case, session=session: {case: run_scenario(session, CASES[case])}]
    finally:
        client.agent.close()
