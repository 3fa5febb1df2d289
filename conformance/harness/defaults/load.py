"""Runs a producer and a group consumer of each client. They get only the settings that their API requires.

Each language has one program, with the arguments CLIENT ROLE BOOTSTRAP TOPIC:

    produce    Sends each line of stdin as a record's key and value, and prints the line once it is acknowledged.
               At the end of stdin, it waits for its records and exits.
    consume    Joins the group that has the name of the topic, and prints `PARTITION VALUE` for each record.
               On SIGTERM, it leaves the group and exits.

The values of a topic are rising numbers.
"""

import contextlib
import itertools
import math
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from .. import agents, install
from ..cluster.nodes import ClusterFailure
from ..paths import WORK_DIR

CLIENTS = ["java", "kcat", "kafkajs", *agents.PYTHON_CLIENTS, *install.GO_CLIENTS]
# The default of kafka-go is acks=0, so its consumer needs the acknowledged records of a second producer.
PRODUCERS = {client: [client] for client in CLIENTS} | {"kafka-go": ["kafka-go", "franz-go"]}
RECORDS_PER_SECOND = 20  # of each producer; two cores must also start the clients


def install_programs() -> None:
    install.java_clients()
    install.python_clients()
    install.node_clients(agent=install.CLIENTS / "node" / "kafkajs_defaults.js")
    install.go_clients("-defaults", programs=["defaults"])


def launcher(client: str) -> list[str | Path]:
    if client == "java":
        return agents.java_program("conformance.Defaults", heap="256m")
    if client == "kafkajs":
        return ["node", WORK_DIR / "node" / "kafkajs_defaults.js"]
    if client in install.GO_CLIENTS:
        return [WORK_DIR / "go-defaults" / "defaults"]
    return [WORK_DIR / "python" / "bin" / "python", install.CLIENTS / "python" / "defaults.py"]


class Program:
    """A producer or a consumer. A thread passes each line of its output to `on_line`."""

    def __init__(self, application: Application, client: str, role: str, on_line: Callable[[str], None]) -> None:
        self.application = application
        self.log_file = application.dir / f"{application.name}-{role}.log"
        command = [*launcher(client), client, role, application.bootstrap, application.name]
        with open(self.log_file, "ab") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1
            )

        self.stopping = threading.Event()
        self.reader = threading.Thread(target=self.read, args=[on_line], daemon=True)
        self.reader.start()

    def read(self, on_line: Callable[[str], None]) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            on_line(line)

    def has_ended(self) -> bool:
        return not self.reader.is_alive()

    def check(self) -> None:
        if self.has_ended() and not self.stopping.is_set():
            raise ClusterFailure(f"a client has exited, or its output cannot be parsed; see {self.log_file}")

    def stop(self) -> None:
        """Asks the program to exit, and does not wait for it."""
        self.stopping.set()


class Producer(Program):
    def __init__(self, application: Application, client: str) -> None:
        super().__init__(application, client, "produce", application.on_acknowledged)
        threading.Thread(target=self.feed, args=[application.numbers], daemon=True).start()

    def feed(self, numbers: Iterator[int]) -> None:
        assert self.process.stdin is not None
        # `check` reports a producer that has exited.
        with contextlib.suppress(BrokenPipeError), self.process.stdin as stdin:
            while not self.stopping.wait(1 / RECORDS_PER_SECOND):
                stdin.write(f"{next(numbers)}\n")


class Consumer(Program):
    def __init__(self, application: Application) -> None:
        super().__init__(application, application.name, "consume", application.on_received)

    def stop(self) -> None:
        super().stop()
        self.process.terminate()


class Application:
    """The records of one client. Its topic and its group have the client's name."""

    def __init__(self, name: str, bootstrap: str, directory: Path) -> None:
        self.name, self.bootstrap, self.dir = name, bootstrap, directory
        self.numbers = itertools.count()
        self.first_counted = math.inf
        self.acknowledged: set[int] = set()
        self.received: set[int] = set()
        self.last_received: dict[int, int] = {}  # by partition

    def start_counting(self) -> None:
        """Requires the records that are sent from now on to arrive, if they are acknowledged."""
        self.first_counted = next(self.numbers)

    def on_acknowledged(self, line: str) -> None:
        number = int(line)
        if number > self.first_counted:
            self.acknowledged.add(number)

    def on_received(self, line: str) -> None:
        partition, number = map(int, line.split())
        self.received.add(number)
        self.last_received[partition] = number


class Checkpoint:
    """Decides without a timeout whether the records that have been acknowledged so far are lost.

    A record that is sent after the checkpoint follows them in its partition. So once the consumer has such a record
    from every partition, it will not get any that it still lacks.
    """

    def __init__(self, application: Application, partitions: int) -> None:
        self.application, self.partitions = application, partitions
        self.acknowledged = application.acknowledged.copy()
        self.number = next(application.numbers)

    def is_passed(self) -> bool:
        last_received = self.application.last_received
        return all(last_received.get(partition, -1) > self.number for partition in range(self.partitions))

    def lost(self) -> set[int]:
        return self.acknowledged - self.application.received


class Load:
    """The applications, and their running programs."""

    def __init__(self, bootstrap: str, directory: Path) -> None:
        self.applications = [Application(client, bootstrap, directory) for client in CLIENTS]
        self.programs: list[Program] = []
        self.losses: list[str] = []

    def start_producers(self, applications: list[Application]) -> None:
        for application in applications:
            for client in PRODUCERS[application.name]:
                self.programs.append(Producer(application, client))

    def start_consumers(self) -> None:
        for application in self.applications:
            self.programs.append(Consumer(application))

    def running(self, role: type[Program], applications: list[Application]) -> list[Program]:
        return [it for it in self.programs if isinstance(it, role) and it.application in applications]

    def check(self) -> None:
        for program in self.programs:
            program.check()

    def violations(self) -> list[str]:
        return self.losses

    def kill(self) -> None:
        for program in self.programs:
            program.process.kill()
            program.process.wait()
