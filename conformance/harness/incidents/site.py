"""The cluster under test, with its load, its present faults and the commands that are running."""

import contextlib
import json
import re
import signal
import subprocess
import time

from ..cluster.nodes import ClusterFailure
from ..paths import spawn, wait_until
from ..remedies.displays import Displays, Mismatch, with_effects
from .ledger import names

PANICKED = 101  # Rust's exit code
WRITE_TIMEOUT = 60  # seconds
MIN_COMMAND_TIME = 2  # seconds, so that a command gets to change something before it is interrupted


class Command:
    """An `ottla` command that runs in the background. During an incident, it may fail or never end."""

    def __init__(self, site, args, log_file):
        self.line, self.log_file = " ".join(map(str, args)), log_file
        self.process = spawn(site.cluster.command(*args), log_file, site.cluster.environment)

    def output(self):
        return self.log_file.read_text(errors="replace")

    def has_ended(self):
        return self.process.poll() is not None

    def interrupt(self):
        """Presses Ctrl-C, unless the command has ended. Returns a description of the outcome."""
        if self.has_ended():
            outcome = f"exited with {self.process.returncode}"
        else:
            outcome = "was interrupted"
            self.process.send_signal(signal.SIGINT)
            wait_until(self.has_ended, f"`{self.line}` ignores Ctrl-C", failure=ClusterFailure)

        if self.process.returncode == PANICKED:
            raise ClusterFailure(f"`{self.line}` has panicked:\n{self.output()}")
        last_lines = " ".join(self.output().split("\n")[-4:]).strip()
        return f"`{self.line}` {outcome}: {last_lines[-300:]}"


class Site:
    def __init__(self, drill, ledger):
        self.drill, self.cluster, self.ledger = drill, drill.cluster, ledger
        self.displays = Displays(self.cluster)
        self.began = time.monotonic()
        self.repairs = {}  # faulty node -> the function that ends its fault
        self.commands = []
        self.command_count = 0
        self.follow_ups = []  # functions to call once the cluster has recovered
        self.last_health = None
        self.forbidden_kinds = set()  # the problems that the steps of this incident must not cause

    def log(self, text):
        line = f"{time.strftime('%H:%M:%S', time.gmtime())} {time.monotonic() - self.began:6.1f} s  {text}"
        print(line, flush=True)
        with open(self.cluster.dir / "incidents.log", "a") as file:
            print(line, file=file)

    def check(self):
        """Fails if a node has crashed, or the producer has given up."""
        for node in self.cluster.nodes:
            node.check()
        self.ledger.check()

    def watch(self, seconds, until=lambda: False):
        """Lets `seconds` pass, unless `until` holds earlier. Returns whether it does."""
        deadline = time.monotonic() + seconds
        while not (holds := until()) and time.monotonic() < deadline:
            self.check()
            time.sleep(0.25)
        return holds

    def require_writes(self, partitions, context):
        mark = self.ledger.mark()
        if not self.watch(WRITE_TIMEOUT, until=lambda: not self.ledger.unwritten(mark) & set(partitions)):
            failing = names(self.ledger.unwritten(mark) & set(partitions))
            raise ClusterFailure(f"{context}, {failing} accepted no write for {WRITE_TIMEOUT} s")

    def inject(self, node, fault):
        """Enters the context manager `fault`, which lasts until the node is repaired."""
        self.repairs[node] = self.drill.inject(fault)

    def repair(self, node, reason):
        self.log(f"repairing {node}, {reason}")
        self.repairs.pop(node)()

    def start_command(self, *args):
        self.command_count += 1
        command = Command(self, args, self.cluster.dir / f"command-{self.command_count}.log")
        self.drill.cleanup.callback(command.process.kill)
        self.commands.append(command)
        self.log(f"$ ottla {command.line} > {command.log_file.name}")
        return command

    def interrupt_commands(self):
        self.watch(MIN_COMMAND_TIME, until=lambda: all(command.has_ended() for command in self.commands))
        while self.commands:
            self.log(self.commands.pop(0).interrupt())

    def health(self):
        """Returns whether `ottla cluster health` passes, and its problems of the cluster. It may get no response."""
        with contextlib.suppress(Mismatch, subprocess.TimeoutExpired):
            exit_code, problems = self.displays.command("cluster", "health")
            (self.cluster.dir / "health.json").write_text(json.dumps(problems, indent=2))

            problems = [problem for problem in problems if problem["area"] not in ("groups", "applications")]
            kinds = sorted({problem["kind"] for problem in problems})
            if kinds != self.last_health:
                self.log(f"health {'fails' if exit_code else 'passes'}: {', '.join(kinds)}")
            self.last_health = kinds

            for problem in with_effects(problems):
                if problem["kind"] in self.forbidden_kinds:
                    raise ClusterFailure(f"commands alone have caused {problem['kind']}: {problem['sentence']}")
            return exit_code == 0, problems
        return False, []

    def named_faults(self, problems):
        """Returns {node: kind} for the faulty nodes that the problems send an operator to."""
        named = {}
        for problem in problems:
            text = " ".join([problem["sentence"], *(step["text"] for step in problem["remedy"])])
            lists = re.findall(r"(?i)\b(?:broker|node|voter)s? ((?:\d+(?:, | and )?)+)", text)
            numbers = {int(number) for number in re.findall(r"\d+", " ".join(lists))}

            for node in self.repairs:
                if node.number in numbers or (node.is_voter and problem["kind"] == "no_controller"):
                    named.setdefault(node, problem["kind"])
        return named
