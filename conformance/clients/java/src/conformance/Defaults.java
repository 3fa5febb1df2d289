package conformance;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java client, with no setting but the address. harness/defaults/load.py describes the interface. */
public final class Defaults {
    private Defaults() {}

    public static void main(String[] arguments) {
        String role = arguments[1];
        String bootstrap = arguments[2];
        String topic = arguments[3];

        if (role.equals("produce")) {
            produce(bootstrap, topic);
        } else {
            consume(bootstrap, topic);
        }
    }

    private static void produce(String bootstrap, String topic) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (String line = IO.readln(); line != null; line = IO.readln()) {
                String value = line;
                producer.send(new ProducerRecord<>(topic, value, value), (_, error) -> {
                    if (error == null) {
                        IO.println(value);
                    }
                });
            }
        }
    }

    private static void consume(String bootstrap, String topic) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic);
        var closed = new CompletableFuture<Void>();

        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                consumer.wakeup();
                closed.join();
            }));

            consumer.subscribe(List.of(topic));
            while (true) {
                for (var record : consumer.poll(Duration.ofMinutes(1))) {
                    IO.println(record.partition() + " " + record.value());
                }
            }
        } catch (WakeupException _) {
            // SIGTERM has ended the poll, and the consumer has left its group.
        } finally {
            closed.complete(null);
        }
    }
}
