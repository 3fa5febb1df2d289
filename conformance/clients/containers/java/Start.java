import java.io.IOException;
import java.util.function.Function;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts a container with the Testcontainers module. harness/containers/modules.py describes the interface. */
public class Start {
    @SuppressWarnings("deprecation")
    public static void main(String[] args) throws IOException {
        var apache = DockerImageName.parse(args[0]).asCompatibleSubstituteFor("apache/kafka");
        var confluent = DockerImageName.parse(args[0]).asCompatibleSubstituteFor("confluentinc/cp-kafka");
        switch (args[1]) {
            case "apache" -> run(new KafkaContainer(apache), it -> it.getBootstrapServers());
            case "confluent" -> run(new ConfluentKafkaContainer(confluent), it -> it.getBootstrapServers());
            case "deprecated" ->
                run(new org.testcontainers.containers.KafkaContainer(confluent), it -> it.getBootstrapServers());
            default -> throw new IllegalArgumentException("unknown variant " + args[1]);
        }
    }

    private static <C extends GenericContainer<?>> void run(C kafka, Function<C, String> bootstrap) throws IOException {
        try (kafka) {
            kafka.start();
            System.out.println(bootstrap.apply(kafka));
            System.in.read();
        }
    }
}
