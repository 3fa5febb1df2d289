package example;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.ottla.junit.Cluster;
import io.github.ottla.junit.Fault;
import io.github.ottla.junit.OttlaTest;
import io.github.ottla.junit.Rule;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Setting acks=1 silently turns idempotence off, so the producer writes an invoice twice when the response is lost. */
@OttlaTest(topics = "invoices", partitions = 1)
class LostResponseTest {
    @ParameterizedTest
    @CsvSource({"1, 2", "all, 1"})
    void theResponseToAnInvoiceIsLost(String acks, long count, Cluster ottla) throws Exception {
        Rule rule = ottla.addRule(Fault.disconnect().api("Produce").topic("invoices").after().times(1));

        Map<String, Object> config = Map.of("bootstrap.servers", ottla.bootstrapServers(), "acks", acks);
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("invoices", "invoice-1")).get();
        }

        assertEquals(1, rule.hits());
        assertEquals(count, countRecords(ottla, "invoices"));
    }

    private static long countRecords(Cluster ottla, String topic) throws Exception {
        var partition = new TopicPartition(topic, 0);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", ottla.bootstrapServers()))) {
            var start = admin.listOffsets(Map.of(partition, OffsetSpec.earliest())).partitionResult(partition);
            var end = admin.listOffsets(Map.of(partition, OffsetSpec.latest())).partitionResult(partition);
            return end.get().offset() - start.get().offset();
        }
    }
}
