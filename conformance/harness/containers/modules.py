"""Installs and runs the Testcontainers modules.

Each language has a program in clients/containers, whose arguments are the image and a variant. It starts a container,
prints a line that begins with the bootstrap address, and stops the container when its standard input is closed.
"""

import contextlib
import functools
import os
import subprocess

from .. import install
from ..deploy.containers import TIMEOUT
from ..paths import WORK_DIR, java, run
from .docker import COMPAT_IMAGE, docker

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
        assert addresses, f"the module has failed:\n{log.read_text()[-3000:]}"
        yield docker("ps", "--quiet"), addresses
        program.stdin.close()
        assert program.wait(TIMEOUT) == 0, f"the module could not stop the container; see {log}"
    finally:
        program.kill()
        program.wait()
