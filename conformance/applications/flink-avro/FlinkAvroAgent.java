import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import org.apache.flink.avro.shaded.com.fasterxml.jackson.databind.JsonNode;
import org.apache.flink.avro.shaded.com.fasterxml.jackson.databind.ObjectMapper;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericDatumReader;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecord;
import org.apache.flink.avro.shaded.org.apache.avro.io.DecoderFactory;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroDeserializationSchema;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroSerializationSchema;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * The agent for Flink's {@code avro-confluent} format. The arguments are the bootstrap address and the registry's URL.
 * harness/registry/clients.py describes the requests.
 */
public final class FlinkAvroAgent {
    private static final ObjectMapper JSON = new ObjectMapper();

    private final Map<String, Object> kafkaConfig;
    private final String registryUrl;

    private FlinkAvroAgent(String bootstrap, String registryUrl) {
        this.kafkaConfig = Map.of("bootstrap.servers", bootstrap);
        this.registryUrl = registryUrl;
    }

    public static void main(String[] arguments) throws Exception {
        FlinkAvroAgent agent = new FlinkAvroAgent(arguments[0], arguments[1]);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.write(JSON.writeValueAsBytes(agent.handle(JSON.readTree(line))));
            System.out.println();
            System.out.flush();
        }
    }

    private Map<String, Object> handle(JsonNode request) {
        try {
            String topic = request.get("topic").asText();
            Schema schema = parse(request.get("schema"));
            if (request.get("op").asText().equals("write")) {
                write(topic, schema, request.get("orders"));
                return Map.of("ok", true);
            }
            return Map.of("ok", read(topic, schema, request.get("count").asInt()));
        } catch (Exception error) {
            error.printStackTrace();
            return Map.of("error", describe(error));
        }
    }

    private void write(String topic, Schema schema, JsonNode orders) throws Exception {
        var format = ConfluentRegistryAvroSerializationSchema.forGeneric(topic + "-value", schema, registryUrl);
        var parser = new GenericDatumReader<GenericRecord>(schema);
        var bytes = new ByteArraySerializer();
        try (var producer = new KafkaProducer<byte[], byte[]>(kafkaConfig, bytes, bytes)) {
            for (JsonNode order : orders) {
                GenericRecord record = parser.read(null, DecoderFactory.get().jsonDecoder(schema, order.toString()));
                producer.send(new ProducerRecord<byte[], byte[]>(topic, format.serialize(record))).get();
            }
        }
    }

    /** Waits for {@code count} records without a deadline, because the harness kills an agent that does not respond. */
    private List<JsonNode> read(String topic, Schema schema, int count) throws Exception {
        var format = ConfluentRegistryAvroDeserializationSchema.forGeneric(schema, registryUrl);
        var bytes = new ByteArrayDeserializer();
        List<JsonNode> orders = new ArrayList<>();
        try (var consumer = new KafkaConsumer<byte[], byte[]>(kafkaConfig, bytes, bytes)) {
            TopicPartition partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            while (orders.size() < count) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    orders.add(JSON.readTree(format.deserialize(record.value()).toString()));
                }
            }
        }
        return orders;
    }

    private static Schema parse(JsonNode schema) {
        Schema.Parser parser = new Schema.Parser();
        for (JsonNode reference : schema.get("references")) {
            parser.parse(reference.get("text").asText());
        }
        return parser.parse(schema.get("text").asText());
    }

    private static String describe(Exception error) {
        for (Throwable cause = error; cause != null; cause = cause.getCause()) {
            if (cause instanceof RestClientException rejection) {
                return "status " + rejection.getStatus();
            }
        }
        return error.toString();
    }
}
