import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Map;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.producer.ProducerRecord;

/** Sums orders by customer with Flink. The arguments are the bootstrap servers and a directory for checkpoints. */
public final class FlinkJob {
    public static void main(String[] args) throws Exception {
        KafkaSource<String> orders = KafkaSource.<String>builder()
            .setBootstrapServers(args[0])
            .setTopics("orders")
            .setGroupId("customer-totals")
            .setProperty("isolation.level", "read_committed")
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        KafkaSink<Total> totals = KafkaSink.<Total>builder()
            .setBootstrapServers(args[0])
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("customer-totals")
            // Lower the timeout, because the sink's default of one hour exceeds the broker's
            // `transaction.max.timeout.ms`.
            .setProperty("transaction.timeout.ms", "900000")
            .setRecordSerializer((total, context, timestamp) -> new ProducerRecord<>(
                "customer_totals", total.customer().getBytes(StandardCharsets.UTF_8), total.serialize()))
            .build();

        // Enable checkpoints, because the sink commits its transactions only when a checkpoint completes.
        Configuration config = Configuration.fromMap(Map.of(
            "execution.checkpointing.interval", "1 s",
            "execution.checkpointing.dir", Path.of(args[1]).toUri().toString()));
        StreamExecutionEnvironment environment = StreamExecutionEnvironment.createLocalEnvironment(2, config);
        environment.fromSource(orders, WatermarkStrategy.noWatermarks(), "orders")
            .map(Total::ofOrder)
            .keyBy(Total::customer)
            .reduce(Total::plus)
            .sinkTo(totals);
        environment.execute("customer-totals");
    }
}
