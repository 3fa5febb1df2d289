package conformance;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes the topic "input" and reads the topic "output". The arguments are the bootstrap address and the isolation
 * level. See harness/exactly_once/load.py for its commands and events.
 */
public final class ExactlyOnceLoad {
    private static final int STREAMS = 3;
    private static final List<TopicPartition> OUTPUT =
        IntStream.range(0, STREAMS).mapToObj(i -> new TopicPartition("output", i)).toList();
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(100);

    private ExactlyOnceLoad() {}

    public static void main(String[] arguments) throws Exception {
        String bootstrap = arguments[0];
        String isolationLevel = arguments[1];
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> halt(error));
        AtomicBoolean isStopping = new AtomicBoolean();
        Thread follower = new Thread(() -> {
            try (KafkaConsumer<String, String> consumer = consumer(bootstrap, isolationLevel)) {
                while (!isStopping.get()) {
                    emit("read", consumer.poll(POLL_TIMEOUT));
                }
            }
        });
        follower.start();
        produce(bootstrap);
        isStopping.set(true);
        follower.join();
        readAll(bootstrap, isolationLevel);
    }

    /** For each number on stdin, produces until every input stream has that many records. */
    private static void produce(String bootstrap) throws Exception {
        BufferedReader stdin = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        // One request at a time avoids the out-of-sequence retries that Load.produce describes.
        Map<String, Object> settings =
            Map.of("bootstrap.servers", bootstrap, "max.in.flight.requests.per.connection", 1);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            int next = 0;
            for (String line = stdin.readLine(); line != null; line = stdin.readLine()) {
                int count = Integer.parseInt(line);
                AtomicInteger unacked = new AtomicInteger((count - next) * STREAMS);
                for (; next < count; next++) {
                    for (int stream = 0; stream < STREAMS; stream++) {
                        var record = new ProducerRecord<>("input", stream, String.valueOf(stream), stream + " " + next);
                        producer.send(record, (metadata, error) -> {
                            if (error != null) {
                                halt(error);
                            } else if (unacked.decrementAndGet() == 0) {
                                System.out.println("produced " + count);
                            }
                        });
                    }
                }
            }
        }
    }

    /** Reads to the high watermark, not the last stable offset, so that a hanging transaction blocks the read. */
    private static void readAll(String bootstrap, String isolationLevel) {
        try (var uncommitted = consumer(bootstrap, "read_uncommitted");
             var checked = consumer(bootstrap, isolationLevel)) {
            Map<TopicPartition, Long> ends = uncommitted.endOffsets(OUTPUT);
            while (isBehind(checked, ends)) {
                emit("stored", checked.poll(POLL_TIMEOUT));
            }
            int written = 0;
            while (isBehind(uncommitted, ends)) {
                written += uncommitted.poll(POLL_TIMEOUT).count();
            }
            System.out.println("written " + written);
        }
    }

    private static boolean isBehind(KafkaConsumer<String, String> consumer, Map<TopicPartition, Long> ends) {
        return OUTPUT.stream().anyMatch(partition -> consumer.position(partition) < ends.get(partition));
    }

    /** Returns a consumer at the start of the output. It fails if its position is ever out of range. */
    private static KafkaConsumer<String, String> consumer(String bootstrap, String isolationLevel) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap, "isolation.level", isolationLevel, "auto.offset.reset", "none",
            "fetch.max.wait.ms", 100);
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.assign(OUTPUT);
        OUTPUT.forEach(partition -> consumer.seek(partition, 0));
        return consumer;
    }

    private static void emit(String event, ConsumerRecords<String, String> records) {
        StringBuilder lines = new StringBuilder();
        for (ConsumerRecord<String, String> item : records) {
            lines.append(event + " " + item.partition() + " " + item.offset() + " " + item.timestamp());
            lines.append(" " + item.value() + "\n");
        }
        System.out.print(lines);
    }

    private static void halt(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
