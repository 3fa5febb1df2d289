"""Follows the advice of the health check until it passes."""

import time

from ..cluster.nodes import ClusterFailure
from ..remedies.displays import with_effects
from .ledger import PARTITIONS
from .site import PANICKED

TIMEOUT = 300  # seconds
INTERVAL = 1  # seconds
# The load has topics with too few replicas on purpose.
ACCEPTED = {"too_few_replicas"}
# The kinds whose remedy is a command. If it has several, they are alternatives. The other kinds are remedied by the
# repair of a node, or must clear by themselves.
COMMANDED = {"maintenance", "removals", "reassignments", "misplaced_leaders", "backup_overdue"}


def recover(site, rng):
    """Returns once the health check has nothing left to advise, and every partition accepts writes."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        replace_removed_nodes(site)
        passes, problems = site.health()
        problems = [problem for problem in with_effects(problems) if problem["kind"] not in ACCEPTED]

        if site.repairs:
            repair_nodes(site, passes, problems)
        elif problems:
            run_remedy(site, problems, rng)
        elif passes and not site.cluster.check_in_sync():
            break

        if time.monotonic() > deadline:
            left = [f"{problem['kind']}: {problem['sentence']}" for problem in problems] or [
                site.cluster.check_in_sync()
            ]
            unnamed = [f"the health check does not name {node}" for node in site.repairs]
            raise ClusterFailure("\n".join([f"no recovery after {TIMEOUT} s:", *map(str, left), *unnamed]))
        site.watch(INTERVAL)

    site.require_writes(PARTITIONS, "although the health check passes")
    for node in site.cluster.nodes:
        node.may_be_removed = False


def repair_nodes(site, passes, problems):
    """Repairs one node that the problems name. A fault may go unnamed only if it does no harm."""
    if named := site.named_faults(problems):
        node, kind = next(iter(named.items()))
        site.repair(node, f"as {kind} advises")
    elif passes and site.ledger.writable(5) == set(PARTITIONS):
        site.repair(next(iter(site.repairs)), "whose fault does no harm")


def run_remedy(site, problems, rng):
    """Runs the printed command of the most urgent problem, once the failures that it may wait for are gone."""
    commanded = [problem for problem in problems if problem["kind"] in COMMANDED]
    has_failure = any(
        problem["severity"] in ("degraded", "failing") for problem in problems if problem not in commanded
    )
    if has_failure or not commanded:
        return

    line = rng.choice([step["command"] for step in commanded[0]["remedy"] if step["command"]])
    site.log(f"$ {line.split(' -b')[0].split(' --bootstrap')[0]}, as {commanded[0]['kind']} advises")
    # The problem may have changed since the health check, so the command may fail. It is then advised again.
    site.drill.run(line, exit_codes=range(PANICKED))


def replace_removed_nodes(site):
    for node in site.cluster.nodes:
        if node.has_left() and node not in site.repairs:
            if node.process.returncode == PANICKED or node.process.returncode < 0:
                raise ClusterFailure(f"{node} has crashed during its removal:\n{node.log()[-2000:]}")
            if site.cluster.is_registered(node):
                continue

            site.log(f"{node} has been removed, and joins again with an empty disk")
            node.lose_disk()
            node.start()
