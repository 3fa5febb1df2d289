"""Aiven's tiered storage plugin for Apache Kafka. `bench/` also uses this module."""

import pathlib
import zipfile

from .. import install
from ..paths import WORK_DIR

DIRECTORY = WORK_DIR / "tiered-storage-plugin"
POM = pathlib.Path(__file__).with_name("pom.xml")
MOVED_CLASS = "org/apache/kafka/common/utils/ByteBufferInputStream.class"
PACKAGE = "io.aiven.kafka.tieredstorage"


def download():
    # The broker has these libraries, and a second copy of a native one would not load.
    install.copy_jars(POM, DIRECTORY, "-DexcludeArtifactIds=slf4j-api,zstd-jni,lz4-java,snappy-java")
    (clients,) = DIRECTORY.glob("kafka-clients-*.jar")
    with zipfile.ZipFile(clients) as source, zipfile.ZipFile(DIRECTORY / "moved-class.jar", "w") as target:
        target.writestr(MOVED_CLASS, source.read(MOVED_CLASS))
    clients.unlink()


def settings(store):
    """Installs the plugin, and returns the properties with which one broker tiers to the directory `store`."""
    install.run_if_changed(DIRECTORY.name, [POM], download)
    store.mkdir(exist_ok=True)
    return {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": f"{PACKAGE}.RemoteStorageManager",
        "remote.log.storage.manager.class.path": f"{DIRECTORY}/*",
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "remote.log.manager.task.interval.ms": 500,
        "rsm.config.storage.backend.class": f"{PACKAGE}.storage.filesystem.FileSystemStorage",
        "rsm.config.storage.root": store,
        "rsm.config.chunk.size": 4 << 20,
        "rlmm.config.remote.log.metadata.topic.num.partitions": 3,
        "rlmm.config.remote.log.metadata.topic.replication.factor": 1,
        "rlmm.config.remote.log.metadata.topic.min.isr": 1,
        "log.initial.task.delay.ms": 500,
        "log.retention.check.interval.ms": 500,
    }
