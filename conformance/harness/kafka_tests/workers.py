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


def discover():
    """Builds the harness if needed. Returns all tests as CLASS.METHOD."""
    pom, sources, tests = SOURCES / "pom.xml", list((SOURCES / "src").rglob("*.java")), BUILD / "tests"

    def build():
        for output in ("classes", "patched"):
            shutil.rmtree(BUILD / output, ignore_errors=True)
        run("javac", "-proc:none", "-nowarn", "-d", BUILD / "classes", "-cp", CLASS_PATH, *sources)
        run(*jvm_command("kafkatests.Patcher", classpath=CLASS_PATH), BUILD / "patched")
        run(*jvm_command("kafkatests.Discovery", classpath=CLASS_PATH), tests)

    install.kafka()
    install.run_if_changed("kafka-test-jars", [pom], lambda: install.copy_jars(pom, BUILD / "libs"))
    install.run_if_changed("kafka-test-harness", [pom, *sources], build)
    return tests.read_text().split()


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

    def run(self, class_name, methods):
        """Runs methods of one class, and returns {test: Outcome}."""
        # The optimizing compiler costs more than it saves, unless the tests generate many RSA keys.
        is_optimized = "Ssl" in class_name
        if is_optimized or not self.process:
            self.stop()
            self.start(is_optimized)
        output = self.process.stdout
        print(class_name, *methods, file=self.process.stdin, flush=True)
        line = select.select([output], [], [], JOB_TIMEOUT)[0] and output.readline()
        report = json.loads(line or "{}")
        results = report.get("results", [])
        outcomes = {method: Outcome() for method in methods}
        for result in results:
            if outcome := outcomes.get(result["method"]):
                outcome.invocations += 1
                outcome.seconds += result["seconds"]
                has_nodes = self.broker == "kafka" or os.path.exists(result["directory"])
                if error := result["error"] or (not has_nodes and "the test started no node, so it must not count"):
                    outcome.errors.append(f"{result['name']}\nlogs: {result['directory']}\n{error}")
        # An error of the class matters only if it has kept a test from running. Otherwise it is about leaked threads.
        cause = next((result["error"] for result in results if not result["method"]), "")
        for outcome in outcomes.values():
            if not outcome.invocations:
                outcome.errors.append(f"the test did not run; see {self.directory / 'jvm.log'}\n{cause}")
        # Even a test that passes may leak a client. Many classes fail all of their tests if they find its thread.
        if is_optimized or not line or report["leakedThreads"] or any(result["error"] for result in results):
            self.stop()
        return {f"{class_name}.{method}": outcome for method, outcome in outcomes.items()}


def jobs(tests):
    for class_name, group in itertools.groupby(tests, lambda test: test.rpartition(".")[0]):
        methods = [test.rpartition(".")[2] for test in group]
        for start in range(0, len(methods), TESTS_PER_JOB):
            yield class_name, methods[start : start + TESTS_PER_JOB]


def run_tests(tests, directory, broker, count):
    """Runs the tests in `count` JVMs. Yields (test, Outcome) as they finish."""
    workers = [Worker(directory / f"worker-{index}", broker) for index in range(count)]
    idle = queue.LifoQueue()
    for worker in workers:
        idle.put(worker)

    def run_job(job):
        worker = idle.get()
        try:
            return worker.run(*job)
        finally:
            idle.put(worker)

    pool = concurrent.futures.ThreadPoolExecutor(count)
    try:
        futures = [pool.submit(run_job, job) for job in sorted(jobs(tests), key=lambda job: -len(job[1]))]
        for future in concurrent.futures.as_completed(futures):
            yield from future.result().items()
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
        for worker in workers:
            worker.stop()
