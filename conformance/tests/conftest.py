"""The prerequisites of all tests, and the fixtures that several suites use."""

import contextlib
import os
import re
import shutil
import signal
import warnings

import pytest

from harness import brokers, install
from harness.cluster import load, network
from harness.paths import WORK_DIR

# One directory per process, so that runs can overlap.
RUN_DIR = WORK_DIR / "run" / str(os.getpid())


def pytest_configure():
    # Exit by an exception, so that the fixtures stop their processes.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_runtest_setup(item):
    needed = [name for marker in item.iter_markers("needs") for name in marker.args]
    for name in needed:
        if install.provide(name):
            continue
        if item.config.option.strict_prerequisites:
            pytest.fail(f"needs {name}", pytrace=False)
        pytest.skip(f"needs {name}")


def pytest_sessionfinish(session, exitstatus):
    if exitstatus == pytest.ExitCode.OK and not session.config.option.keep:
        shutil.rmtree(RUN_DIR, ignore_errors=True)


def pytest_terminal_summary(terminalreporter):
    if RUN_DIR.exists():
        terminalreporter.write_line(f"data and logs: {RUN_DIR}")


@pytest.fixture(scope="session")
def options(pytestconfig):
    """The values of the command-line options."""
    return pytestconfig.option


@pytest.fixture(scope="session")
def run_dir():
    """The directory of this run. A fixture that several tests share keeps its files in a subdirectory."""
    RUN_DIR.mkdir(parents=True, exist_ok=True)
    return RUN_DIR


@pytest.fixture
def directory(request, run_dir, options):
    """An empty directory for the data and logs of one test. It is deleted if the test passes."""
    name = re.sub(r"[^\w.]+", "-", request.node.name.removeprefix("test_")).strip("-")
    path = run_dir / request.path.stem.removeprefix("test_") / name
    path.mkdir(parents=True)
    earlier_failures = request.session.testsfailed
    yield path
    if request.session.testsfailed == earlier_failures and not options.keep:
        shutil.rmtree(path)


@pytest.fixture
def cleanup(directory):
    """An ExitStack that is closed after the test, before its directory is deleted."""
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture(scope="session")
def kafka():
    """Installs Apache Kafka's broker, client and tools."""
    install.java_clients()


@pytest.fixture(scope="session")
def load_clients(kafka):
    """Installs all load clients, and returns their names."""
    install.install(load.CLIENTS)
    return load.CLIENTS


@pytest.fixture(scope="session")
def binary():
    """The Ottla binary under test, which is built if necessary."""
    return brokers.ottla_binary()


@pytest.fixture
def partitionable_network(options, binary):
    """Network namespaces if possible, otherwise loopback. They reach no registry, so `binary` is built first."""
    with contextlib.ExitStack() as stack:
        try:
            net = stack.enter_context(network.namespaces())
        except network.Unavailable as error:
            if options.strict_prerequisites:
                raise
            warnings.warn(f"running without network partitions: {error}", stacklevel=1)
            net = network.Network()
        yield net
