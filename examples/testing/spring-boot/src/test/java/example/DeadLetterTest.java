package example;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.ottla.junit.OttlaTest;
import org.apache.kafka.clients.consumer.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.kafka.core.ConsumerFactory;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.utils.KafkaTestUtils;

/** Uses the helpers of spring-kafka-test, as a test that was written for its broker does. */
@SpringBootTest
@OttlaTest(topics = {"orders", "orders-dlt", "invoices"}, partitions = 3)
class DeadLetterTest {
    @Autowired KafkaTemplate<String, String> kafka;
    @Autowired ConsumerFactory<String, String> consumers;
    @Autowired EmbeddedKafkaBroker broker;

    @Test
    void aMalformedOrderMovesToTheDeadLetterTopic() {
        try (Consumer<String, String> consumer = consumers.createConsumer("support", null)) {
            broker.consumeFromAnEmbeddedTopic(consumer, "orders-dlt");

            kafka.send("orders", "vase", "priceless").join();

            assertThat(KafkaTestUtils.getSingleRecord(consumer, "orders-dlt").value()).isEqualTo("priceless");
        }
    }
}
