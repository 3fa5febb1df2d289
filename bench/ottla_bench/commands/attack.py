"""Runs one attack of the hostile workloads against a broker on this machine.

Prints "ready" when the attack begins, and finally the outcomes of its requests as JSON.
"""

import json
import os
import resource

from ..inputs.attacks import ATTACKS, Load


def add_options(parser):
    parser.add_argument("attack", choices=ATTACKS, metavar="attack", help="one of: %(choices)s")
    parser.add_argument("port", type=int, help="the broker's port on 127.0.0.1")
    parser.add_argument("seconds", type=float, help="the length of the attack")


def run(options):
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    load = Load(options.port, options.seconds)
    ATTACKS[options.attack](load)
    print(json.dumps(load.counts), flush=True)
    os._exit(0)  # do not wait for threads that are blocked on a response
