package conformance;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListShareGroupOffsetsSpec;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Receives all unfinished records of a share group. Accepts those whose offset modulo ROUNDS is ROUND, and releases the
 * others. Prints each delivery as TOPIC:OFFSET:DELIVERY_COUNT, and then the group's lag.
 *
 * <p>The arguments are the bootstrap address, RECORDS per topic, ROUNDS, ROUND and the topics. Round 0 first writes the
 * records. See harness/migration/share_groups.py.
 */
public final class ShareRound {
    private static final String GROUP = "workers";

    public static void main(String[] arguments) throws Exception {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", arguments[0]));
        int records = Integer.parseInt(arguments[1]);
        int rounds = Integer.parseInt(arguments[2]);
        int round = Integer.parseInt(arguments[3]);
        List<String> topics = List.of(arguments).subList(4, arguments.length);
        try (var admin = Admin.create(settings)) {
            if (round == 0) {
                admin.alterShareGroupOffsets(GROUP, produce(arguments[0], topics, records)).all().get();
            }
            settings.putAll(Map.of("group.id", GROUP, "share.acknowledgement.mode", "explicit"));
            var consumers = new ArrayList<CompletableFuture<Void>>();
            for (String topic : topics) {
                Runnable consume = () -> consume(settings, topic, records / rounds * (rounds - round), rounds, round);
                consumers.add(CompletableFuture.runAsync(consume, task -> new Thread(task).start()));
            }
            consumers.forEach(CompletableFuture::join);
            var offsets = admin.listShareGroupOffsets(Map.of(GROUP, new ListShareGroupOffsetsSpec())).all().get();
            System.out.println(offsets.get(GROUP).values().stream().mapToLong(it -> it.lag().orElseThrow()).sum());
        }
    }

    /** Writes one batch to each topic, and returns the start offsets. */
    private static Map<TopicPartition, Long> produce(String bootstrap, List<String> topics, int records) {
        var offsets = new HashMap<TopicPartition, Long>();
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "linger.ms", 60_000);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (String topic : topics) {
                for (int i = 0; i < records; i++) {
                    producer.send(new ProducerRecord<>(topic, "job"));
                }
                offsets.put(new TopicPartition(topic, 0), 0L);
            }
        }
        return offsets;
    }

    /** Each topic has its own consumer, which can stop polling before the records that it has released come back. */
    private static void consume(Map<String, Object> settings, String topic, int expected, int rounds, int round) {
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            long deadline = System.nanoTime() + Duration.ofMinutes(1).toNanos();
            for (int received = 0; received < expected && System.nanoTime() < deadline; ) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    received++;
                    System.out.println(topic + ":" + record.offset() + ":" + record.deliveryCount().orElseThrow());
                    boolean isDue = record.offset() % rounds == round;
                    consumer.acknowledge(record, isDue ? AcknowledgeType.ACCEPT : AcknowledgeType.RELEASE);
                }
                consumer.commitSync().values().forEach(error -> error.ifPresent(Throwable::printStackTrace));
            }
        }
    }
}
