"""The base class of the applications under test, and their installation."""

import subprocess

from .. import install
from ..cluster.nodes import ClusterFailure
from ..paths import CONFORMANCE_DIR, WORK_DIR, run
from . import output

SOURCES = CONFORMANCE_DIR / "applications"


def install_profile(profile):
    """Downloads the jars of a profile in applications/pom.xml, and compiles its sources. Returns the class path."""
    pom, sources = SOURCES / "pom.xml", list((SOURCES / profile).glob("*.java"))
    directory = WORK_DIR / "applications" / profile
    classpath = f"{directory}:{directory}/*"

    def action():
        install.copy_jars(pom, directory, f"-P{profile}")
        if sources:
            run("javac", "-proc:none", "-d", directory, "-cp", classpath, *sources)

    install.run_if_changed(profile, [pom, *sources], action)
    return classpath


class Application:
    """One or more JVMs that turn the input streams into the topic `output`, using transactions."""

    expected = staticmethod(output.copied)
    # The minimum number of records by which each input stream must stay ahead of its output.
    backlog = 0

    def __init__(self, runner):
        self.runner, self.dir, self.bootstrap = runner, runner.dir, runner.cluster.bootstrap
        self.processes = {}  # by name

    def start(self):
        """Starts the application, or restarts its killed processes."""
        raise NotImplementedError

    def check_coverage(self):
        """Raises ClusterFailure if a precondition of the test, such as the coordinator placement, does not hold."""

    def extend_input(self, old_count, new_count):
        """Extends the input streams, if the application reads them from somewhere other than the topic `input`."""

    def final_counts(self, input_count):
        """Returns the number of output records that each stream must end up with."""
        return [input_count for _ in output.STREAMS]

    def spawn(self, name, command):
        java, *arguments = map(str, command)
        # A killed JVM leaves its temporary files behind, so keep them in the run's directory.
        command = [java, f"-Djava.io.tmpdir={self.dir}", *arguments]
        with open(self.dir / f"{name}.log", "ab") as log:
            self.processes[name] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def check(self):
        """Raises ClusterFailure if the application has failed."""
        for name, process in list(self.processes.items()):
            if process.poll() is not None:
                self.handle_exit(name, process.returncode)

    def handle_exit(self, name, status):
        tail = (self.dir / f"{name}.log").read_text(errors="replace")[-2000:]
        raise ClusterFailure(f"{name} exited unexpectedly with status {status}; log tail:\n{tail}")

    def signal(self, number):
        for process in self.processes.values():
            process.send_signal(number)

    def kill_producer(self, transactional_id):
        """Kills the process that uses `transactional_id`."""
        self.kill()

    def kill(self, names=None):
        """Kills the named processes, or all of them."""
        for name in names or list(self.processes):
            process = self.processes.pop(name)
            process.kill()
            process.wait()
