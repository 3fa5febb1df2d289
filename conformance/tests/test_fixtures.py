"""Builds the packages in packages/, installs each into a project without Rust, and runs that project's tests.

A project is an example from examples/testing, together with the package's own tests from clients/fixtures.
"""

import os
import platform
import re
import shutil
import sys

import pytest

from harness.brokers import ottla_binary
from harness.install import CLIENTS
from harness.paths import ROOT, WORK_DIR, java, run

pytestmark = [pytest.mark.fixtures, pytest.mark.soak]

EXAMPLES = ROOT / "examples" / "testing"
GUIDE = ROOT / "docs" / "fixtures.md"
MYPY = "mypy==1.19.1"
TARGETS = {
    ("Linux", "x86_64"): "x86_64-unknown-linux-gnu",
    ("Linux", "aarch64"): "aarch64-unknown-linux-gnu",
    ("Darwin", "arm64"): "aarch64-apple-darwin",
}
RUST_TOOLS = ("cargo", "rustc", "rustup", "ottla")


class Project:
    def __init__(self, directory, language, package):
        self.dir = directory / language
        self.packages = directory / f"{language}-packages"
        target = TARGETS[platform.system(), platform.machine()]
        run(ROOT / "packages" / "build", "--out", self.packages, "--only", package, f"{target}={ottla_binary()}")
        ignore = shutil.ignore_patterns(".venv", "node_modules", "target")
        for source in (EXAMPLES, CLIENTS / "fixtures"):
            shutil.copytree(source / language, self.dir, ignore=ignore, dirs_exist_ok=True)
        self.environment = {
            name: value for name, value in os.environ.items() if not name.startswith(("OTTLA_", "PYTEST_"))
        }
        self.environment["PATH"] = path_without_rust(directory / f"{language}-path")

    def run(self, *command, **variables):
        return run(*command, cwd=self.dir, env=self.environment | variables, timeout=900)


def path_without_rust(directory):
    """Returns a PATH with links to all other programs, because cargo may share a directory with Node.js or Maven."""
    directory.mkdir()
    for source in filter(os.path.isdir, os.get_exec_path()):
        for program in os.scandir(source):
            if program.name not in RUST_TOOLS and not os.path.lexists(directory / program.name):
                (directory / program.name).symlink_to(os.path.abspath(program))
    return str(directory)


def test_python(directory):
    project = Project(directory, "python", "python")
    project.run(sys.executable, "-m", "venv", ".venv")
    python = project.dir / ".venv" / "bin" / "python"
    project.run(python, "-m", "pip", "install", "-r", "requirements.txt", MYPY, *project.packages.glob("*.whl"))
    project.run(python, "-m", "pytest")
    project.run(python, "-m", "mypy", "--strict", ".")
    project.run(python, "-m", "mypy", "--strict", "--package", "ottla")


@pytest.mark.needs("node")
def test_node(directory):
    project = Project(directory, "node", "npm")
    project.run("npm", "install", "--no-save", "--no-audit", "--no-fund", *project.packages.glob("*.tgz"))
    project.run("npm", "test")
    project.run("npm", "run", "check")


@pytest.mark.needs("java", "mvn")
def test_java(directory):
    project = Project(directory, "java", "java")
    # Maven never fetches a version again that is in its local repository.
    repository = WORK_DIR / "fixtures-maven"
    shutil.rmtree(repository / "io" / "github" / "ottla", ignore_errors=True)
    [binary_jar] = project.packages.rglob("*_64.jar")
    classifier = re.search(r"\w+-\w+$", binary_jar.stem)[0]
    options = [f"-Dmaven.repo.local={repository}", f"-Dottla.packages={project.packages}"]
    project.run("mvn", "-q", "-B", "test", f"-Dottla.platform={classifier}", *options)

    # A JVM cannot change its own class path or environment, so these two checks need their own.
    start = [java(), "-cp", binary_jar.with_name(binary_jar.name.replace(f"-{classifier}", "")), "Start.java"]
    assert f"with the classifier {classifier}" in project.run(*start)
    assert "started" in project.run(*start, OTTLA_BINARY=str(ottla_binary().resolve()))


def test_guide():
    """Checks that each block of code in the guide is an excerpt of an example."""
    files = run("git", "ls-files", cwd=EXAMPLES).splitlines()
    examples = [unindented((EXAMPLES / file).read_text()) for file in files]
    for language, block in re.findall(r"^```(\w+)\n(.*?)^```$", GUIDE.read_text(), re.M | re.S):
        if language != "sh":
            assert any(unindented(block) in example for example in examples), f"not in {EXAMPLES}:\n{block}"


def unindented(text):
    return re.sub(r"^ +", "", text, flags=re.M)
