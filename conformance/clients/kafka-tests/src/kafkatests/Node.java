package kafkatests;

import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.requests.AbstractRequest;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.bootstrap.BootstrapDirectory;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.metadata.properties.PropertiesUtils;
import org.apache.kafka.server.common.MetadataVersion;

/** The Ottla process that runs in place of a Kafka server, on the directories that Kafka's formatter has prepared. */
final class Node {
    private static final Map<SharedServer, Node> NODES = new ConcurrentHashMap<>();
    private static final int TIMEOUT_SECONDS = 60;

    final SharedServer shared;
    private final MetadataLog metadataLog;
    private final Map<String, Integer> ports = new ConcurrentHashMap<>();
    private final List<Closeable> relays = new ArrayList<>();
    private final Path directory = CurrentTest.directory();
    private volatile Process process;

    private Node(SharedServer shared) {
        this.shared = shared;
        metadataLog = new MetadataLog(config());
    }

    static Node of(SharedServer shared) {
        return NODES.computeIfAbsent(shared, Node::new);
    }

    static void killAll() throws Exception {
        for (Node node : NODES.values()) {
            node.terminate(false);
        }
        NODES.clear();
    }

    KafkaConfig config() {
        return shared.brokerConfig();
    }

    int id() {
        return config().nodeId();
    }

    boolean hasRole(String role) {
        return config().getList("process.roles").contains(role);
    }

    boolean hasAuthorizer() {
        return !config().getString("authorizer.class.name").isEmpty();
    }

    boolean isRunning() {
        Process current = process;
        return current != null && current.isAlive();
    }

    /** Whether a process has used the node's directories. */
    boolean hasRun() {
        return Files.exists(Path.of(config().metadataLogDir(), ".lock"));
    }

    int port(String listener) {
        Integer port = ports.get(listener.toUpperCase(Locale.ROOT));
        if (port == null) {
            throw new KafkaException("Node " + id() + " has no listener " + listener);
        }
        return port;
    }

    /** Returns the listener's port, which stays the same when the node restarts. */
    int reservePort(String listener, int configured) {
        return ports.computeIfAbsent(listener, name -> Ports.choose(shared.socketFactory(), name, configured));
    }

    void startController(ControllerServer server) throws Exception {
        // The test kit passes the test's feature levels in memory, instead of through the formatter.
        BootstrapMetadata bootstrap = server.bootstrapMetadata();
        short level = bootstrap.featureLevel(MetadataVersion.FEATURE_NAME);
        short released = MetadataVersion.IBP_4_0_IV3.featureLevel();
        if (MetadataVersion.IBP_4_0_IV0.featureLevel() <= level && level < released) {
            // Of the levels of 4.0, Ottla supports only the one that was released.
            bootstrap = bootstrap.copyWithFeatureRecord(MetadataVersion.FEATURE_NAME, released);
        }
        new BootstrapDirectory(config().metadataLogDir()).writeBinaryFile(bootstrap);
        launch();
        await("the controller", this::isServingMetrics);
        server.socketServerFirstBoundPortFuture().complete(port(config().controllerListenerNames().get(0)));
    }

    void startBroker() throws Exception {
        if (hasRole("controller")) {
            await("the controller role", () -> process != null);
        } else {
            launch();
        }
        await("the broker", this::isReady);
    }

    private Path file(String extension) {
        return directory.resolve("node-" + id() + "." + extension);
    }

    private boolean isReady() {
        return isRunning() && Files.exists(file("ready"));
    }

    private synchronized void launch() throws Exception {
        if (isRunning()) {
            return;
        }
        if (!hasRun()) {
            // The test kit also passes directory ids in memory, and they differ from the formatter's.
            for (var entry : shared.metaPropsEnsemble().logDirProps().entrySet()) {
                String path = Path.of(entry.getKey(), "meta.properties").toString();
                PropertiesUtils.writePropertiesFile(entry.getValue().toProperties(), path, false);
            }
        }
        NodeProperties translated = new NodeProperties(this);
        Files.createDirectories(directory);
        Files.deleteIfExists(file("ready"));
        try (var output = Files.newOutputStream(file("properties"))) {
            translated.properties.store(output, null);
        }
        for (Relay relay : translated.relays) {
            relays.add(relay.start());
        }
        process = new ProcessBuilder(System.getProperty("harness.ottla"), "start", "--no-explorer",
            "--config", file("properties").toString(), "--ready-file", file("ready").toString())
            .redirectErrorStream(true).redirectOutput(ProcessBuilder.Redirect.appendTo(file("log").toFile())).start();
    }

    /** Throws with the errors that the process has logged, if it has exited on its own during this test. */
    private synchronized void checkAlive() throws IOException {
        if (process != null && !process.isAlive() && directory.equals(CurrentTest.directory())) {
            var errors = Files.readAllLines(file("log")).stream().filter(line -> line.contains(" ERROR "));
            throw CurrentTest.explain("node " + id() + " exited: " + errors.collect(Collectors.joining("\n")));
        }
    }

    void stop(boolean isBrokerRole, boolean isAbrupt) throws Exception {
        boolean isTeardown =
            CurrentTest.hasReturned() || Thread.currentThread().getName().startsWith("kafka-cluster-test-kit-");
        if (!isBrokerRole || !hasRole("controller")) {
            terminate(!isAbrupt && !isTeardown);
        } else if (!isTeardown) {
            throw CurrentTest.skip("a process cannot stop only its broker role");
        }
    }

    private synchronized void terminate(boolean isGraceful) throws Exception {
        if (process == null) {
            return;
        }
        if (!process.isAlive()) {
            CurrentTest.reportCrash("node " + id() + " exited with status " + process.exitValue());
        } else if (isGraceful) {
            process.destroy();
            if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                CurrentTest.reportCrash("node " + id() + " did not shut down");
            }
        }
        process.destroyForcibly().waitFor();
        process = null;
        for (Closeable relay : relays) {
            relay.close();
        }
        relays.clear();
    }

    /** Polls until the condition holds. Fails at once if any node has exited. */
    static void await(String what, Callable<Boolean> condition) throws Exception {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(TIMEOUT_SECONDS);
        while (!condition.call()) {
            for (Node node : NODES.values()) {
                node.checkAlive();
            }
            if (System.nanoTime() > deadline) {
                throw CurrentTest.explain("timed out waiting for " + what);
            }
            Thread.sleep(20);
        }
    }

    /** Sends a request to any broker. Requires an authorizer, because only then has a broker the harness's listener. */
    static AbstractResponse sendAsSuperUser(AbstractRequest request) throws IOException {
        Node broker = NODES.values().stream().filter(node -> node.hasRole("broker") && node.isReady()).findAny()
            .orElseThrow(() -> CurrentTest.explain("needs to change ACLs without a broker"));
        try (Socket socket = Relay.logIn(broker.port(NodeProperties.LISTENER), NodeProperties.USER)) {
            return Relay.exchange(socket, request);
        }
    }

    /** Returns the metadata that the process has applied. */
    KRaftMetadataCache metadata() throws IOException {
        if (isRunning()) {
            metadataLog.replayTo(metric("metadata_applied_offset"));
        }
        return metadataLog.cache;
    }

    private boolean isServingMetrics() {
        try {
            return metric("metadata_applied_offset") >= 0;
        } catch (IOException notListening) {
            return false;
        }
    }

    /** Returns the value of a series, given without the prefix {@code ottla_}, or -1 if the node does not report it. */
    long metric(String series) throws IOException {
        // Java's HTTP clients would start a thread, which tests report as a leak.
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port(NodeProperties.HTTP))) {
            socket.setSoTimeout(TIMEOUT_SECONDS * 1000);
            socket.getOutputStream().write(Utils.utf8("GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n"));
            String prefix = "ottla_" + series + " ";
            return Utils.utf8(socket.getInputStream().readAllBytes()).lines().filter(line -> line.startsWith(prefix))
                .mapToLong(line -> (long) Double.parseDouble(line.substring(prefix.length()))).findAny().orElse(-1);
        }
    }
}
