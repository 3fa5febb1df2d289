import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Reads a topic in a group, and copies it to another in transactions that include the offsets. Prints one line per
 * partition that a transaction has read: the partition, and when the transaction began and was committed. Times are in
 * seconds on the monotonic clock. After an error it starts again, as an application would.
 *
 * <p>Arguments: bootstrap servers, input topic, output topic.
 */
public class Pipeline {
    public static void main(String[] arguments) throws InterruptedException {
        while (true) {
            try {
                copy(arguments[0], arguments[1], arguments[2]);
            } catch (KafkaException error) {
                error.printStackTrace();
            }
        }
    }

    static void copy(String bootstrap, String input, String output) throws InterruptedException {
        Map<String, Object> reading = Map.of("bootstrap.servers", bootstrap, "group.id", "pipeline",
                "enable.auto.commit", false, "isolation.level", "read_committed");
        Map<String, Object> writing = Map.of("bootstrap.servers", bootstrap, "transactional.id", "pipeline");
        var consumer = new KafkaConsumer<>(reading, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        var producer = new KafkaProducer<>(writing, new ByteArraySerializer(), new ByteArraySerializer());
        try {
            producer.initTransactions();
            consumer.subscribe(List.of(input));
            while (true) {
                var records = consumer.poll(Duration.ofSeconds(1));
                if (records.isEmpty()) {
                    continue;
                }
                double began = System.nanoTime() / 1e9;
                producer.beginTransaction();
                records.forEach(it -> producer.send(new ProducerRecord<>(output, it.partition(), null, it.value())));
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                producer.commitTransaction();
                double committed = System.nanoTime() / 1e9;
                records.partitions().forEach(it -> System.out.println(it.partition() + " " + began + " " + committed));
                Thread.sleep(300);
            }
        } finally {
            producer.close(Duration.ZERO);
            consumer.close();
        }
    }
}
