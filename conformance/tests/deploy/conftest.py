import pytest

from harness.cluster import network
from harness.deploy.containers import Runtime


@pytest.fixture(scope="package")
def shared_runtime(run_dir, binary):
    storage = run_dir / "storage.conf"
    storage.write_text(f'[storage]\ndriver="vfs"\ngraphroot="{run_dir}/images"\nrunroot="{run_dir}/state"\n')
    with pytest.MonkeyPatch.context() as patch, network.namespaces() as net:
        patch.setenv("CONTAINERS_STORAGE_CONF", str(storage))
        patch.setenv("BUILDAH_ISOLATION", "chroot")
        patch.setenv("BUILDER", "buildah")
        yield Runtime(binary, net)


@pytest.fixture
def runtime(shared_runtime, directory, cleanup):
    shared_runtime.begin_test(directory, cleanup)
    return shared_runtime
