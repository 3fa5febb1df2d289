"""Reads the problems from everything that displays them."""

import json
import re
import subprocess
import urllib.request

from ..monitoring.prometheus import HTTP
from ..paths import ROOT

CHECK_FAILED = 10  # the exit code of `ottla cluster health`
TIMEOUT = 30  # seconds


class Mismatch(Exception):
    """A display is unavailable, or does not show what is expected. That may change with time."""


def require(condition, message):
    if not condition:
        raise Mismatch(message)


def with_effects(problems):
    return [problem for root in problems for problem in (root, *root["effects"])]


def of_kind(problems, kind):
    return [problem for problem in with_effects(problems) if problem["kind"] == kind]


def wording(problem):
    """What must be the same everywhere. Figures can change between two reads, and connection flags differ."""
    texts = [problem["sentence"], *(step["text"] for step in problem["remedy"])]
    return re.sub(r"\d[\d,.]*", "N", " ".join(texts))


def has_alert(problem):
    reference = (ROOT / "docs/troubleshoot/problems.md").read_text()
    alert = re.search(rf"### {problem['kind']}\n\n.* Alert: (\w+)", reference)[1]
    return alert == "yes" and problem["severity"] != "notice"


class Displays:
    def __init__(self, cluster):
        self.cluster = cluster
        self.silent = []  # the nodes that are running, but cannot respond

    def check_shown(self, kind, subject, saying=""):
        """Checks that all displays show a problem of `kind` alike. Returns it as a command has printed it."""
        printed = self.printed(subject)
        matches = [problem for problem in of_kind(printed, kind) if re.search(saying, problem["sentence"])]
        require(matches, f"the command shows only {[problem['sentence'] for problem in with_effects(printed)]}")
        problem = matches[0]

        # Only the command about a group or a client lists its notices.
        if not subject or problem["severity"] != "notice":
            for name, problems in self.cluster_wide(problem["area"]).items():
                same_subject = [
                    other for other in of_kind(problems, kind) if problem["subjects"][0] in other["subjects"]
                ]
                shown = [wording(other) for other in same_subject]
                require(wording(problem) in shown, f"{name} shows {shown} instead of {wording(problem)}")
        if has_alert(problem):
            require(kind in self.metrics(), "the metrics do not count it")
        return problem

    def check_gone(self, kinds, subject):
        """Checks that no display shows any of `kinds`, and that the cluster is healthy."""
        for name, problems in (self.cluster_wide() | {"the command": self.printed(subject)}).items():
            left = [problem["sentence"] for problem in with_effects(problems) if problem["kind"] in kinds]
            require(not left, f"{name} still shows {left}")
        require(not kinds & self.metrics(), "the metrics still count it")

        health = self.console("health")
        require(health["status"] == "healthy", f"the cluster is not healthy: {health}")

    def printed(self, subject):
        """Returns the problems from the command about `subject`: {"group": ID}, {"client": ID}, or {}."""
        if "group" in subject:
            return self.command("group", "explain", subject["group"])[1][0]["problems"]
        if "client" in subject:
            clients = [item for item in self.command("client", "list")[1] if item["client_id"] == subject["client"]]
            return [problem for client in clients for problem in client["findings"]]
        return self.command("cluster", "health")[1]

    def cluster_wide(self, area=None):
        """Returns {name: problems} for the displays of the whole cluster, which must agree on its status."""
        exit_code, printed = self.command("cluster", "health")
        overview, topology = self.console("overview")["health"], self.console("health")

        statuses = overview["status"], topology["status"]
        has_failed = overview["status"] in ("degraded", "failing")
        require(len(set(statuses)) == 1 and has_failed == (exit_code == CHECK_FAILED), f"{statuses}, {exit_code}")

        pages = {"the Overview": overview["problems"], "Topology": topology["problems"]}
        return pages if area == "groups" else pages | {"`cluster health`": printed}

    def metrics(self):
        """Returns the kinds that any node counts."""
        pages = "".join(self.get(node, "metrics") for node in self.responding(self.cluster.nodes))
        return set(re.findall(r'(?m)^ottla_problems\{.*?kind="(\w+)"', pages))

    def command(self, *args, **options):
        command = self.cluster.command(*args, "--output", "json", **options)
        process = subprocess.run(command, env=self.cluster.environment, capture_output=True, text=True, timeout=120)
        require(process.returncode in (0, CHECK_FAILED), f"{args} fails: {process.stderr}")
        return process.returncode, json.loads(process.stdout)["items"]

    def console(self, path):
        return json.loads(self.get(self.responding(self.cluster.brokers)[0], f"api/v1/console/{path}"))

    def responding(self, nodes):
        return [node for node in nodes if node.is_up and node not in self.silent]

    def get(self, node, path):
        tls = self.cluster.http_tls
        url = f"{'https' if tls else 'http'}://{node.host}:{node.http_port}/{path}"
        request = urllib.request.Request(url, headers=self.cluster.http_headers)

        opener = HTTP
        if tls:
            handlers = urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls)
            opener = urllib.request.build_opener(*handlers)
        try:
            with opener.open(request, timeout=TIMEOUT) as response:
                return response.read().decode()
        except OSError as error:
            raise Mismatch(f"{url}: {error}") from None
