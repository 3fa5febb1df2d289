"""Every kind of problem has a test here, which `cargo xtask test` checks."""

import pytest

from harness.remedies.drill import Drill


@pytest.fixture
def drill(request, directory, cleanup):
    """A drill, which must clear each kind that the test's `provokes` marker names."""
    drill = Drill(directory, cleanup)
    earlier_failures = request.session.testsfailed
    yield drill

    if request.session.testsfailed == earlier_failures:
        kinds = {kind for marker in request.node.iter_markers("provokes") for kind in marker.args}
        assert kinds <= drill.cleared
