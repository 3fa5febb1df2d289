"""The clusters that a mirror copies. Each knows how its administrator, its applications and the mirror log in."""

from .. import brokers, install
from ..cluster import nodes
from ..cluster.network import Network
from ..paths import run
from ..security.logins import Login
from ..security.nodes import SecureCluster

SETTINGS = {
    "default.replication.factor": 3,
    "share.coordinator.state.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    # The nodes share the machine with the destination and the applications.
    "broker.session.timeout.ms": 18_000,
    "replica.lag.time.max.ms": 30_000,
}


class ZooKeeper(brokers.Node):
    def __init__(self, directory, classpath):
        super().__init__(directory / "zookeeper", "zookeeper")
        self.classpath = classpath

    def command(self):
        main = "org.apache.zookeeper.server.ZooKeeperServerMain"
        java, *arguments = brokers.jvm_command(main, "128m", classpath=self.classpath)
        return [java, "-Dzookeeper.admin.enableServer=false", *arguments, str(self.port), self.data]


class ZooKeeperBroker(nodes.Node):
    classpath = None

    def command(self):
        return [*brokers.jvm_command("kafka.Kafka", "320m", classpath=self.classpath), self.config]

    def format_storage(self, cluster_id, storage_tool=None):
        """Does nothing, because ZooKeeper has the cluster id."""


class ZooKeeperSource(nodes.Cluster):
    """Three brokers of an old release, without security."""

    node_class = ZooKeeperBroker
    admin = load_login = mirror_login = Login()

    def __init__(self, directory, release):
        self.classpath = install.kafka_release(release)
        self.zookeeper = ZooKeeper(directory, self.classpath).start()
        super().__init__(directory, [], ["kafka"] * 3, Network(), SETTINGS)

    def configure(self, node):
        node.classpath = self.classpath
        own = {"broker.id": node.number, "listeners": node.listeners(), "log.dirs": node.data}
        zookeeper = {"zookeeper.connect": self.zookeeper.bootstrap, "zookeeper.connection.timeout.ms": 60_000}
        node.configure(nodes.SETTINGS | self.overrides | own | zookeeper)

    def ping_controller(self, node):
        """Does nothing, because the controller has no listener of its own."""

    def add_users(self):
        """Does nothing, because there is no authorizer."""

    def ottla(self, *args, **options):
        return run(brokers.ottla_binary(), *args, "--bootstrap", self.bootstrap, "--quiet", **options)

    def kill_all(self):
        super().kill_all()
        self.zookeeper.kill()


class SecureSource(SecureCluster):
    """Three nodes of the current release, with TLS, SCRAM and ACLs. The mirror may only read, and has a quota."""

    def __init__(self, directory):
        directory.mkdir()
        super().__init__(directory, [], ["kafka"] * 3, Network(), SETTINGS)
        self.mirror_login = self.login("mirror", "SCRAM-SHA-512")

    def add_users(self):
        for login in (self.load_login, self.mirror_login):
            self.ottla("user", "create", login.user, "--password-stdin", input=login.password)

        everything = ["--topic", "*", "--group", "*", "--transactional-id", "*"]
        self.ottla("acl", "add", "--principal", "load", "--operation", "all", *everything)
        self.ottla("acl", "add", "--principal", "mirror", "--operation", "read,describe-configs", "--topic", "*")
        self.ottla("acl", "add", "--principal", "mirror", "--operation", "describe", "--group", "*")
        self.ottla("quota", "set", "--user", "mirror", "--fetch", "1MiB")

    def ottla(self, *args, **options):
        connection = ["--bootstrap", self.bootstrap, "--config", self.admin_config]
        return run(brokers.ottla_binary(), *args, *connection, "--quiet", **options)
