"""The remedies for mirrors."""

import pytest

from harness.remedies.drill import ALTERNATIVE, RUN, Diagnose
from harness.remedies.mirror import TOPIC, Mirror

pytestmark = [pytest.mark.remedies, pytest.mark.soak]


@pytest.fixture
def mirror(drill):
    """A mirror that has caught up."""
    mirror = Mirror(drill.dir, drill.cleanup, drill.start(3))
    mirror.start()
    mirror.await_copy()
    return mirror


@pytest.mark.provokes("running_mirrors")
def test_running_mirror_is_promoted(drill, mirror):
    problem = drill.expect("running_mirrors", saying="has caught up")
    pages = [drill.displays.get(node, "metrics") for node in drill.cluster.nodes]
    assert "".join(pages).count('ottla_mirror_lag_records{mirror="shop"} 0') == 1

    drill.follow(problem, RUN, ("run `ottla mirror promote`", mirror.promote))
    drill.expect_cleared()


@pytest.mark.provokes("stopped_mirrors")
def test_stopped_mirror_is_continued(drill, mirror):
    mirror.process.kill()
    mirror.produce()

    drill.follow(drill.expect("stopped_mirrors"), ("Repeat its last command", mirror.start), ALTERNATIVE)
    drill.expect_cleared()
    mirror.promote()


@pytest.mark.provokes("stopped_mirrors")
def test_stopped_mirror_is_given_up(drill, mirror):
    mirror.process.kill()

    drill.follow(drill.expect("stopped_mirrors"), ALTERNATIVE, RUN)
    drill.expect_cleared()
    drill.cluster.ottla("topic", "create", TOPIC)


@pytest.mark.provokes("failing_mirrors")
def test_failed_copy_is_made_again(drill, mirror):
    mirror.source.ottla("topic", "delete", TOPIC, "--yes")
    mirror.create_topic()

    command = f"ottla topic delete {TOPIC}"
    delete = Diagnose("follow the step", command, lambda: drill.run(f"{command} -b {drill.cluster.bootstrap}"))
    drill.follow(drill.expect("failing_mirrors", saying="created it again"), delete)
    drill.expect_cleared()
    mirror.promote()
