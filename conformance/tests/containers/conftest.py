import pytest

from harness.cluster import network
from harness.containers import modules
from harness.containers.docker import build_images, daemon, docker

from ..selection import selected_params


@pytest.fixture(scope="package")
def images(request, run_dir, binary):
    # Install first, because the daemon's network namespace reaches no registry.
    for language in selected_params(request, "language"):
        modules.INSTALLERS[language]()
    directory = run_dir / "docker"
    with pytest.MonkeyPatch.context() as patch, network.namespaces():
        patch.setenv("DOCKER_HOST", f"unix://{directory}/docker.sock")
        patch.setenv("DOCKER_CONFIG", str(directory))
        patch.setenv("DOCKER_BUILDKIT", "0")
        patch.setenv("BUILDER", "docker")
        with daemon(directory):
            build_images(binary)
            yield


@pytest.fixture(autouse=True)
def remove_containers(images, directory):
    """Saves the logs of the containers that a test leaves, and removes them."""
    yield
    for container in docker("ps", "--all", "--format", "{{.Names}}").split():
        (directory / f"{container}.log").write_text(docker("logs", container))
        docker("rm", "--force", "--volumes", container)
