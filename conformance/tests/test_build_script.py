"""Runs the console's build script, which builds the web pages, without the rest of the build."""

import os
import re
import shutil
from pathlib import Path

import pytest

from harness.paths import ROOT, run

pytestmark = pytest.mark.install

CONSOLE = ROOT / "crates" / "apps" / "console"
FAILING_NPM = '[ "$1" = --version ] || { echo no route to the registry >&2; exit 1; }'


@pytest.fixture(scope="module")
def script(run_dir: Path) -> Path:
    run("rustc", "--edition=2024", "-o", run_dir / "build-script", CONSOLE / "build.rs", cwd=ROOT)
    return run_dir / "build-script"


def build(script: Path, directory: Path, crate: Path = CONSOLE, **variables: str) -> str:
    """Returns the script's instructions to Cargo."""
    inherited = {name: value for name, value in os.environ.items() if name != "SKIP_OTTLA_WEB"}
    return run(script, cwd=crate, env=inherited | {"OUT_DIR": str(directory)} | variables)


def errors(instructions: str) -> str:
    return "\n".join(re.findall(r"^cargo::error=(.*)", instructions, re.M))


def embedded_folder(directory: Path) -> Path:
    folder = re.search(r'#\[folder = "(.+)"\]', (directory / "built_in.rs").read_text())
    assert folder
    return Path(folder[1])


def path_with(directory: Path, **programs: str) -> str:
    """Returns a PATH that has only these shell scripts."""
    path = directory / "bin"
    path.mkdir()
    for name, commands in programs.items():
        (path / name).write_text(f"#!/bin/sh\n{commands}\n")
        (path / name).chmod(0o755)
    return str(path)


@pytest.mark.needs("node")
def test_the_pages_are_built_from_the_listed_sources_until_they_are_skipped(script: Path, directory: Path) -> None:
    instructions = build(script, directory, NODE_ENV="production")
    assert not errors(instructions)
    assert "assets/index-" in (embedded_folder(directory) / "index.html").read_text()

    # Cargo would rerun the script in every build if a path were missing.
    watched = [(CONSOLE / path).resolve() for path in re.findall(r"rerun-if-changed=(.+)", instructions)]
    assert ROOT / "web" / "src" in watched
    assert all(path.exists() for path in watched)

    assert not errors(build(script, directory, SKIP_OTTLA_WEB="1", PATH=path_with(directory)))
    assert not embedded_folder(directory).exists()


@pytest.mark.parametrize(
    ("programs", "cause"),
    [
        ({}, "Node.js 26 or later.*no working `node`"),
        ({"node": "echo v22.1.0", "npm": "true"}, "Node.js 26 or later.*is v22.1.0"),
        ({"node": "echo v26.0.0"}, "no working `npm`"),
        ({"node": "echo v100.0.0", "npm": FAILING_NPM}, "could not download.*\nno route to the registry"),
    ],
    ids=["no-node", "old-node", "no-npm", "failing-npm"],
)
def test_a_failure_has_its_cause_and_the_way_on(
    script: Path, directory: Path, programs: dict[str, str], cause: str
) -> None:
    message = errors(build(script, directory, PATH=path_with(directory, **programs)))
    assert re.search(cause, message), message
    assert "SKIP_OTTLA_WEB=1" in message


def test_an_unclear_value_of_the_variable_is_rejected(script: Path, directory: Path) -> None:
    assert "must be 1 or 0" in errors(build(script, directory, SKIP_OTTLA_WEB="no"))


def test_a_debug_build_needs_no_node_and_ignores_the_sources(script: Path, directory: Path) -> None:
    instructions = build(script, directory, CARGO_CFG_DEBUG_ASSERTIONS="", PATH=path_with(directory))
    assert instructions == "cargo::rerun-if-changed=build.rs\n"
    assert (CONSOLE / embedded_folder(directory)).resolve() == ROOT / "web" / "dist"


def test_a_published_crate_embeds_its_own_pages(script: Path, directory: Path) -> None:
    crate = directory / "crate"
    (crate / "bundle").mkdir(parents=True)
    shutil.copy(ROOT / "web" / "index.html", crate / "bundle")

    assert not errors(build(script, directory, crate, PATH=path_with(directory)))
    assert (crate / embedded_folder(directory) / "index.html").exists()
