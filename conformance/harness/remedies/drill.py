"""The course of every remedy test: provoke, compare the displays, follow the remedy, and see the problem clear."""

import contextlib
import dataclasses
import os
import pty
import re
import subprocess
import time
from collections.abc import Callable

from .. import brokers
from .displays import CHECK_FAILED, Displays, Mismatch, of_kind, require
from .nodes import DrillCluster
from .records import Writer

TIMEOUT = 90  # seconds
# What to do with a step of a remedy, other than carrying it out by hand.
RUN = "run the step's command"
ALTERNATIVE = "leave out a step that applies to another case, which another test covers"


@dataclasses.dataclass
class Diagnose:
    """For a step whose command only shows the cause: runs it first, and then does what the step's text says."""

    text: str  # a pattern that the step's text must contain
    output: str  # a pattern that the command's output must contain
    repair: Callable = lambda: None


class Drill:
    def __init__(self, directory, cleanup):
        self.dir, self.cleanup = directory, cleanup
        self.cluster = self.displays = self.writer = None
        self.subject = {}
        # The kinds that have reached each stage.
        self.shown, self.remedied, self.cleared = set(), set(), set()

        (directory / "bin").mkdir()
        (directory / "bin" / "ottla").symlink_to(brokers.ottla_binary().resolve())

    def start(self, *args, cluster=None, **options):
        """Starts `cluster`, or a DrillCluster with the other arguments, and a producer. Returns the cluster."""
        self.cluster = cluster or DrillCluster(self.dir, *args, **options)
        self.cleanup.callback(self.cluster.kill_all)
        self.cluster.start()
        self.displays = Displays(self.cluster)

        self.writer = Writer(self.cluster)
        self.cleanup.callback(self.writer.stop)
        self.writer.await_writes()
        return self.cluster

    def inject(self, fault):
        """Enters the context manager `fault`. Returns the function that ends it, at the latest after the test."""
        stack = self.cleanup.enter_context(contextlib.ExitStack())
        stack.enter_context(fault)
        return stack.close

    def expect(self, kind, cause=None, saying="", advising="", **subject):
        """Waits until all displays show a problem of `kind`, as an effect of the kind `cause` if one is given.

        Its sentence must contain the pattern `saying`, and a step of its remedy the pattern `advising`. Name the
        `group` or the `client` that has the problem, if any. Returns the problem.
        """

        def check():
            problem = self.displays.check_shown(kind, subject, saying)
            steps = [step["text"] for step in problem["remedy"]]
            require(any(re.search(advising, text) for text in steps), f"it advises only {steps}")
            if cause:
                roots = [root["kind"] for root in self.displays.console("health")["problems"] if of_kind([root], kind)]
                require(set(roots) == {cause}, f"it is shown under {roots}")
            return problem

        problem = self.eventually(check, f"{kind} is not shown")
        self.subject = subject or self.subject
        self.shown.add(kind)
        return problem

    def expect_alert(self, kind):
        """Like `expect`, for a problem of a node that serves no clients, which only its metrics can show."""
        self.eventually(lambda: require(kind in self.displays.metrics(), "no node counts it"), f"{kind} is not shown")
        self.shown.add(kind)

    def follow(self, problem, *actions):
        """Carries out a remedy, with one action per step: RUN, ALTERNATIVE, a Diagnose, or a pattern and a function.

        The pattern must occur in the step's text. The function does what that text says, and gets the pattern's groups.
        If the step also has a command, that is run afterwards.
        """
        assert any(action != ALTERNATIVE for action in actions)
        for step, action in zip(problem["remedy"], actions, strict=True):
            if action == RUN:
                self.run(step["command"])
            elif isinstance(action, Diagnose):
                self.diagnose(step, action)
            elif action != ALTERNATIVE:
                pattern, function = action
                function(*quote(step, pattern))
                if step["command"]:
                    self.run(step["command"])
        self.remedied |= self.shown

    def diagnose(self, step, action):
        arguments = quote(step, action.text)
        output = self.run(step["command"], exit_codes=(0, CHECK_FAILED))
        assert re.search(action.output, output), f"`{step['command']}` does not show /{action.output}/"
        action.repair(*arguments)

    def run(self, line, exit_codes=(0,)):
        """Runs a command as it is printed, in a shell with a terminal, and confirms it. Returns its output."""
        environment = self.cluster.environment | {"PATH": f"{self.dir}/bin:{os.environ['PATH']}", "TERM": "dumb"}
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"y\ny\n")  # `log repair` can ask twice
        os.set_blocking(keyboard, False)

        streams = {"stdin": terminal, "stdout": terminal, "stderr": terminal}
        process = subprocess.Popen(f"exec {line}", shell=True, cwd=self.dir, env=environment, **streams)
        self.cleanup.callback(process.kill)
        self.cleanup.callback(os.close, terminal)
        screen = self.cleanup.enter_context(os.fdopen(keyboard, "rb", buffering=0))

        output = []

        def check_exited():
            status = process.poll()
            while chunk := screen.read():
                output.append(chunk.decode(errors="replace"))
                print(output[-1], end="")
            require(status is not None, "it is still running")

        print(f"$ {line}")
        self.eventually(check_exited, f"`{line}` does not end", interval=0.05)
        assert process.returncode in exit_codes, f"`{line}` exited with status {process.returncode}"
        return "".join(output)

    def expect_cleared(self):
        """Waits until the remedied problems are gone, and checks that no acknowledged record is lost."""
        self.eventually(lambda: self.displays.check_gone(self.remedied, self.subject), "the remedy does not work")
        self.writer.verify()
        self.cleared |= self.remedied

    def eventually(self, check, failure, interval=0.5):
        deadline = time.monotonic() + TIMEOUT
        while True:
            for node in self.cluster.nodes:
                node.check()
            try:
                return check()
            except Mismatch as mismatch:
                assert time.monotonic() < deadline, f"{failure}: {mismatch}"
            time.sleep(interval)


def quote(step, pattern):
    """Returns the groups of `pattern`, which the text of a remedy's step must contain."""
    match = re.search(pattern, step["text"])
    assert match, f"the remedy no longer says /{pattern}/: {step['text']}"
    return match.groups()
