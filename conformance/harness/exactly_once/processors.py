"""The stream processors. Their jobs, in conformance/applications, keep a running sum for each stream."""

from .. import brokers
from . import output
from .application import Application, install_profile


class Streams(Application):
    """Kafka Streams with `exactly_once_v2`. After a kill, it rebuilds its state store from the changelog topic."""

    expected = staticmethod(output.summed)

    def __init__(self, runner):
        super().__init__(runner)
        self.classpath = install_profile("streams")

    def start(self):
        command = brokers.jvm_command("StreamsJob", level="INFO", classpath=self.classpath)
        self.spawn("streams", [*command, self.bootstrap, self.dir / "state"])


class Flink(Application):
    """Flink with the `EXACTLY_ONCE` sink. After a kill, it resumes from its newest checkpoint."""

    expected = staticmethod(output.summed)

    def __init__(self, runner, naming_strategy):
        super().__init__(runner)
        self.naming_strategy = naming_strategy
        self.classpath = install_profile("flink")

    def start(self):
        directory = self.dir / "checkpoints"
        # Resume from the newest checkpoint that has a `_metadata` file. Flink writes that file when the checkpoint is
        # complete, and only then commits the transactions.
        complete = [path.parent for path in directory.glob("*/chk-*/_metadata")]
        complete.sort(key=lambda path: int(path.name.removeprefix("chk-")))
        command = brokers.jvm_command("FlinkJob", classpath=self.classpath)
        self.spawn("flink", [*command, self.bootstrap, self.naming_strategy, directory.as_uri(), *complete[-1:]])
