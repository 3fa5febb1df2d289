import java.util.Map;
import org.apache.kafka.common.serialization.Serde;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;

/**
 * Sums orders by customer with Kafka Streams. The arguments are the bootstrap servers, a directory for state, and the
 * group protocol.
 */
public final class StreamsJob {
    public static void main(String[] args) {
        Serde<Total> totals =
            Serdes.serdeFrom((topic, total) -> total.serialize(), (topic, bytes) -> Total.deserialize(bytes));

        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("orders", Consumed.with(Serdes.String(), Serdes.String()))
            .mapValues(Total::ofOrder)
            .groupBy((key, total) -> total.customer(), Grouped.with(Serdes.String(), totals))
            .reduce(Total::plus)
            .toStream()
            .to("customer_totals");

        StreamsConfig config = new StreamsConfig(Map.of(
            "application.id", "customer-totals",
            "bootstrap.servers", args[0],
            "state.dir", args[1],
            "group.protocol", args[2],
            // Commit the output, the state's changelog and the input offsets in one transaction.
            "processing.guarantee", "exactly_once_v2"));
        new KafkaStreams(builder.build(), config).start();
    }
}
