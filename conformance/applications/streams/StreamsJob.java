import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.StreamsConfig;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;

/** Appends the running sum to each record of "input". The arguments are the bootstrap address and a state directory. */
public final class StreamsJob {
    private StreamsJob() {}

    public static void main(String[] arguments) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("input", Consumed.with(Serdes.String(), Serdes.String()))
            .mapValues(value -> value + " " + lastNumber(value))
            .groupByKey()
            .reduce((previous, next) -> withLastNumber(next, lastNumber(previous) + lastNumber(next)))
            .toStream()
            .to("output", Produced.streamPartitioner((topic, key, value, count) -> partitionOf(key)));

        StreamsConfig config = new StreamsConfig(Map.of(
            "application.id", "sums",
            "bootstrap.servers", arguments[0],
            "state.dir", arguments[1],
            "processing.guarantee", "exactly_once_v2",
            "num.stream.threads", 2,
            "default.key.serde", Serdes.StringSerde.class,
            "default.value.serde", Serdes.StringSerde.class,
            "replication.factor", 3,
            // Disable the cache: it would merge updates, and the check needs one output for each input.
            "statestore.cache.max.bytes", 0,
            // Expire the members of a killed process quickly.
            "main.consumer.session.timeout.ms", 6000));
        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        streams.start();
    }

    private static Optional<Set<Integer>> partitionOf(String stream) {
        return Optional.of(Set.of(Integer.parseInt(stream)));
    }

    private static long lastNumber(String value) {
        return Long.parseLong(value.substring(value.lastIndexOf(' ') + 1));
    }

    private static String withLastNumber(String value, long number) {
        return value.substring(0, value.lastIndexOf(' ') + 1) + number;
    }
}
