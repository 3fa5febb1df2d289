"""Prometheus scrapes three nodes under load. Injected faults must fire alerts, which must then resolve.

The tests share the cluster. The last three come after the faults, because some series exist only after an error.
"""

import json
import re
import shutil
import time

import pytest

from harness.monitoring.faults import CASES
from harness.monitoring.nodes import MonitoredCluster, SecureNode, scrape
from harness.monitoring.prometheus import MAX_SECONDS, MONITORING_DIR, RULE_FILES, Prometheus, configuration
from harness.paths import run

pytestmark = [pytest.mark.monitoring, pytest.mark.soak, pytest.mark.needs("prometheus", "promtool")]

ALERT_TIMEOUT = 45  # seconds
GRAFANA_VARIABLES = {"$job": "ottla", "$instance": ".*", "$__rate_interval": "5s"}
# Only Linux can change the limits of another process.
FAULTS = [pytest.param(name, marks=pytest.mark.needs("linux")) if name == "full-disk" else name for name in CASES]


@pytest.fixture(scope="module")
def cluster(request, run_dir):
    usage = shutil.disk_usage(run_dir)
    assert usage.free >= usage.total / 10, f"{run_dir} has less than 10% free space, which would fire an alert"
    cluster = MonitoredCluster(run_dir / "monitoring")
    request.addfinalizer(cluster.kill_all)
    cluster.start()
    return cluster


@pytest.fixture(scope="module")
def prometheus(request, cluster):
    secure_node = SecureNode(cluster.dir)
    request.addfinalizer(secure_node.kill)
    secure_node.start()
    prometheus = Prometheus(cluster.dir)
    request.addfinalizer(prometheus.kill)
    prometheus.start(configuration(cluster, secure_node))
    return prometheus


def test_promtool():
    run("promtool", "check", "config", "prometheus.yml", cwd=MONITORING_DIR)
    run("promtool", "check", "rules", "--lint-fatal", *RULE_FILES)
    run("promtool", "test", "rules", "alerts.test.yml", cwd=MONITORING_DIR)


def test_healthy(cluster, prometheus):
    # This is long enough for any alert to fill its range window and then pass its `for` duration.
    _, fired = watch(prometheus, lambda _: False, 2 * MAX_SECONDS + 2)
    assert not fired, [alert["annotations"]["summary"] for alert in fired.values()]
    for target in prometheus.get("targets")["activeTargets"]:
        assert target["health"] == "up", f"cannot scrape {target['scrapeUrl']}: {target['lastError']}"
    for name, client in cluster.clients.items():
        assert client.poll() is None, f"the {name} has exited"


@pytest.mark.parametrize("fault", FAULTS)
def test_alerts(cluster, prometheus, fault):
    case = CASES[fault]
    with case.fault(cluster):
        _, during = watch(prometheus, lambda firing: case.alerts <= firing, ALERT_TIMEOUT)
    cluster.await_recovery()
    cluster.start_load()
    # The recovery can cause alerts too. Give them time to fire, so that they do not count toward the next fault.
    _, recovering = watch(prometheus, lambda _: False, 2)
    unresolved, after = watch(prometheus, lambda firing: not firing, ALERT_TIMEOUT)
    fired = after | recovering | during
    for name, alert in sorted(fired.items()):
        print(f"{name}: {alert['annotations']['summary']}")
    assert case.alerts <= set(during)
    assert not unresolved
    if not case.is_outage:
        critical = {name for name, alert in fired.items() if alert["labels"]["severity"] == "critical"}
        assert critical <= case.alerts, "the cluster was available"


def test_exposition(cluster):
    for node in cluster.nodes:
        run("promtool", "check", "metrics", input=scrape(node))


def test_rules(prometheus):
    """Checks that every selector matches a real series, even in alerts that the faults do not trigger."""
    problems = []
    for rule in prometheus.rules():
        if rule["health"] != "ok":
            problems.append(f"{rule['name']} cannot be evaluated: {rule.get('lastError')}")
        if rule["type"] == "recording" and not prometheus.history(rule["name"]):
            problems.append(f"{rule['name']} has never been recorded")
        for selector in sorted(set(re.findall(r"\b(?:ottla|process)_\w+(?:\{.*?\})?", rule["query"]))):
            if not prometheus.history(f"count({selector})"):
                problems.append(f"{rule['name']}: no series matches {selector}")
    assert not problems, "\n".join(problems)


def test_dashboard(prometheus):
    dashboard = json.loads((MONITORING_DIR / "dashboard.json").read_text())
    problems = []
    for panel in dashboard["panels"]:
        for target in panel.get("targets", []):
            query = re.sub(r"\$\w+", lambda match: GRAFANA_VARIABLES[match[0]], target["expr"])
            labels = set(re.findall(r"\{\{(\w+)\}\}", target.get("legendFormat", "")))
            if not (series := prometheus.history(query)):
                problems.append(f"{panel['title']}: no data for {query}")
            elif not all(labels <= set(it) for it in series):
                problems.append(f"{panel['title']}: the legend needs the labels {sorted(labels)} in {query}")
    assert not problems, "\n".join(problems)


def name_of(alert):
    """Returns the alert's name, followed by its cause if it has one."""
    return " ".join(alert["labels"][label] for label in ("alertname", "cause") if label in alert["labels"])


def watch(prometheus, is_done, timeout):
    """Polls until `is_done` accepts the names of the firing alerts, or until the timeout.

    Returns the names of the alerts that are still firing, and {name: alert} for every alert that fired.
    """
    deadline, seen = time.monotonic() + timeout, {}
    while True:
        firing = {name_of(it): it for it in prometheus.alerts() if it["state"] == "firing"}
        seen |= firing
        if is_done(set(firing)) or time.monotonic() > deadline:
            return set(firing), seen
        time.sleep(0.25)
