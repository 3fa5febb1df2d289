package conformance;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * An application that keeps running while its topic is deleted and restored.
 *
 * <p>Each transaction writes a number to "orders", and a moment later to "payments". A group prints the orders. The
 * arguments are the bootstrap address and the consumers' group.protocol.
 */
public final class Shop {
    public static void main(String[] arguments) {
        for (int member = 0; member < 2; member++) {
            new Thread(() -> consume(arguments[0], arguments[1])).start();
        }
        produce(arguments[0]);
    }

    private static void consume(String bootstrap, String protocol) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap, "group.id", "shop", "group.protocol", protocol,
            "auto.offset.reset", "earliest", "auto.commit.interval.ms", 200, "isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (true) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> System.out.println(record.value()));
            }
        }
    }

    private static void produce(String bootstrap) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap, "transactional.id", "shop",
            "max.block.ms", 10_000, "request.timeout.ms", 5_000, "delivery.timeout.ms", 10_000);
        long next = 0;
        while (true) {
            var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
            try {
                producer.initTransactions();
                while (true) {
                    placeOrder(producer, next++);
                }
            } catch (Exception error) {
                System.err.println("replacing the producer after " + error);
                producer.close(Duration.ZERO);
            }
        }
    }

    private static void placeOrder(KafkaProducer<String, String> producer, long number) throws Exception {
        String value = Long.toString(number);
        producer.beginTransaction();
        producer.send(new ProducerRecord<>("orders", value, value)).get();

        // Most deletions then fall between an order and its commit.
        Thread.sleep(100);

        producer.send(new ProducerRecord<>("payments", value, value)).get();
        if (number % 5 == 4) {
            producer.abortTransaction();
        } else {
            producer.commitTransaction();
        }
    }
}
