"""Builds the packages in packages/, installs each into a project without Rust, and runs that project's tests.

A project is an example from examples/testing, together with the package's own tests from clients/fixtures.
"""

import json
import os
import platform
import re
import shutil
import struct
import sys
import tarfile
from pathlib import Path

import pytest

from harness.brokers import ottla_binary
from harness.install import CLIENTS
from harness.paths import ROOT, WORK_DIR, HarnessError, java, run

pytestmark = [pytest.mark.fixtures, pytest.mark.soak]

EXAMPLES = ROOT / "examples" / "testing"
MYPY = "mypy==2.5.0"
TARGETS = {
    ("Linux", "x86_64"): "x86_64-unknown-linux-gnu",
    ("Linux", "aarch64"): "aarch64-unknown-linux-gnu",
    ("Darwin", "x86_64"): "x86_64-apple-darwin",
    ("Darwin", "arm64"): "aarch64-apple-darwin",
}
RUST_TOOLS = ("cargo", "rustc", "rustup", "ottla")
PYTHON_MOCKS = ("httpretty==1.1.4", "responses==0.26.3", "vcrpy==10.0.0")
NODE_MOCKS = ("@sinonjs/fake-timers@15.5.0", "msw@2.15.0", "nock@14.0.17")
# How pip and npm describe a machine that needs each target.
MACHINES = {
    "x86_64-unknown-linux-gnu": ("manylinux2014_x86_64", "linux", "x64", "glibc"),
    "aarch64-unknown-linux-gnu": ("manylinux2014_aarch64", "linux", "arm64", "glibc"),
    "x86_64-unknown-linux-musl": ("musllinux_1_1_x86_64", "linux", "x64", "musl"),
    "aarch64-unknown-linux-musl": ("musllinux_1_1_aarch64", "linux", "arm64", "musl"),
    "x86_64-apple-darwin": ("macosx_13_0_x86_64", "darwin", "x64", "none"),
    "aarch64-apple-darwin": ("macosx_15_0_arm64", "darwin", "arm64", "none"),
}
# Each run of an example application has another random order.
RUNS = 20


class Project:
    def __init__(self, directory, language, package=None):
        self.dir = directory / language
        self.packages = directory / f"{language}-packages"
        if package:
            target = TARGETS[platform.system(), platform.machine()]
            run(ROOT / "packages" / "build", "--out", self.packages, "--only", package, f"{target}={ottla_binary()}")
        ignore = shutil.ignore_patterns(".venv", "node_modules", "target")
        shutil.copytree(EXAMPLES / language, self.dir, ignore=ignore)
        package_tests = CLIENTS / "fixtures" / language
        if package_tests.exists():
            shutil.copytree(package_tests, self.dir, ignore=ignore, dirs_exist_ok=True)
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


def pip_install(project, *requirements):
    """Creates the project's virtual environment, and returns its interpreter."""
    project.run(sys.executable, "-m", "venv", ".venv")
    python = project.dir / ".venv" / "bin" / "python"
    project.run(python, "-m", "pip", "install", "-r", "requirements.txt", *requirements)
    project.run(python, "-m", "pip", "install", "--no-index", "--find-links", project.packages, "ottla")
    return python


def npm_install(project, *packages):
    project.run("npm", "install", "--no-save", "--no-audit", "--no-fund", *project.packages.glob("*.tgz"), *packages)


def build_every_platform(directory, package):
    """Builds packages whose binary cannot run, and ends with the name of its target."""
    for target in MACHINES:
        (directory / target).write_bytes(stand_in(directory, target) + target.encode())
    binaries = [f"{target}={directory / target}" for target in MACHINES]
    run(ROOT / "packages" / "build", "--out", directory, "--only", package, *binaries)


def stand_in(directory: Path, target: str) -> bytes:
    """Returns a file with the headers of a release's binary for a target."""
    if target.endswith("darwin"):
        return mach_o(target, major=11, minor=0)
    return elf(directory, target, "libc.so.6" if target.endswith("gnu") else None, "GLIBC_2.17")


def mach_o(target: str, major: int, minor: int) -> bytes:
    machine = 0x01000007 if target.startswith("x86_64") else 0x0100000C
    header = struct.pack("<8I", 0xFEEDFACF, machine, 0, 2, 2, 48, 0, 0)
    uuid_command = struct.pack("<II16x", 0x1B, 24)
    build_version_command = struct.pack("<6I", 0x32, 24, 1, major << 16 | minor << 8, 0, 0)
    return header + uuid_command + build_version_command


def elf(directory: Path, target: str, library: str | None, version: str) -> bytes:
    """Links a program that needs a version of a library, or no library, and labels it with the target's processor."""
    (directory / "library.c").write_text("void call(void) {}")
    (directory / "program.c").write_text("void call(void); void _start(void) { call(); }")
    (directory / "versions").write_text(f"{version} {{ call; }};")

    dependency = ["-static", "library.c"]
    if library:
        options = f"-Wl,--version-script=versions,-soname={library}"
        run("cc", "-nostdlib", "-shared", options, "-o", "library.so", "library.c", cwd=directory)
        dependency = ["library.so"]
    run("cc", "-nostdlib", "-o", "program", "program.c", *dependency, cwd=directory)

    program = bytearray((directory / "program").read_bytes())
    struct.pack_into("<H", program, 18, 62 if target.startswith("x86_64") else 183)
    return bytes(program)


def build_wheel(directory: Path, target: str, binary: bytes) -> str:
    """Returns the platform tag of the wheel that contains the binary."""
    (directory / "ottla").write_bytes(binary)
    run(ROOT / "packages" / "build", "--out", directory, "--only", "python", f"{target}={directory / 'ottla'}")
    [wheel] = [wheel for wheel in directory.glob("*.whl") if not wheel.name.endswith("-any.whl")]
    return wheel.stem.split("-")[-1]


@pytest.mark.needs("linux")
@pytest.mark.parametrize(("version", "minor"), [("GLIBC_2.34", 34), ("GLIBC_ABI_DT_RELR", 36)])
def test_a_wheel_names_the_glibc_that_its_binary_needs(directory: Path, version: str, minor: int) -> None:
    target = "x86_64-unknown-linux-gnu"
    assert build_wheel(directory, target, elf(directory, target, "libc.so.6", version)) == f"manylinux_2_{minor}_x86_64"


def test_a_wheel_names_a_macos_on_which_its_binary_runs(directory: Path) -> None:
    target = "aarch64-apple-darwin"
    assert build_wheel(directory, target, mach_o(target, major=12, minor=3)) == "macosx_13_0_arm64"


@pytest.mark.needs("linux")
def test_a_binary_that_does_not_fit_its_target_is_rejected(directory: Path) -> None:
    gnu, musl = "x86_64-unknown-linux-gnu", "x86_64-unknown-linux-musl"
    for target, binary, error in [
        (gnu, stand_in(directory, "aarch64-unknown-linux-gnu"), "is for aarch64-unknown-linux-gnu, not for"),
        (gnu, stand_in(directory, "x86_64-apple-darwin"), "is for x86_64-apple-darwin, not for"),
        (musl, stand_in(directory, gnu), f"is for {gnu}, not for"),
        (gnu, elf(directory, gnu, "libssl.so.3", "OPENSSL_3.0"), "needs libssl.so.3"),
        (gnu, elf(directory, gnu, "libc.so.6", "GLIBC_PRIVATE"), "no known release"),
        (gnu, stand_in(directory, gnu)[:10], "is truncated"),
        (gnu, b"#!/bin/sh\n", "not a 64-bit program"),
    ]:
        with pytest.raises(HarnessError, match=error):
            build_wheel(directory, target, binary)


@pytest.mark.needs("linux")
def test_pip_selects_a_wheel_on_every_platform(directory):
    build_every_platform(directory, "python")
    pip = [sys.executable, "-m", "pip", "install", "--no-index", "--no-deps", "--find-links", directory, "ottla"]
    for target, (tag, *_) in MACHINES.items():
        run(*pip, "--platform", tag, "--target", directory / tag)
        assert (directory / tag / "ottla" / "bin" / "ottla").read_bytes() == (directory / target).read_bytes()

    windows = directory / "windows"
    run(*pip, "--platform", "win_amd64", "--target", windows)
    assert not (windows / "bin" / "ottla").exists(), "a command without a binary would hide the one on the PATH"
    with pytest.raises(HarnessError, match="WSL 2.*attach.*OTTLA_BINARY"):
        run(sys.executable, "-c", "import ottla; ottla.Cluster()", env={"PYTHONPATH": windows, "PATH": windows})


@pytest.mark.needs("linux", "node")
def test_npm_selects_a_binary_on_every_platform(directory):
    build_every_platform(directory, "npm")
    [main] = directory.glob("ottla-[0-9]*.tgz")
    with tarfile.open(main) as archive:
        dependencies = json.load(archive.extractfile("package/package.json"))["optionalDependencies"]
    files = {}
    for name, version in dependencies.items():
        files[name] = f"file:../{name.replace('@ottla/', 'ottla-')}-{version}.tgz"
    for target, (tag, system, cpu, libc) in MACHINES.items():
        project = directory / tag
        project.mkdir()
        (project / "package.json").write_text(json.dumps({"optionalDependencies": files}))
        run("npm", "install", "--offline", f"--os={system}", f"--cpu={cpu}", f"--libc={libc}", cwd=project)
        [binary] = project.glob("node_modules/@ottla/*/bin/ottla")
        assert binary.read_bytes() == (directory / target).read_bytes()


def fresh_clone(directory: Path) -> Path:
    """Copies the packages as a clone has them, with uncommitted changes, but without the results of a build."""
    clone = directory / "clone"
    listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "Cargo.toml", "LICENSE", "packages"]
    for name in run(*listing, cwd=ROOT).splitlines():
        (clone / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, clone / name, follow_symlinks=False)
    return clone


def assert_uses_the_path(project: Project, *command: str | Path) -> None:
    """Runs a command that must explain the lack of a binary, and must succeed once one is at the end of the PATH."""
    with pytest.raises(HarnessError, match="on the PATH.*Install Ottla"):
        project.run(*command)

    installed = project.dir.with_name("installed")
    installed.mkdir(exist_ok=True)
    (installed / "ottla").unlink(missing_ok=True)
    (installed / "ottla").symlink_to(ottla_binary().resolve())
    project.run(*command, PATH=f"{project.environment['PATH']}:{installed}")


def test_python_from_a_clone(directory: Path) -> None:
    project = Project(directory, "python")
    project.run(sys.executable, "-m", "venv", ".venv")
    project.environment["PATH"] = f"{project.dir / '.venv' / 'bin'}:{project.environment['PATH']}"

    project.run("pip", "install", "-r", "requirements.txt", fresh_clone(directory) / "packages" / "python")
    assert_uses_the_path(project, "pytest", "--tb=line", "test_lost_response.py")


@pytest.mark.needs("node")
@pytest.mark.parametrize("option", ["--no-install-links", "--install-links"])
def test_node_from_a_clone(directory: Path, option: str) -> None:
    project = Project(directory, "node")
    project.run("npm", "install", "--save-dev", option, fresh_clone(directory) / "packages" / "npm")

    # npm puts the package's own command first on the PATH.
    assert_uses_the_path(project, "npm", "test", "--", "lost-response.test.mjs")
    assert_uses_the_path(project, "npm", "exec", "--no", "--", "ottla", "--version")


@pytest.mark.needs("java", "mvn")
def test_java_from_a_clone(directory: Path) -> None:
    project = Project(directory, "java")
    mvn = ["mvn", "-q", "-B", f"-Dmaven.repo.local={MavenProject.REPOSITORY}"]

    project.run(*mvn, "-f", fresh_clone(directory) / "packages" / "java", "install")
    assert_uses_the_path(project, *mvn, "test", "-Dtest=LostResponseTest")


def test_python(directory):
    project = Project(directory, "python", "python")
    python = pip_install(project, MYPY, *PYTHON_MOCKS)
    project.run(python, "-m", "pytest")
    project.run(python, "-m", "mypy", "--strict", ".")
    project.run(python, "-m", "mypy", "--strict", "--package", "ottla")


def test_fastapi(directory):
    project = Project(directory, "fastapi", "python")
    python = pip_install(project)
    for seed in range(1, RUNS + 1):
        project.run(python, "-m", "pytest", f"--randomly-seed={seed}")


@pytest.mark.needs("node")
def test_vitest(directory):
    project = Project(directory, "vitest", "npm")
    npm_install(project)
    project.run("npm", "run", "check")
    for seed in range(1, RUNS + 1):
        project.run("npm", "test", "--", f"--sequence.seed={seed}")


@pytest.mark.needs("node")
def test_node(directory):
    project = Project(directory, "node", "npm")
    npm_install(project, *NODE_MOCKS)
    project.run("npm", "test")
    project.run("npm", "run", "check")


class MavenProject(Project):
    REPOSITORY = WORK_DIR / "fixtures-maven"

    def __init__(self, directory, name):
        super().__init__(directory, name, "java")
        # Maven never fetches a version again that is in its local repository.
        shutil.rmtree(self.REPOSITORY / "io" / "github" / "ottla", ignore_errors=True)
        [pom] = self.packages.rglob("*.pom")
        [self.binary_jar] = self.packages.rglob("*_64*.jar")
        self.jar = pom.with_suffix(".jar")
        self.classifier = self.binary_jar.stem.removeprefix(f"{pom.stem}-")

    def mvn(self, *arguments):
        options = [f"-Dmaven.repo.local={self.REPOSITORY}", f"-Dottla.packages={self.packages}"]
        self.run("mvn", "-q", "-B", f"-Dottla.platform={self.classifier}", *options, *arguments)


@pytest.mark.needs("java", "mvn")
def test_java(directory):
    project = MavenProject(directory, "java")
    project.mvn("test")

    # A JVM cannot change its own class path, platform or environment, so these checks need their own.
    project.run(java(), "--module", "jdk.compiler/com.sun.tools.javac.Main", "-cp", project.jar, "Start.java")
    jvm = [java(), "-cp", f"{project.jar}:."]
    assert f"with the classifier {project.classifier}," in project.run(*jvm, "Start")
    assert "WSL 2" in project.run(*jvm, "-Dos.arch=riscv64", "Start")
    if platform.system() == "Linux":
        assert "_64-musl," in project.run(*jvm, "Start", "ld-musl-x86_64.so.1")
    proxy = ["-Dhttp.proxyHost=127.0.0.1", "-Dhttp.proxyPort=1", "-Dhttp.nonProxyHosts="]
    variables = {"OTTLA_BINARY": str(ottla_binary().resolve()), "KAFKA_NUM_PARTITIONS": "many"}
    assert "started" in project.run(*jvm, *proxy, "Start", **variables)
    assert "printed `start --test" in project.run(*jvm, "Start", OTTLA_BINARY="/bin/echo")

    # A JVM that is killed cannot remove the binary that it has extracted, so the next one does.
    temporary = directory / "tmp"
    temporary.mkdir()
    jvm = [java(), "-cp", f"{project.jar}:{project.binary_jar}:.", f"-Djava.io.tmpdir={temporary}"]
    for halt, leftovers in [("true", 1), ("true", 1), ("false", 0)]:
        assert "started" in project.run(*jvm, f"-Dhalt={halt}", "Start")
        assert len(list(temporary.iterdir())) == leftovers


@pytest.mark.needs("java", "mvn")
def test_spring_boot(directory):
    project = MavenProject(directory, "spring-boot")
    project.mvn("test")
    for seed in range(1, RUNS + 1):
        project.mvn("surefire:test", "-Dtest=*Test,!Package*", f"-Djunit.jupiter.execution.order.random.seed={seed}")
    without_embedded_kafka = "-Dmaven.test.dependency.excludes=org.springframework.kafka:spring-kafka-test"
    project.mvn("surefire:test", "-Dtest=BillingTest", without_embedded_kafka)

    # Spring Boot 3 has no starter for Kafka. Unlike version 4, it leaves the listeners of a cached context running.
    pom = project.dir / "pom.xml"
    text, versions = re.subn(r"(starter-parent</artifactId>\s+<version>)[^<]+", r"\g<1>3.5.16", pom.read_text())
    assert versions == 1
    pom.write_text(re.sub(r"boot(</groupId>\s+<artifactId>)spring-boot-starter-kafka", r"kafka\1spring-kafka", text))
    shutil.rmtree(project.dir / "target")
    project.mvn("test")

    # The oldest supported version has no EmbeddedKafkaBroker bean, which some of the other tests autowire.
    # Its starter for tests does not include Awaitility, and its component scan cannot read classes for Java 25.
    awaitility = "<dependency><groupId>org.awaitility</groupId><artifactId>awaitility</artifactId></dependency>"
    text = pom.read_text().replace("3.5.16", "3.0.13")
    pom.write_text(text.replace("</dependencies>", f"{awaitility}</dependencies>"))
    shutil.rmtree(project.dir / "target")
    tests = "BillingTest,FaultTest,PackageEmbeddedKafkaTest*,PackageLifecycleTest*"
    project.mvn("test", "-Djava.version=17", f"-Dtest={tests}")


@pytest.mark.parametrize("guide", ["test/fixtures", "test/faults", "test/spring", "reference/fixtures"])
def test_guide(guide):
    """Checks that each block of code in the guide is an excerpt of an example."""
    files = run("git", "ls-files", cwd=EXAMPLES).splitlines()
    examples = [unindented((EXAMPLES / file).read_text()) for file in files]
    text = (ROOT / "docs" / f"{guide}.md").read_text()
    for language, block in re.findall(r"^```(\w+)\n(.*?)^```$", text, re.M | re.S):
        if language != "sh":
            assert any(unindented(block) in example for example in examples), f"not in {EXAMPLES}:\n{block}"


def unindented(text):
    return re.sub(r"^ +", "", text, flags=re.M)
