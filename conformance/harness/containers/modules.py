"""The cases that run the Testcontainers modules.

Each language has a program in clients/containers, whose arguments are the image and a variant. It starts a container,
prints a line that begins with the bootstrap address, and stops the container when its standard input is closed.
"""

import contextlib
import functools
import json
import os
import subprocess

from .. import install
from ..brokers import ottla_binary
from ..deploy.containers import TIMEOUT, expect, request
from ..paths import WORK_DIR, java, run
from . import records
from .docker import COMPAT_IMAGE, docker, wait_until_healthy

SOURCES = install.CLIENTS / "containers"
JAVA_DIR = WORK_DIR / "java-containers"
GO_PROGRAM = WORK_DIR / "go-containers"
SETTINGS = {
    # Ryuk and the start-up checks would pull images.
    "TESTCONTAINERS_RYUK_DISABLED": "true",
    "TESTCONTAINERS_CHECKS_DISABLE": "true",
    # If the harness itself runs in a container, the modules would connect to the bridge's gateway.
    "TESTCONTAINERS_HOST_OVERRIDE": "127.0.0.1",
    "TESTCONTAINERS_CONNECTION_MODE": "docker_host",
}


def install_java():
    pom, source = SOURCES / "java" / "pom.xml", SOURCES / "java" / "Start.java"

    def build():
        install.copy_jars(pom, JAVA_DIR)
        run("javac", "-d", JAVA_DIR, "-cp", f"{JAVA_DIR}/*", source)

    install.run_if_changed("java-containers", [pom, source], build)


def install_go():
    build = functools.partial(run, "go", "build", "-o", GO_PROGRAM, cwd=SOURCES / "go")
    install.run_if_changed("go-containers", (SOURCES / "go").iterdir(), build)


INSTALLERS = {
    "java": install_java,
    "python": lambda: install.python_clients("-containers", SOURCES / "python" / "requirements.txt"),
    "node": lambda: install.node_clients("-containers", SOURCES / "node" / "start.mjs"),
    "go": install_go,
}
COMMANDS = {
    "java": lambda: [java(), "-cp", f"{JAVA_DIR}:{JAVA_DIR}/*", "Start"],
    "python": lambda: [WORK_DIR / "python-containers" / "bin" / "python", SOURCES / "python" / "start.py"],
    "node": lambda: ["node", WORK_DIR / "node-containers" / "start.mjs"],
    "go": lambda: [GO_PROGRAM],
}


def install_for(cases):
    for language, installer in INSTALLERS.items():
        if any(name.startswith(f"{language}/") for name in cases):
            installer()


@contextlib.contextmanager
def started(directory, language, variant, tag):
    """Runs a language's program during the `with` block. Yields the container's id and the printed addresses."""
    image, log = f"{COMPAT_IMAGE}:{tag}", directory / "module.log"
    docker("tag", COMPAT_IMAGE, image)
    command = [*COMMANDS[language](), image, variant]
    with open(log, "w") as errors:
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": errors}
        program = subprocess.Popen(command, env=os.environ | SETTINGS, text=True, **pipes)
    try:
        # Each module has a start-up timeout, so this does not block forever.
        addresses = program.stdout.readline().split()
        expect(addresses, f"the module has failed:\n{log.read_text()[-3000:]}")
        yield docker("ps", "--quiet"), addresses
        program.stdin.close()
        expect(program.wait(TIMEOUT) == 0, f"the module could not stop the container; see {log}")
    finally:
        program.kill()
        program.wait()


def module(language, variant, tag, directory):
    with started(directory, language, variant, tag) as (container, (bootstrap,)):
        records.produce(bootstrap)
        records.consume(bootstrap)
        key, address = "group.initial.rebalance.delay.ms", bootstrap.removeprefix("PLAINTEXT://")
        delay_ms = run(ottla_binary(), "config", "get", "-b", address, "--broker", 1, key, "-o", "tsv").split()[-1]
        expect(delay_ms == "0", f"{key} is {delay_ms}")
        wait_until_healthy(container)


def test_mode(directory):
    with started(directory, "python", "test-mode", "latest") as (_, (bootstrap, registry_url, fault_url)):
        metadata = run("kcat", "-b", bootstrap, "-L", timeout=TIMEOUT)
        expect('"declared" with 3 partitions' in metadata, f"the declared topic is missing:\n{metadata}")
        expect(request(f"{registry_url}/subjects")[0] == 200, "the schema registry does not respond")
        rule = json.dumps({"effect": "error", "api": "Produce", "error": "NOT_ENOUGH_REPLICAS", "times": 1})
        status, body = request(f"{fault_url}/rules", data=rule.encode(), headers={"Content-Type": "application/json"})
        expect(status == 201, f"the fault API responded with {status}: {body}")
        records.produce(bootstrap)
        records.consume(bootstrap)
        (rule,) = json.loads(request(f"{fault_url}/rules")[1])
        expect(rule["hits"] == 1, f"the rule has not fired: {rule}")


# The modules for Python and Node.js read the tag as a version of Confluent Platform.
VARIANTS = [
    ("java", "apache", "latest"),
    ("java", "confluent", "latest"),
    ("java", "deprecated", "latest"),
    ("python", "zookeeper", "latest"),
    ("python", "kraft", "8.0.0"),
    ("node", "zookeeper", "0.1.0"),
    ("node", "kraft", "8.0.0"),
    ("go", "kraft", "latest"),
]
CASES = {f"{it[0]}/{it[1]}": functools.partial(module, *it) for it in VARIANTS} | {"python/test-mode": test_mode}
