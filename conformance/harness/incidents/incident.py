"""Draws an incident, and takes the cluster through it."""

import dataclasses
import random
from collections.abc import Callable

from . import advice
from .faults import FAULTS, isolate, lose_disk
from .nodes import NODE_TIMEOUT, SIZE
from .operations import OPERATIONS, apply, maintain

DELAYS = [0, 1, 3, 8, NODE_TIMEOUT + 6]  # seconds; after the last, self-healing has begun to replace a dead broker
# A second lost disk may lose acknowledged records. The others would use one link or one file twice.
ONCE_ONLY = [lose_disk, isolate, apply]
OUTAGES = {"offline_partitions", "under_min_isr"}


@dataclasses.dataclass
class Step:
    action: Callable
    node: int
    delay: int  # the seconds until the next step, or until the recovery begins

    def __str__(self):
        return f"{self.action.__name__} {self.node}, wait {self.delay} s"

    @property
    def takes_node_down(self):
        return self.action in FAULTS or self.action is maintain


def draw(rng):
    """Returns two steps: mostly a fault and a command in either order, otherwise two of a kind."""
    while True:
        lists = rng.choice(
            [(FAULTS, OPERATIONS)] * 2 + [(OPERATIONS, FAULTS), (FAULTS, FAULTS), (OPERATIONS, OPERATIONS)]
        )
        first, second = (Step(rng.choice(actions), rng.randint(1, SIZE), rng.choice(DELAYS)) for actions in lists)

        if first.action is not second.action or first.action not in ONCE_ONLY:
            return [first, second]


def run(site, seed, number):
    """The steps depend only on `seed` and `number`. What they find also depends on timing, and on earlier incidents."""
    rng = random.Random(f"{seed}/{number}")
    steps = draw(rng)
    site.log(f"incident {number} of seed {seed}: {'; '.join(map(str, steps))}")

    for step in steps:
        # A node has at most one fault.
        nodes = site.cluster.nodes[step.node - 1 :] + site.cluster.nodes
        node = next(node for node in nodes if node not in site.repairs or not step.takes_node_down)

        site.log(f"{step.action.__name__} {node.number}")
        step.action(site, node, random.Random(rng.random()))
        site.watch(step.delay)

    has_fault = any(step.takes_node_down for step in steps)
    site.forbidden_kinds = set() if has_fault else OUTAGES
    site.interrupt_commands()
    advice.recover(site, rng)

    if site.follow_ups:
        while site.follow_ups:
            site.follow_ups.pop(0)()
        advice.recover(site, rng)
    site.ledger.verify()
