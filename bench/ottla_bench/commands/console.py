"""Benchmarks the console's record scan on one Ottla node.

    search    the time to find one order in a topic, against `kcat | grep`
    producer  a producer's p99 latency, alone and while scans run back to back

Requires kcat.
"""

import concurrent.futures
import functools
import json
import time
import urllib.request

from harness import paths
from harness.paths import HarnessError

from .. import brokers, clients, machine
from ..options import add_shared
from ..rounds import compare, print_header

# By default, librdkafka sleeps for a second when its queue is full, and for half a second at the end of a partition.
KCAT_TUNING = "-X queued.min.messages=10000000 -X queued.max.messages.kbytes=2000000 -X fetch.wait.max.ms=10"


class Node(brokers.Ottla):
    name = "console"

    def fill(self, records):
        self.create_topic("orders")
        line = 'order-{0:08}\t{{"invoice":"inv-{0:08}","number":{0},"status":"placed","items":[{{"sku":"tea-{1}"}}]}}\n'
        lines = "".join(line.format(number, number % 997) for number in range(records))
        paths.run("kcat", "-P", "-b", self.bootstrap, "-t", "orders", "-K", "\t", input=lines)

    def grep(self, text):
        """Returns the number of matches."""
        command = f"kcat -C -b {self.bootstrap} -t orders -e -q -K ' ' {KCAT_TUNING} | grep -c -F {text}"
        return int(paths.run("bash", "-o", "pipefail", "-c", command))

    def scan(self, condition):
        """Returns the number of matches."""
        body = json.dumps({"topic": "orders", "filter": condition}).encode()
        headers = {"Content-Type": "application/json", "X-Ottla-Console": "1"}
        request = urllib.request.Request(f"http://{self.address('http')}/api/v1/console/records/scan", body, headers)
        with urllib.request.urlopen(request) as response:
            updates = [json.loads(line) for line in response]
        if updates[-1]["end"] != "complete":
            raise HarnessError(f"the scan did not cover the topic: {updates[-1]}")
        return sum(len(update["records"]) for update in updates)


def timed(find, argument):
    started = time.monotonic()
    if (matches := find(argument)) != 1:
        raise HarnessError(f"{argument} matched {matches} records instead of one")
    return {"seconds": time.monotonic() - started}


def search(node, number, rounds):
    variants = {
        "kcat and grep": (node.grep, f"order-{number:08}"),
        "key": (node.scan, f"key = order-{number:08}"),
        "any text": (node.scan, f"order-{number:08}"),
        "string field": (node.scan, f"value.invoice = inv-{number:08}"),
        "number field": (node.scan, f"value.number = {number}"),
    }
    compare("search", {name: functools.partial(timed, *variant) for name, variant in variants.items()}, rounds)


def producer(node, linger_ms, rounds):
    alone = functools.partial(clients.producer_latency, node, linger_ms)

    def while_scanning():
        with concurrent.futures.ThreadPoolExecutor() as pool:
            latency = pool.submit(alone)
            while not latency.done():
                node.scan("key = absent")
            return latency.result()

    compare(f"producer, linger.ms={linger_ms}", {"alone": alone, "while scanning": while_scanning}, rounds)


def add_options(parser):
    parser.add_argument("--records", type=int, default=1_000_000, help="the size of the topic")
    add_shared(parser, rounds=5)


def run(options):
    Node.prepare()
    with Node() as node:
        node.wait_until_ready()
        node.fill(options.records)
        machine.prepare(fresh=True)
        print_header()
        search(node, options.records // 2, options.rounds)
        node.create_topic("latency")
        for linger_ms in (5, 0):
            producer(node, linger_ms, options.rounds)
