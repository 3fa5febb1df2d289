"""The `conformance/monitoring` command. Each check returns a list of problems, so that one run reports them all."""

import argparse
import fnmatch
import json
import os
import re
import shutil
import sys
import textwrap
import time

from ..cluster.nodes import ClusterFailure
from ..paths import WORK_DIR, HarnessError, run
from .faults import CASES
from .nodes import MonitoredCluster, SecureNode, scrape
from .prometheus import MAX_SECONDS, MONITORING_DIR, Prometheus, configuration

DESCRIPTION = "Prometheus scrapes three nodes under load. Injected faults must fire alerts, which must then resolve."
ALERT_TIMEOUT = 45  # seconds
GRAFANA_VARIABLES = {"$job": "ottla", "$instance": ".*", "$__rate_interval": "5s"}


class Runner:
    def __init__(self, directory):
        self.cluster = MonitoredCluster(directory)
        self.secure_node = SecureNode(directory)
        self.prometheus = Prometheus(directory)
        self.results = []

    def run(self, cases):
        self.check("promtool", check_files)
        try:
            self.cluster.start()
            self.secure_node.start()
            self.prometheus.start(configuration(self.cluster, self.secure_node))
            self.check("healthy", self.check_healthy)
            for name in cases:
                self.check(name, self.check_fault, CASES[name])
            self.check("exposition", self.check_exposition)
            self.check("rules", self.check_rules)
            self.check("dashboard", self.check_dashboard)
        finally:
            self.prometheus.kill()
            self.secure_node.kill()
            self.cluster.kill_all()

    def check(self, name, function, *args):
        started = time.monotonic()
        try:
            problems = function(*args)
        except (ClusterFailure, HarnessError, OSError) as failure:
            problems = [str(failure)]
        print(f"{'FAIL' if problems else 'PASS'} {name} ({time.monotonic() - started:.0f} s)", flush=True)
        for problem in problems:
            print(textwrap.indent(problem, "     "), flush=True)
        self.results.append(not problems)

    def watch(self, is_done, timeout):
        """Polls until `is_done` accepts the names of the firing alerts, or until the timeout.

        Returns the names of the alerts that are still firing, and {name: alert} for every alert that fired.
        """
        deadline, seen = time.monotonic() + timeout, {}
        while True:
            firing = {it["labels"]["alertname"]: it for it in self.prometheus.alerts() if it["state"] == "firing"}
            seen |= firing
            if is_done(set(firing)) or time.monotonic() > deadline:
                return set(firing), seen
            time.sleep(0.25)

    def check_healthy(self):
        # This is long enough for any alert to fill its range window and then pass its `for` duration.
        _, seen = self.watch(lambda _: False, 2 * MAX_SECONDS + 2)
        problems = [f"{name} fired: {alert['annotations']['summary']}" for name, alert in seen.items()]
        targets = self.prometheus.get("targets")["activeTargets"]
        problems += [f"cannot scrape {it['scrapeUrl']}: {it['lastError']}" for it in targets if it["health"] != "up"]
        clients = self.cluster.clients.items()
        return problems + [f"the {name} has exited" for name, client in clients if client.poll() is not None]

    def check_fault(self, case):
        with case.fault(self.cluster):
            _, during = self.watch(lambda firing: case.alerts <= firing, ALERT_TIMEOUT)
        self.cluster.await_recovery()
        self.cluster.start_load()
        # The recovery can cause alerts too. Give them time to fire, so that they do not count toward the next fault.
        _, recovering = self.watch(lambda _: False, 2)
        unresolved, after = self.watch(lambda firing: not firing, ALERT_TIMEOUT)
        problems = [f"{name} did not fire" for name in sorted(case.alerts - set(during))]
        problems += [f"{name} did not resolve" for name in sorted(unresolved)]
        for name, alert in sorted((after | recovering | during).items()):
            summary = alert["annotations"]["summary"]
            print(f"     {name}: {summary}")
            if alert["labels"]["severity"] == "critical" and name not in case.alerts and not case.is_outage:
                problems.append(f"{name} is critical, but the cluster was available")
        return problems

    def check_exposition(self):
        """Lints the metrics after the faults, when the error counters have samples too."""
        for node in self.cluster.nodes:
            run("promtool", "check", "metrics", input=scrape(node))
        return []

    def check_rules(self):
        """Checks that every selector matches a real series, even in alerts that the faults do not trigger."""
        problems = []
        for rule in self.prometheus.rules():
            if rule["health"] != "ok":
                problems.append(f"{rule['name']} cannot be evaluated: {rule.get('lastError')}")
            for selector in sorted(set(re.findall(r"\b(?:ottla|process)_\w+(?:\{.*?\})?", rule["query"]))):
                if not self.prometheus.history(f"count({selector})"):
                    problems.append(f"{rule['name']}: no series matches {selector}")
        return problems

    def check_dashboard(self):
        dashboard = json.loads((MONITORING_DIR / "dashboard.json").read_text())
        problems = []
        for panel in dashboard["panels"]:
            for target in panel.get("targets", []):
                query = re.sub(r"\$\w+", lambda match: GRAFANA_VARIABLES[match[0]], target["expr"])
                labels = set(re.findall(r"\{\{(\w+)\}\}", target.get("legendFormat", "")))
                if not (series := self.prometheus.history(query)):
                    problems.append(f"{panel['title']}: no data for {query}")
                elif not all(labels <= set(it) for it in series):
                    problems.append(f"{panel['title']}: the legend needs the labels {sorted(labels)} in {query}")
        return problems


def check_files():
    run("promtool", "check", "config", "prometheus.yml", cwd=MONITORING_DIR)
    run("promtool", "check", "rules", "--lint-fatal", "alerts.yml", cwd=MONITORING_DIR)
    run("promtool", "test", "rules", "alerts.test.yml", cwd=MONITORING_DIR)
    return []


def entry():
    parser = argparse.ArgumentParser(prog="conformance/monitoring", description=DESCRIPTION)
    parser.add_argument(
        "--only", action="append", metavar="GLOB", help=f"inject only these faults, of: {', '.join(CASES)}"
    )
    parser.add_argument("--keep", action="store_true", help="keep data and logs even if all checks pass")
    options = parser.parse_args()
    cases = [name for name in CASES if any(fnmatch.fnmatchcase(name, glob) for glob in options.only or ["*"])]
    if not cases:
        parser.error("no fault matches; see --help")
    directory = WORK_DIR / "run" / str(os.getpid())
    try:
        run("prometheus", "--version")
        runner = Runner(directory)
        usage = shutil.disk_usage(directory)
        if usage.free < usage.total / 10:
            raise HarnessError(f"{directory} has less than 10% free space, which would fire an alert")
        runner.run(cases)
    except (ClusterFailure, HarnessError) as error:
        sys.exit(f"conformance: {error}")
    failed = runner.results.count(False)
    if failed or options.keep:
        print(f"data and logs are in {directory}")
    else:
        shutil.rmtree(directory)
    print(f"{len(runner.results) - failed} passed, {failed} failed")
    sys.exit(1 if failed else 0)
