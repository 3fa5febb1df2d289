"""Installs Ottla as a new user would, into an empty home directory, and uses it there.

`cargo install --git` installs the last commit, without uncommitted changes. The archive is packed from the same binary,
so that the product is compiled only once.
"""

import os
import re
import shutil
import subprocess
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from harness.paths import ROOT, TARGET_DIR, free_port, run, spawn, wait_until

pytestmark = [pytest.mark.install, pytest.mark.soak, pytest.mark.needs("linux", "node")]

CHROMIUM = os.environ.get("CHROMIUM", "chromium")
# Without these options, Chromium also calls its maker's services.
CHROMIUM_OPTIONS = [
    "--headless",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-gpu",
    "--disable-quic",
    "--disable-sync",
    "--no-first-run",
]
# The variables that lead to this machine's own files, or that configure Ottla or a build.
PRIVATE_VARIABLES = ("CARGO_TARGET_DIR", "KAFKA_", "OTTLA_", "PYTEST_", "SKIP_OTTLA_WEB", "XDG_")


class Home:
    """A home directory, and a shell in it."""

    def __init__(self, path: Path, bin_dir: str) -> None:
        path.mkdir()
        self.path = path
        self.binary = path / bin_dir / "ottla"
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith(PRIVATE_VARIABLES)}
        self.environment |= {"HOME": str(path), "PATH": f"{self.binary.parent}:{os.environ['PATH']}"}

    def run(self, *command: str | Path, **variables: str) -> str:
        return run(*command, cwd=self.path, env=self.environment | variables, stdin=subprocess.DEVNULL)


@dataclass
class Node:
    bootstrap: str
    url: str


@pytest.fixture(scope="module")
def from_git(run_dir: Path) -> Home:
    home = Home(run_dir / "home-git", ".cargo/bin")

    # The toolchain and the downloads are the machine's. The target directory is not, because Cargo assumes that its Git
    # checkouts never change, and would reuse the crates that were built there from another commit.
    caches = {
        "CARGO_HOME": os.environ.get("CARGO_HOME", str(Path.home() / ".cargo")),
        "RUSTUP_HOME": os.environ.get("RUSTUP_HOME", str(Path.home() / ".rustup")),
    }
    install = ["cargo", "install", "--git", ROOT.as_uri(), "ottla", "--locked"]
    home.run(*install, CARGO_INSTALL_ROOT=str(home.path / ".cargo"), **caches)
    return home


@pytest.fixture(scope="module")
def from_archive(run_dir: Path, from_git: Home) -> Home:
    # `dist` empties its directory, so it gets a target directory of its own.
    xtask = ["cargo", "run", "--quiet", "--package", "ottla-xtask", "--target-dir", TARGET_DIR.resolve(), "--"]
    glibc = os.confstr("CS_GNU_LIBC_VERSION").removeprefix("glibc ")
    options = ["--binary", from_git.binary, "--glibc", glibc]
    run(*xtask, "dist", "archives", *options, cwd=ROOT, env=os.environ | {"CARGO_TARGET_DIR": str(run_dir)})

    dist = run_dir / "dist"
    run("sha256sum", "--check", "SHA256SUMS", cwd=dist)
    [archive] = dist.glob("*.tar.gz")

    home = Home(run_dir / "home-archive", archive.name.removesuffix(".tar.gz"))
    home.run("tar", "-xzf", archive)
    return home


@pytest.fixture(scope="module", params=["from_git", "from_archive"])
def home(request: pytest.FixtureRequest) -> Home:
    home: Home = request.getfixturevalue(request.param)
    assert shutil.which("ottla", path=home.environment["PATH"]) == str(home.binary)
    return home


@pytest.fixture(scope="module")
def node(home: Home) -> Iterator[Node]:
    """A node without settings, except for ports that are free."""
    port, http_port, registry_port = free_port(), free_port(), free_port()
    start = ["ottla", "start", f"--port={port}", f"--http-port={http_port}", f"--registry-port={registry_port}"]
    log = home.path / "node.log"
    node = Node(f"localhost:{port}", f"http://localhost:{http_port}")

    with spawn(["env", "--chdir", home.path, *start], log, home.environment) as process:
        try:
            wait_until(lambda: process.poll() is not None or is_ready(node), f"the node of {log} is not ready")
            assert process.poll() is None, log.read_text()
            yield node
        finally:
            process.terminate()


def is_ready(node: Node) -> bool:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{node.url}/readyz", timeout=10):
            return True
    except OSError:
        return False


def heading_in_browser(home: Home, url: str) -> str:
    """Returns the text of a page's main heading, after its scripts have run."""
    # Chromium's sandbox does not work as root.
    sandbox = ["--no-sandbox"] if os.geteuid() == 0 else []
    # Virtual time stands still during downloads, so the budget does not depend on the machine's speed.
    page = home.run(
        "timeout", "120", CHROMIUM, *CHROMIUM_OPTIONS, *sandbox, "--virtual-time-budget=5000", "--dump-dom", url
    )

    shown = re.sub(r"<noscript>.*?</noscript>", "", page, flags=re.S)
    heading = re.search(r"<h1\b[^>]*>(.*?)</h1>", shown, re.S)
    assert heading, page
    return re.sub(r"<[^>]+>", "", heading[1]).strip()


def test_the_tour_of_the_readme(home: Home, node: Node) -> None:
    tour = re.search(r"^## Try it\n.*?^```sh\n(.*?)^```", (ROOT / "README.md").read_text(), re.M | re.S)
    assert tour, 'the README has no commands under "Try it"'

    output = home.run("bash", "-e", "-o", "pipefail", "-c", tour[1], OTTLA_BOOTSTRAP=node.bootstrap)

    assert re.search(r"^billing\b.*\b1\b", output, re.M), f"the README promises that one record is left:\n{output}"
    records = home.run("ottla", "consume", "orders", "--exit-at-end", "--quiet", "-b", node.bootstrap)
    assert sorted(records.splitlines()) == ["1 tea", "2 cups", "3 scones"]


def test_a_page_of_the_guide(home: Home, node: Node) -> None:
    assert "retention" in heading_in_browser(home, f"{node.url}/learn/retention").lower()


def test_a_page_of_the_manual(home: Home, node: Node) -> None:
    assert heading_in_browser(home, f"{node.url}/docs/start/install") == "Install"


def test_the_manual_needs_no_node(home: Home) -> None:
    assert "start/install" in home.run("ottla", "docs")
    assert "cargo install --git" in home.run("ottla", "docs", "start/install")


def test_the_fixture_of_pytest(home: Home) -> None:
    home.run("git", "clone", "--quiet", "--depth=1", ROOT.as_uri(), "clone")
    example = "clone/examples/testing/python"

    home.run("python3", "-m", "venv", ".venv")
    home.run(".venv/bin/pip", "install", "clone/packages/python", "-r", f"{example}/requirements.txt")

    assert " passed" in home.run(".venv/bin/pytest", f"{example}/test_lost_response.py")
