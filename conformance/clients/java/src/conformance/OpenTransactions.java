package conformance;

import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Writes what a crashed copier leaves behind: a committed transaction, an aborted one, and optionally an open one.
 *
 * <p>The arguments are the bootstrap address, the transaction size, and STREAM,TRANSACTIONAL_ID,GROUP,TIMEOUT_MS for
 * each producer. With a timeout of 0, the producer leaves no transaction open. See harness/exactly_once/takeover.py.
 */
public final class OpenTransactions {
    private final int stream;
    private final ConsumerGroupMetadata group;
    private final KafkaProducer<String, String> producer;

    private OpenTransactions(String bootstrap, int stream, String transactionalId, String groupId, int timeoutMs) {
        this.stream = stream;
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", groupId);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            group = consumer.groupMetadata();
        }
        settings = Map.of(
            "bootstrap.servers", bootstrap, "transactional.id", transactionalId, "transaction.timeout.ms", timeoutMs);
        producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
    }

    public static void main(String[] arguments) {
        int size = Integer.parseInt(arguments[1]);
        for (int i = 2; i < arguments.length; i++) {
            String[] plan = arguments[i].split(",");
            int timeoutMs = Integer.parseInt(plan[3]);
            var writer = new OpenTransactions(
                arguments[0], Integer.parseInt(plan[0]), plan[1], plan[2], timeoutMs > 0 ? timeoutMs : 60_000);
            writer.begin(0, size);
            writer.producer.commitTransaction();
            writer.begin(size, 2 * size);
            writer.producer.abortTransaction();
            if (timeoutMs > 0) {
                writer.begin(size, 3 * size);
            }
        }
        // Halt without closing the producers, because closing one would abort its transaction.
        Runtime.getRuntime().halt(0);
    }

    /** Begins a transaction that copies the input from offset {@code from} up to, but excluding, {@code to}. */
    private void begin(int from, int to) {
        producer.beginTransaction();
        for (int number = from; number < to; number++) {
            producer.send(new ProducerRecord<>("output", stream, String.valueOf(stream), stream + " " + number));
        }
        producer.flush();
        var offsets = Map.of(new TopicPartition("input", stream), new OffsetAndMetadata(to));
        producer.sendOffsetsToTransaction(offsets, group);
    }
}
