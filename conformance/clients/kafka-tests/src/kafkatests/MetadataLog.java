package kafkatests;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.server.common.KRaftVersion;

/** A node's metadata log on disk, replayed by Kafka's own classes into the cache that tests expect in a server. */
final class MetadataLog {
    final KRaftMetadataCache cache;
    private final Path directory;
    private long nextOffset;

    MetadataLog(KafkaConfig config) {
        directory = Path.of(config.metadataLogDir(), "__cluster_metadata-0");
        cache = new KRaftMetadataCache(config.nodeId(), () -> KRaftVersion.KRAFT_VERSION_0);
    }

    /** Replays the records below the exclusive end offset. */
    synchronized void replayTo(long endOffset) throws IOException {
        if (endOffset <= nextOffset) {
            return;
        }
        MetadataDelta delta = new MetadataDelta.Builder().setImage(cache.currentImage()).build();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path segment : files.filter(file -> file.toString().endsWith(".log")).sorted().toList()) {
                ByteBuffer bytes = ByteBuffer.wrap(Files.readAllBytes(segment));
                var batches = MemoryRecords.readableRecords(bytes).batchIterator();
                while (nextOffset < endOffset && batches.hasNext()) {
                    replay(batches.next(), delta);
                }
            }
        }
        cache.setImage(delta.apply(new MetadataProvenance(nextOffset - 1, 0, 0, true)));
    }

    private void replay(RecordBatch batch, MetadataDelta delta) {
        if (batch.baseOffset() >= nextOffset && !batch.isControlBatch()) {
            for (var record : batch) {
                var value = new ByteBufferAccessor(record.value());
                delta.replay(MetadataRecordSerde.INSTANCE.read(value, record.valueSize()).message());
            }
        }
        nextOffset = Math.max(nextOffset, batch.nextOffset());
    }
}
