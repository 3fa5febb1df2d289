package kafkatests;

import io.github.classgraph.ClassGraph;
import io.github.classgraph.ClassInfo;
import io.github.classgraph.ScanResult;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.kafka.common.test.api.ClusterTemplate;
import org.apache.kafka.common.test.api.ClusterTest;
import org.apache.kafka.common.test.api.ClusterTests;
import org.junit.jupiter.api.Disabled;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TagFilter;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;

/**
 * Writes a line {@code CLASS.METHOD} to a file for every test that starts a server. Like Kafka's own build, it leaves
 * out the tests that are marked as disabled or flaky.
 */
public final class Discovery {
    private static final Pattern STARTS_CLUSTER =
        Pattern.compile("kafka/common/test/(api/Cluster(Tests?|Template);|KafkaClusterTestKit)");

    public static void main(String[] args) throws IOException {
        var request = LauncherDiscoveryRequestBuilder.request().filters(TagFilter.excludeTags("flaky"));
        try (ScanResult scan = new ClassGraph().acceptJars("*-test.jar").ignoreClassVisibility().scan()) {
            for (ClassInfo type : scan.getAllStandardClasses()) {
                // The rig is a benchmark, which cannot be loaded without a chart library.
                if (!type.isAbstract() && !type.getName().contains("TestRig") && startsServer(type)) {
                    request.selectors(DiscoverySelectors.selectClass(type.getName()));
                }
            }
        }
        TestPlan plan = Worker.launcher().discover(request.build());
        Files.write(Path.of(args[0]), plan.getRoots().stream().flatMap(root -> plan.getDescendants(root).stream())
            .map(Worker::methodOf).flatMap(Optional::stream).filter(Discovery::isIncluded)
            .map(method -> method.getClassName() + "." + method.getMethodName()).distinct().sorted().toList());
    }

    private static boolean startsServer(ClassInfo type) throws IOException {
        // Only the classes of the test jars have a resource.
        if (type == null || type.getResource() == null) {
            return false;
        }
        String classFile = new String(type.getResource().load(), StandardCharsets.ISO_8859_1);
        if (classFile.contains("streams/integration/utils/EmbeddedKafkaCluster")) {
            // Of the tests that run Kafka Streams, only those that select a group protocol cover streams groups.
            return classFile.contains("group.protocol");
        }
        return type.getName().equals("kafka.server.QuorumTestHarness") || STARTS_CLUSTER.matcher(classFile).find()
            || startsServer(type.getSuperclass());
    }

    private static boolean isIncluded(MethodSource source) {
        Method method = source.getJavaMethod();
        // A class with cluster tests may have unit tests too.
        boolean isUnitTest = !isClusterTest(method)
            && Stream.of(method.getDeclaringClass().getDeclaredMethods()).anyMatch(Discovery::isClusterTest);
        return !isUnitTest && !method.isAnnotationPresent(Disabled.class)
            && !source.getJavaClass().isAnnotationPresent(Disabled.class);
    }

    private static boolean isClusterTest(Method method) {
        return Stream.of(ClusterTest.class, ClusterTests.class, ClusterTemplate.class)
            .anyMatch(method::isAnnotationPresent);
    }
}
