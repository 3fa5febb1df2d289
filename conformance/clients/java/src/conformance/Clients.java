package conformance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.NullNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetAndTimestamp;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Produce, consume, offset and transaction operations with the Java client, using manual partition assignment. */
final class Clients {
    private static final int MAX_BYTES = 16 << 20;
    private final String bootstrap;
    private final Map<String, KafkaProducer<byte[], byte[]>> producers = new HashMap<>();

    Clients(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    private KafkaProducer<byte[], byte[]> producer(JsonNode request) {
        if (request.has("producer")) {
            return producers.get(request.get("producer").asText());
        }
        String acks = request.get("acks").asText();
        String codec = request.get("codec").asText();
        boolean idempotent = request.get("idempotent").asBoolean();
        return producers.computeIfAbsent(
            acks + codec + idempotent,
            key
            -> new KafkaProducer<>(
                Security.addTo(Map.of(
                    "bootstrap.servers", bootstrap, "acks", acks, "compression.type", codec, "enable.idempotence",
                    idempotent, "max.request.size", MAX_BYTES, "linger.ms", 20, "batch.size", 1 << 20, "max.block.ms",
                    30000)),
                new ByteArraySerializer(), new ByteArraySerializer()));
    }

    JsonNode produce(JsonNode request) throws Exception {
        KafkaProducer<byte[], byte[]> producer = producer(request);
        List<Future<RecordMetadata>> sent = new ArrayList<>();
        for (JsonNode row : request.get("records")) {
            RecordHeaders headers = new RecordHeaders();
            for (JsonNode pair : row.get(3)) {
                headers.add(pair.get(0).asText(), bytes(pair.get(1)));
            }
            Long timestamp = row.get(4).isNull() ? null : row.get(4).asLong();
            sent.add(producer.send(new ProducerRecord<>(
                request.get("topic").asText(), row.get(0).asInt(), timestamp, bytes(row.get(1)), bytes(row.get(2)),
                headers)));
        }
        producer.flush();
        ArrayNode offsets = JsonNodeFactory.instance.arrayNode();
        for (Future<RecordMetadata> item : sent) {
            try {
                offsets.add(item.get().offset());
            } catch (ExecutionException e) {
                throw new Agent.ClientException(e.getCause().getClass().getSimpleName());
            }
        }
        if (request.get("acks").asText().equals("0")) {
            offsets.removeAll();
        }
        ObjectNode response = JsonNodeFactory.instance.objectNode();
        response.set("offsets", offsets);
        return response;
    }

    JsonNode initTransactions(JsonNode request) throws Exception {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", bootstrap, "transactional.id", request.get("transactional_id").asText(),
            "max.block.ms", 30000);
        producers.put(
            request.get("producer").asText(),
            new KafkaProducer<>(Security.addTo(settings), new ByteArraySerializer(), new ByteArraySerializer()));
        return transact(request, KafkaProducer::initTransactions);
    }

    JsonNode sendOffsets(JsonNode request) throws Exception {
        Map<TopicPartition, OffsetAndMetadata> offsets = Map.of(
            new TopicPartition(request.get("topic").asText(), 0),
            new OffsetAndMetadata(request.get("offset").asLong()));
        try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(
                 Security.addTo(Map.of("bootstrap.servers", bootstrap, "group.id", request.get("group").asText())),
                 new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            ConsumerGroupMetadata group = consumer.groupMetadata();
            return transact(request, producer -> producer.sendOffsetsToTransaction(offsets, group));
        }
    }

    /** Calls {@code action} on the request's transactional producer. */
    JsonNode transact(JsonNode request, Consumer<KafkaProducer<byte[], byte[]>> action) throws Exception {
        try {
            action.accept(producer(request));
        } catch (KafkaException e) {
            throw new Agent.ClientException(e.getClass().getSimpleName());
        }
        return NullNode.instance;
    }

    private KafkaConsumer<byte[], byte[]> consumer(String reset, String isolation) {
        return new KafkaConsumer<>(
            Security.addTo(Map.of(
                "bootstrap.servers", bootstrap, "enable.auto.commit", false, "auto.offset.reset", reset,
                "fetch.max.wait.ms", 100, "max.partition.fetch.bytes", MAX_BYTES, "fetch.max.bytes", 4 * MAX_BYTES,
                "isolation.level", isolation)),
            new ByteArrayDeserializer(), new ByteArrayDeserializer());
    }

    JsonNode consume(JsonNode request) throws Exception {
        String reset = request.has("reset") && !request.get("reset").asText().equals("error")
            ? request.get("reset").asText()
            : "none";
        List<TopicPartition> partitions = new ArrayList<>();
        request.get("partitions")
            .forEach(item -> partitions.add(new TopicPartition(request.get("topic").asText(), item.asInt())));
        int count = request.get("count").asInt();
        long deadline = System.nanoTime() + request.get("timeout_ms").asLong() * 1_000_000;
        ArrayNode rows = JsonNodeFactory.instance.arrayNode();
        String isolation = request.path("isolation").asText("read_uncommitted");
        try (KafkaConsumer<byte[], byte[]> consumer = consumer(reset, isolation)) {
            consumer.assign(partitions);
            JsonNode from = request.get("from");
            if (from.isNumber()) {
                partitions.forEach(item -> consumer.seek(item, from.asLong()));
            } else if (from.asText().equals("earliest")) {
                consumer.seekToBeginning(partitions);
            } else {
                consumer.seekToEnd(partitions);
            }
            while (rows.size() < count && System.nanoTime() < deadline) {
                for (ConsumerRecord<byte[], byte[]> record : consumer.poll(Duration.ofMillis(200))) {
                    if (rows.size() < count) {
                        rows.add(row(record));
                    }
                }
            }
        } catch (KafkaException e) {
            throw new Agent.ClientException(e.getClass().getSimpleName());
        }
        ObjectNode response = JsonNodeFactory.instance.objectNode();
        response.set("records", rows);
        return response;
    }

    private static ArrayNode row(ConsumerRecord<byte[], byte[]> record) {
        ArrayNode headers = JsonNodeFactory.instance.arrayNode();
        for (Header header : record.headers()) {
            headers.addArray().add(header.key()).add(header.value());
        }
        ArrayNode row = JsonNodeFactory.instance.arrayNode();
        row.add(record.partition())
            .add(record.offset())
            .add(record.timestamp())
            .add(record.key())
            .add(record.value())
            .add(headers);
        return row;
    }

    JsonNode offsets(JsonNode request) throws Exception {
        TopicPartition partition = new TopicPartition(request.get("topic").asText(), request.get("partition").asInt());
        JsonNode at = request.get("at");
        ObjectNode response = JsonNodeFactory.instance.objectNode();
        try (KafkaConsumer<byte[], byte[]> consumer = consumer("none", "read_uncommitted")) {
            if (at.isNumber()) {
                OffsetAndTimestamp result = consumer.offsetsForTimes(Map.of(partition, at.asLong())).get(partition);
                if (result == null) {
                    response.putNull("offset");
                } else {
                    response.put("offset", result.offset()).put("timestamp", result.timestamp());
                }
            } else if (at.asText().equals("earliest")) {
                response.put("offset", consumer.beginningOffsets(List.of(partition)).get(partition));
            } else {
                response.put("offset", consumer.endOffsets(List.of(partition)).get(partition));
            }
        } catch (KafkaException e) {
            throw new Agent.ClientException(e.getClass().getSimpleName());
        }
        return response;
    }

    static byte[] bytes(JsonNode node) throws IOException {
        return node.isNull() ? null : node.binaryValue();
    }
}
