"""A Docker daemon that shares no network, processes, settings or images with the machine's own."""

import contextlib
import os
import shutil
import subprocess

from ..deploy.containers import DEPLOY_DIR, TIMEOUT
from ..paths import run, spawn, wait_until

COMPAT_IMAGE = "localhost/ottla-compat"


@contextlib.contextmanager
def daemon(directory):
    """Runs a daemon at DOCKER_HOST. The caller must be in a network namespace of its own."""
    directory.mkdir(parents=True)
    data = directory / "data"
    log = directory / "dockerd.log"
    # The daemon is the first process of a PID namespace, so all containers and mounts end with it.
    isolate = ["setpriv", "--pdeathsig", "KILL", "unshare", "--pid", "--kill-child", "--mount-proc"]
    script = 'mount -t tmpfs none /run; mount -t tmpfs none /etc/docker; exec dockerd "$@"'
    options = ["--data-root", data, "--host", os.environ["DOCKER_HOST"], "--iptables=false", "--ip", "127.0.0.1"]
    process = spawn([*isolate, "sh", "-ec", script, "sh", *options], log)

    def is_up():
        assert process.poll() is None, f"dockerd has exited; see {log}"
        return attempt("version").returncode == 0

    try:
        wait_until(is_up, f"dockerd does not respond; see {log}", interval=0.2)
        yield
    finally:
        process.kill()
        process.wait()
        wait_until(lambda: attempt("version").returncode != 0, "dockerd still runs")
        shutil.rmtree(data, ignore_errors=True)


def build_images(binary):
    run(DEPLOY_DIR / "image" / "build", binary)
    run(DEPLOY_DIR / "image" / "build", "--compat", binary)


def docker(*args):
    return run("docker", *args, timeout=TIMEOUT).strip()


def attempt(*args):
    """Runs a Docker command that may fail."""
    return subprocess.run(["docker", *args], capture_output=True, text=True, timeout=TIMEOUT)


def wait_until_healthy(container):
    def is_healthy():
        state = docker("inspect", "--format", "{{.State.Status}} {{.State.Health.Status}}", container)
        assert state.startswith("running"), f"the container has exited:\n{docker('logs', container)}"
        return state == "running healthy"

    wait_until(is_healthy, "the container is not healthy", interval=0.2)
