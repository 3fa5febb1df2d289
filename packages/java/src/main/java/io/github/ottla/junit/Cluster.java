package io.github.ottla.junit;

import static java.util.stream.Collectors.toUnmodifiableMap;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A temporary cluster. Get one from {@link OttlaTest}, {@link #builder} or {@link #attach}. A failed call throws
 * {@link OttlaException}.
 */
public final class Cluster implements AutoCloseable {
    private static final Duration WAIT_TIMEOUT = Duration.ofSeconds(30);

    /** Null if the cluster is attached. */
    private final OttlaProcess process;
    private final Json ready;
    private final FaultApi api;
    private volatile boolean isClosed;

    /** The addresses of one node. */
    public record Node(int nodeId, String kafka, String httpUrl) {
        private Node(Json json) {
            this(Integer.parseInt(json.get("node_id").text()), json.get("kafka").text(), json.get("http_url").text());
        }
    }

    /** The options of a cluster. */
    public static final class Builder {
        private final List<String> args = new ArrayList<>();
        private final Map<String, String> env = new HashMap<>();

        private Builder() {}

        /** Sets the number of nodes. The default is 1. */
        public Builder nodes(int nodes) {
            args.add("--nodes=" + nodes);
            return this;
        }

        /** Sets the Kafka port of the first node. The others use the next ports. The default is a free port each. */
        public Builder port(int port) {
            args.add("--port=" + port);
            return this;
        }

        /** Creates the topics, schemas and records in a YAML or JSON file. */
        public Builder init(Path file) {
            args.add("--init=" + file);
            return this;
        }

        /** Sets broker properties, each as {@code key=value}. */
        public Builder properties(String... properties) {
            for (String property : properties) {
                args.add("--set=" + property);
            }
            return this;
        }

        /** Gives the properties that are not set Apache Kafka's defaults instead of Ottla's. */
        public Builder kafkaDefaults() {
            return properties("ottla.defaults=kafka");
        }

        /** Requires TLS, a login and ACLs. */
        public Builder secure() {
            args.add("--secure");
            return this;
        }

        /**
         * Sets an environment variable of the nodes. They inherit only {@code PATH}, {@code TMPDIR},
         * {@code LD_LIBRARY_PATH} and {@code RUST_BACKTRACE}.
         */
        public Builder env(String name, String value) {
            env.put(name, value);
            return this;
        }

        /** Starts a cluster, and returns when it is ready. It runs until it is closed, or until the JVM exits. */
        public Cluster start() {
            try {
                return new Cluster(new OttlaProcess(args, env));
            } catch (IOException error) {
                throw new OttlaException("cannot run ottla: " + error.getMessage(), error);
            }
        }
    }

    /** Returns the default options, for a cluster that the caller starts and closes. */
    public static Builder builder() {
        return new Builder();
    }

    /** Connects to a cluster that is already running in test mode, given the URL of its fault API. */
    public static Cluster attach(String faultUrl) {
        return new Cluster(new FaultApi(faultUrl.replaceFirst("/$", "")));
    }

    private Cluster(FaultApi api) {
        this.api = api;
        process = null;
        ready = api.get("/cluster");
    }

    private Cluster(OttlaProcess process) throws IOException {
        this.process = process;
        try {
            ready = Json.parse(process.readyLine());
            api = new FaultApi(ready.get("fault_url").text());
        } catch (IOException | RuntimeException error) {
            process.stop();
            throw error;
        }
    }

    /** Returns the value of {@code bootstrap.servers}. */
    public String bootstrapServers() {
        return ready.get("bootstrap_servers").text();
    }

    /** Returns the URL of the schema registry, unless it is disabled. */
    public Optional<String> registryUrl() {
        return Optional.ofNullable(ready.get("registry_url").text());
    }

    /** Returns the URL of the web console, the metrics and the health endpoints. */
    public String httpUrl() {
        return ready.get("http_url").text();
    }

    /** Returns the URL of the fault API. */
    public String faultUrl() {
        return api.url();
    }

    /** Returns the admin's TLS settings and login if the cluster is secure, and otherwise an empty map. */
    public Map<String, String> clientProperties() {
        return ready.get("client_properties").fields().entrySet().stream()
                .collect(toUnmodifiableMap(Map.Entry::getKey, property -> property.getValue().text()));
    }

    /** Returns the cluster id. */
    public String clusterId() {
        return ready.get("cluster_id").text();
    }

    /** Returns the addresses of each node. */
    public List<Node> nodes() {
        return ready.get("nodes").items().stream().map(Node::new).toList();
    }

    /** Returns what the nodes have logged. Fails if the cluster is attached. */
    public String log() {
        if (process == null) {
            throw new OttlaException("an attached cluster has no log here; read it where the cluster was started");
        }
        return process.log();
    }

    /** Stops the process, which removes its data. An attached cluster keeps running. */
    @Override
    public void close() {
        isClosed = true;
        if (process != null) {
            process.stop();
        }
    }

    boolean isClosed() {
        return isClosed;
    }

    /**
     * Removes all rules and records, starts the stopped nodes, and produces the declared records again. Topics, groups
     * and schemas stay, and offsets keep rising, so clients can stay open.
     */
    public void reset() {
        api.post("/reset", Map.of());
    }

    /** Removes all rules and data, and creates the declared contents again. Close all clients first. */
    public void resetFully() {
        api.post("/reset", Map.of("full", true));
    }

    /** Waits until a group is stable and has partitions. Fails after 30 seconds. */
    public void awaitAssigned(String group) {
        awaitAssigned(group, WAIT_TIMEOUT);
    }

    /** Waits until a group is stable and has partitions. Fails after the timeout. */
    public void awaitAssigned(String group, Duration timeout) {
        await("assigned", Map.of("group", group), timeout);
    }

    /** Waits until a group is stable, and has partitions and at least this many members. Fails after 30 seconds. */
    public void awaitAssigned(String group, int members) {
        awaitAssigned(group, members, WAIT_TIMEOUT);
    }

    /** Waits until a group is stable, and has partitions and at least this many members. Fails after the timeout. */
    public void awaitAssigned(String group, int members, Duration timeout) {
        await("assigned", Map.of("group", group, "members", members), timeout);
    }

    /** Waits until a group has committed all records. Fails after 30 seconds. */
    public void awaitCaughtUp(String group) {
        awaitCaughtUp(group, WAIT_TIMEOUT);
    }

    /** Waits until a group has committed all records. Fails after the timeout. */
    public void awaitCaughtUp(String group, Duration timeout) {
        await("caught_up", Map.of("group", group), timeout);
    }

    /** Waits until a group has committed all records of one topic. Fails after 30 seconds. */
    public void awaitCaughtUp(String group, String topic) {
        awaitCaughtUp(group, topic, WAIT_TIMEOUT);
    }

    /** Waits until a group has committed all records of one topic. Fails after the timeout. */
    public void awaitCaughtUp(String group, String topic, Duration timeout) {
        await("caught_up", Map.of("group", group, "topic", topic), timeout);
    }

    /** Applies an effect to the requests that match all of its selectors. */
    public Rule addRule(Fault fault) {
        return new Rule(api, api.post("/rules", fault.fields).get("id").text());
    }

    /** Removes all rules. */
    public void removeRules() {
        api.delete("/rules");
    }

    /** Shuts a node down gracefully. */
    public void stopNode(int node) {
        act("stop_node", Map.of("node", node));
    }

    /** Stops a node at once, as in a crash. */
    public void killNode(int node) {
        act("kill_node", Map.of("node", node));
    }

    /** Starts a node again, with its ports and data. */
    public void startNode(int node) {
        act("start_node", Map.of("node", node));
    }

    /** Makes another broker the leader of a partition. */
    public void moveLeader(String topic, int partition) {
        act("move_leader", Map.of("topic", topic, "partition", partition));
    }

    /** Makes this broker the leader of a partition. */
    public void moveLeader(String topic, int partition, int node) {
        act("move_leader", Map.of("topic", topic, "partition", partition, "node", node));
    }

    /** Makes another broker the coordinator of a group. */
    public void moveGroupCoordinator(String group) {
        act("move_coordinator", Map.of("group", group));
    }

    /** Makes this broker the coordinator of a group. */
    public void moveGroupCoordinator(String group, int node) {
        act("move_coordinator", Map.of("group", group, "node", node));
    }

    /** Makes another broker the coordinator of a transactional id. */
    public void moveTransactionCoordinator(String transactionalId) {
        act("move_coordinator", Map.of("transactional_id", transactionalId));
    }

    /** Makes this broker the coordinator of a transactional id. */
    public void moveTransactionCoordinator(String transactionalId, int node) {
        act("move_coordinator", Map.of("transactional_id", transactionalId, "node", node));
    }

    /** Makes a consumer group rebalance. */
    public void rebalance(String group) {
        act("rebalance", Map.of("group", group));
    }

    /** Removes all members of a group, as if their sessions had expired. */
    public void evictMember(String group) {
        act("evict_member", Map.of("group", group));
    }

    /** Removes the members with this client id from a group, as if their sessions had expired. */
    public void evictMember(String group, String clientId) {
        act("evict_member", Map.of("group", group, "client_id", clientId));
    }

    /** Fences a producer, and aborts its open transaction. */
    public void fenceProducer(String transactionalId) {
        act("fence_producer", Map.of("transactional_id", transactionalId));
    }

    /** Deletes all records of a topic, as retention would. */
    public void deleteRecords(String topic) {
        act("delete_records", Map.of("topic", topic));
    }

    /** Deletes all records of a partition, as retention would. */
    public void deleteRecords(String topic, int partition) {
        act("delete_records", Map.of("topic", topic, "partition", partition));
    }

    /** Deletes the records of a partition before an offset, as retention would. */
    public void deleteRecords(String topic, int partition, long offset) {
        act("delete_records", Map.of("topic", topic, "partition", partition, "offset", offset));
    }

    /** Deletes a group's committed offsets. */
    public void expireOffsets(String group) {
        act("expire_offsets", Map.of("group", group));
    }

    /** Deletes a group's committed offsets for one topic. */
    public void expireOffsets(String group, String topic) {
        act("expire_offsets", Map.of("group", group, "topic", topic));
    }

    private void await(String until, Map<String, ?> fields, Duration timeout) {
        Map<String, Object> body = new HashMap<>(fields);
        body.put("until", until);
        body.put("timeout_ms", timeout.toMillis());
        api.waitingFor(timeout).post("/wait", body);
    }

    private void act(String action, Map<String, ?> fields) {
        Map<String, Object> body = new HashMap<>(fields);
        body.put("action", action);
        api.post("/actions", body);
    }
}
