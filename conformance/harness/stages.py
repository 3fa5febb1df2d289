"""Lists the cases and schedules them in stages, before and after the broker is killed and restarted."""

import concurrent.futures
import time
import traceback

from . import (
    agents,
    compaction,
    consumer_groups,
    scenarios,
    tool_groups,
    tool_settings,
    tool_transactions,
    tools,
    transactions,
    wire,
    wire_consumer_protocol,
    wire_groups,
    wire_transaction_coordinator,
    wire_transaction_logs,
    wire_transaction_offsets,
)
from .scenarios import CLIENTS, PARTIAL_CLIENTS, RESTART, Scenario

CONCURRENT_TASKS = 4
SLOW_SECONDS = 5
SCENARIOS = {**scenarios.SCENARIOS, **transactions.SCENARIOS}
# Suites that run in the Java agent, and finish before the broker is restarted.
JAVA_SUITES = {
    "tools": {**tools.CASES, **compaction.TOOLS, **tool_groups.CASES, **tool_settings.CASES, **tool_transactions.CASES},
    "wire": {
        **wire.CASES,
        **compaction.WIRE,
        **wire_groups.CASES,
        **wire_consumer_protocol.CASES,
        **wire_transaction_coordinator.CASES,
        **wire_transaction_logs.CASES,
        **wire_transaction_offsets.CASES,
        **tool_settings.WIRE,
    },
}
SESSIONS = {"tools": tools.Session, "wire": wire.Session}


def all_cases():
    """Returns the names of all cases."""
    names = []
    for client in CLIENTS:
        names += [f"{client}/{name}" for name in scenarios.names(client)]
        names.append(f"{client}/{RESTART}")
        names += [f"{client}/reads-{writer}" for writer in CLIENTS if writer != client]
    for client in PARTIAL_CLIENTS:
        names += [f"{client}/{name}" for name in scenarios.names(client)]
    for client, supported in transactions.NAMES.items():
        names += [f"{client}/{name}" for name in supported]
    for client in consumer_groups.CLIENTS:
        names += [f"{client}/{name}" for name in consumer_groups.names(client)]
    for group, cases in JAVA_SUITES.items():
        names += [f"{group}/{name}" for name in cases]
    return names


def cases_of(cases, client):
    return [case.split("/", 1)[1] for case in cases if case.startswith(client + "/")]


def writers_of(cases):
    """Returns the clients that must produce before the restart, for their own restart case or for a reads-* case."""
    names = [case.split("/", 1) for case in cases]
    writers = {client for client, name in names if name == RESTART}
    return writers | {
        name.removeprefix("reads-") for client, name in names if client in CLIENTS and name.startswith("reads-")
    }


def clients_of(cases):
    """Returns the clients that must be installed to run `cases`."""
    return sorted({case.split("/")[0] for case in cases} | writers_of(cases))


def run(cases, broker):
    """Starts the broker, runs the cases and stops the broker. Returns {case: trace}."""
    traces = {}
    try:
        broker.start()
        with concurrent.futures.ThreadPoolExecutor(CONCURRENT_TASKS) as pool:
            for stage in stages(cases, broker):
                for result in pool.map(lambda task: task(), stage):
                    traces.update(result)
    finally:
        broker.stop()
    return traces


def stages(cases, broker):
    """Yields the stages as lists of tasks. Tasks in a stage may run concurrently, and each returns {case: trace}."""
    clients = [
        client
        for client in (*CLIENTS, *PARTIAL_CLIENTS)
        if set(cases_of(cases, client)) - set(consumer_groups.names(client))
    ]
    writers = writers_of(cases)
    client_agents, restart_scenarios, restart_groups = {}, {}, {}

    def client_before(client):
        agent = client_agents[client] = agents.start(client, broker.bootstrap, broker.dir / f"{client}.log")
        outcomes = {}
        for name in cases_of(cases, client):
            if name in SCENARIOS:
                outcomes[f"{client}/{name}"] = run_scenario(Scenario(client, agent, broker, name), SCENARIOS[name])
        if client in writers:
            restart_scenarios[client] = Scenario(client, agent, broker, RESTART)
            run_scenario(restart_scenarios[client], scenarios.before_kill)
        return outcomes

    def client_after(client):
        outcomes = {}
        names = cases_of(cases, client)
        if client in writers:
            trace = run_scenario(restart_scenarios[client], scenarios.after_kill)
            if RESTART in names:
                outcomes[f"{client}/{RESTART}"] = trace
        return outcomes

    def reads(client):
        outcomes = {}
        for name in cases_of(cases, client):
            if name.startswith("reads-"):
                writer = name.removeprefix("reads-")
                scenario = Scenario(client, client_agents[client], broker, name)

                def read(s, writer=writer):
                    return s.consume(67, partitions=(0, 1), topic=f"{writer}.{RESTART}")

                outcomes[f"{client}/{name}"] = run_scenario(scenario, read)
        return outcomes

    def run_java_suite(group):
        agent, outcomes = None, {}
        for name in cases_of(cases, group):
            if agent is None or agent.has_exited():
                agent = agents.start(group, broker.bootstrap, broker.dir / f"{group}.log")
            outcomes[f"{group}/{name}"] = run_scenario(SESSIONS[group](name, agent, broker), JAVA_SUITES[group][name])
        agent.close()
        return outcomes

    def groups_before(client):
        """Runs the group cases in a separate agent, so that their long waits overlap with the other cases."""
        agent, outcomes = None, {}
        for name in cases_of(cases, client):
            if name in consumer_groups.names(client):
                if agent is None or agent.has_exited():
                    agent = agents.start(client, broker.bootstrap, broker.dir / f"{client}-groups.log")
                group = consumer_groups.Group(client, agent, broker, name)
                if name in consumer_groups.RESTART_CASES:
                    restart_groups.setdefault(client, []).append(group)
                    run_scenario(group, consumer_groups.before_kill)
                else:
                    outcomes[f"{client}/{name}"] = run_scenario(group, consumer_groups.run)
        if agent and client not in restart_groups:
            agent.close()
        return outcomes

    def groups_after(client):
        outcomes = {
            f"{client}/{group.name}": run_scenario(group, consumer_groups.after_kill)
            for group in restart_groups[client]
        }
        restart_groups[client][0].agent.close()
        return outcomes

    all_clients = [client for client in (*CLIENTS, *PARTIAL_CLIENTS) if client in clients or client in writers]
    # The Java suites take longest, so they start first.
    before = [lambda group=group: run_java_suite(group) for group in JAVA_SUITES if cases_of(cases, group)]
    before += [lambda client=client: client_before(client) for client in all_clients]
    before += [
        lambda client=client: groups_before(client) for client in consumer_groups.CLIENTS if cases_of(cases, client)
    ]
    yield before
    if writers or restart_groups:
        broker.kill()
        start_time = time.monotonic()
        broker.start()
        print(f"{broker.name} was killed and is ready again after {time.monotonic() - start_time:.1f} s", flush=True)
        after = [lambda client=client: client_after(client) for client in all_clients]
        yield after + [lambda client=client: groups_after(client) for client in restart_groups]
        yield [lambda client=client: reads(client) for client in clients]
    for agent in client_agents.values():
        agent.close()


def run_scenario(scenario, action):
    """Runs one scenario and returns its trace. An exception is added to the trace, which fails the case."""
    start_time = time.monotonic()
    try:
        action(scenario)
    except Exception:
        scenario.trace.append({"harness": traceback.format_exc().splitlines()})
    elapsed = time.monotonic() - start_time
    if elapsed > SLOW_SECONDS:
        print(f"slow: {scenario.client}/{scenario.name} took {elapsed:.1f} s", flush=True)
    return scenario.trace
