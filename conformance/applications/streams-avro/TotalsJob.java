import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.SchemaBuilder;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecord;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericRecordBuilder;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroDeserializationSchema;
import org.apache.flink.formats.avro.registry.confluent.ConfluentRegistryAvroSerializationSchema;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

/**
 * Writes each customer's running total of "orders" to "totals". The values of those topics, of the repartition topic
 * and of the changelog are Avro with a schema id. The argument is a properties file.
 */
public final class TotalsJob {
    private static final Schema ORDER =
        SchemaBuilder.record("Order").fields().requiredString("customer").requiredLong("cents").endRecord();
    private static final Schema TOTAL =
        SchemaBuilder.record("Total").fields().requiredLong("orders").requiredLong("cents").endRecord();

    private TotalsJob() {}

    public static void main(String[] arguments) throws IOException {
        Properties config = new Properties();
        config.load(Files.newBufferedReader(Path.of(arguments[0])));
        String registry = config.getProperty("schema.registry.url");
        Serde<GenericRecord> orders = avro("orders-value", ORDER, registry);
        Serde<GenericRecord> totals = avro("totals-value", TOTAL, registry);

        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("orders", Consumed.with(Serdes.String(), orders))
            .groupBy((key, order) -> order.get("customer").toString(), Grouped.with(Serdes.String(), orders))
            .aggregate(() -> total(0, 0), (key, order, sum) -> add(sum, order), Materialized.with(null, totals))
            .toStream()
            .to("totals", Produced.with(Serdes.String(), totals));

        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
        streams.start();
    }

    private static GenericRecord add(GenericRecord sum, GenericRecord order) {
        return total((Long) sum.get("orders") + 1, (Long) sum.get("cents") + (Long) order.get("cents"));
    }

    private static GenericRecord total(long orders, long cents) {
        return new GenericRecordBuilder(TOTAL).set("orders", orders).set("cents", cents).build();
    }

    private static Serde<GenericRecord> avro(String subject, Schema schema, String registry) {
        var writer = ConfluentRegistryAvroSerializationSchema.forGeneric(subject, schema, registry);
        var reader = ConfluentRegistryAvroDeserializationSchema.forGeneric(schema, registry);
        return Serdes.serdeFrom((topic, record) -> writer.serialize(record), (topic, bytes) -> {
            try {
                return reader.deserialize(bytes);
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        });
    }
}
