"""Builds the Java harness in clients/kafka-tests, and runs tests in a pool of JVMs."""

import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import os
import queue
import select
import shutil
import signal
import subprocess

from .. import install
from ..brokers import ENVIRONMENT, jvm_command, ottla_binary
from ..paths import WORK_DIR, run

SOURCES = install.CLIENTS / "kafka-tests"
BUILD = WORK_DIR / "kafka-tests"
CLASS_PATH = f"{BUILD / 'classes'}:{SOURCES / 'resources'}:{BUILD / 'libs'}/*"
# A large class is divided between workers.
TESTS_PER_JOB = 20
JOB_TIMEOUT = 1800


@dataclasses.dataclass
class Outcome:
    """The result of a test method. A parameterized method has several invocations."""

    invocations: int = 0
    seconds: float = 0
    errors: list = dataclasses.field(default_factory=list)


def build():
    """Downloads Kafka's test jars and compiles the harness, unless they are up to date."""
    pom = SOURCES / "pom.xml"
    sources = list((SOURCES / "src").rglob("*.java"))

    def compile_harness():
        for output in ("classes", "patched"):
            shutil.rmtree(BUILD / output, ignore_errors=True)
        run("javac", "-proc:none", "-nowarn", "-d", BUILD / "classes", "-cp", CLASS_PATH, *sources)
        run(*jvm_command("kafkatests.Patcher", classpath=CLASS_PATH), BUILD / "patched")

    install.kafka()
    install.run_if_changed("kafka-test-jars", [pom], lambda: install.copy_jars(pom, BUILD / "libs"))
    install.run_if_changed("kafka-test-harness", [pom, *sources], compile_harness)


def discover(path):
    """Writes the names of the tests in Kafka's jars to a file."""
    run(*jvm_command("kafkatests.Discovery", classpath=CLASS_PATH), path)


def class_of(test):
    return test.rpartition(".")[0]


def method_of(test):
    return test.rpartition(".")[2]


class Pool:
    """Runs tests in several JVMs, in the order of their submission."""

    def __init__(self, directory, broker, size):
        self.workers = [Worker(directory / f"worker-{index}", broker) for index in range(size)]
        self.idle = queue.LifoQueue()
        for worker in self.workers:
            self.idle.put(worker)
        self.executor = concurrent.futures.ThreadPoolExecutor(size)
        self.futures = {}

    def submit(self, tests):
        for _, group in itertools.groupby(tests, class_of):
            while job := list(itertools.islice(group, TESTS_PER_JOB)):
                future = self.executor.submit(self.run_job, job)
                self.futures |= dict.fromkeys(job, future)

    def run_job(self, job):
        worker = self.idle.get()
        try:
            return worker.run(job)
        finally:
            self.idle.put(worker)

    def wait_for(self, test):
        """Returns the Outcome of a submitted test."""
        return self.futures[test].result()[test]

    def run_alone(self, test):
        """Runs a test in a new JVM, once the submitted tests no longer compete for the CPU. Returns its Outcome."""
        concurrent.futures.wait(self.futures.values())
        worker = self.workers[0]
        worker.stop()
        return worker.run([test])[test]

    def close(self):
        self.executor.shutdown(wait=False, cancel_futures=True)
        for worker in self.workers:
            worker.stop()


class Worker:
    """A JVM that runs one job at a time. It shares a process group with the nodes that it starts."""

    def __init__(self, directory, broker):
        self.parent = directory
        self.broker = broker
        self.process = None
        self.directory = None
        self.starts = itertools.count(1)

    def start(self, is_optimized):
        self.directory = self.parent / f"jvm-{next(self.starts)}"
        (self.directory / "tmp").mkdir(parents=True)
        class_path = f"{BUILD / 'patched'}:{CLASS_PATH}" if self.broker == "ottla" else CLASS_PATH
        *java, main = jvm_command("kafkatests.Worker", classpath=class_path)
        options = [
            *(["-XX:TieredStopAtLevel=4"] if is_optimized else []),
            "-ea",
            *(f"--add-opens=java.base/java.{package}=ALL-UNNAMED" for package in ("io", "lang", "nio", "util")),
            "-Djava.net.preferIPv4Stack=true",
            f"-Djava.io.tmpdir={self.directory / 'tmp'}",
            f"-Dharness.ottla={ottla_binary().resolve()}",
        ]
        with open(self.directory / "jvm.log", "w") as log:
            self.process = subprocess.Popen(
                [*java, *options, main],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
                cwd=self.directory,
                env=ENVIRONMENT,
                start_new_session=True,
            )

    def stop(self):
        if process := self.process:
            self.process = None
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            shutil.rmtree(self.directory / "tmp", ignore_errors=True)

    def run(self, tests):
        """Runs tests of one class, and returns {test: Outcome}."""
        class_name = class_of(tests[0])
        # The optimizing compiler costs more than it saves, unless the tests generate many RSA keys.
        is_optimized = "Ssl" in class_name
        if is_optimized or not self.process:
            self.stop()
            self.start(is_optimized)
        output = self.process.stdout
        print(class_name, *map(method_of, tests), file=self.process.stdin, flush=True)
        is_readable, _, _ = select.select([output], [], [], JOB_TIMEOUT)
        line = output.readline() if is_readable else ""
        if not line:
            self.stop()
            error = f"the JVM exited or timed out; see {self.directory / 'jvm.log'}"
            return {test: Outcome(errors=[error]) for test in tests}

        report = json.loads(line)
        # A failed test may leave static state behind. Even a test that passes may leak a client, and many classes fail
        # all of their tests if they find its thread.
        has_failure = any(result["error"] for result in report["results"])
        if is_optimized or has_failure or report["leakedThreads"]:
            self.stop()
        return {test: self.outcome(method_of(test), report["results"]) for test in tests}

    def outcome(self, method, results):
        outcome = Outcome()
        for result in results:
            if result["method"] != method:
                continue
            outcome.invocations += 1
            outcome.seconds += result["seconds"]
            error = result["error"]
            if not error and self.broker == "ottla" and not os.path.exists(result["directory"]):
                error = "the test started no node, so it must not count"
            if error:
                outcome.errors.append(f"{result['name']}\nlogs: {result['directory']}\n{error}")
        # An error of the class matters only if it has kept a test from running. Otherwise it is about leaked threads.
        if not outcome.invocations:
            cause = next((result["error"] for result in results if not result["method"]), "")
            outcome.errors.append(f"the test did not run; see {self.directory / 'jvm.log'}\n{cause}")
        return outcome
