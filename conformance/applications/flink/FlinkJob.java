import java.util.Map;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Appends the running sum to each record of "input". The arguments are the bootstrap address, the transaction naming
 * strategy, the URI of a directory for checkpoints, and optionally the checkpoint to resume from.
 */
public final class FlinkJob {
    private FlinkJob() {}

    public record Sum(int stream, long number, long sum) {
        static Sum parse(String value) {
            String[] fields = value.split(" ");
            long number = Long.parseLong(fields[1]);
            return new Sum(Integer.parseInt(fields[0]), number, number);
        }

        String format() {
            return stream + " " + number + " " + sum;
        }
    }

    public static void main(String[] arguments) throws Exception {
        Configuration config = Configuration.fromMap(Map.of(
            "execution.checkpointing.interval", "500 ms",
            "execution.checkpointing.dir", arguments[2],
            // Any error ends the process and thereby fails the test, instead of being hidden by a restart.
            "restart-strategy.type", "none"));
        if (arguments.length > 3) {
            config.setString("execution.state-recovery.path", arguments[3]);
        }
        KafkaSource<String> source = KafkaSource.<String>builder()
            .setBootstrapServers(arguments[0])
            .setTopics("input")
            .setGroupId("sums")
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        KafkaRecordSerializationSchema<String> serializer = KafkaRecordSerializationSchema.<String>builder()
            .setTopic("output")
            .setValueSerializationSchema(new SimpleStringSchema())
            .<String>setPartitioner((sum, key, value, topic, partitions) -> Sum.parse(sum).stream())
            .build();
        KafkaSink<String> sink = KafkaSink.<String>builder()
            .setBootstrapServers(arguments[0])
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("sums")
            .setTransactionNamingStrategy(TransactionNamingStrategy.valueOf(arguments[1]))
            // The longest timeout that the broker allows. No transaction times out during the test, so Flink itself has
            // to abort the transactions of a killed process.
            .setProperty("transaction.timeout.ms", "900000")
            .setRecordSerializer(serializer)
            .build();

        StreamExecutionEnvironment environment = StreamExecutionEnvironment.createLocalEnvironment(2, config);
        environment.fromSource(source, WatermarkStrategy.noWatermarks(), "input")
            .map(Sum::parse)
            .keyBy(Sum::stream)
            .reduce((previous, next) -> new Sum(next.stream(), next.number(), previous.sum() + next.sum()))
            .map(Sum::format)
            .sinkTo(sink);
        environment.execute();
    }
}
