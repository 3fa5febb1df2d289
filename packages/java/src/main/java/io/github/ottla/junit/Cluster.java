package io.github.ottla.junit;

import static java.util.stream.Collectors.toUnmodifiableMap;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * A temporary cluster in a child process. It runs until it is closed, or until the JVM exits. Get one from
 * {@link OttlaTest} or from {@link #builder}. A failed call throws {@link OttlaException}.
 */
public final class Cluster implements AutoCloseable {
    private final OttlaProcess process;
    private final Json ready;
    private final FaultApi api;

    /** The addresses of one node. */
    public record Node(int nodeId, String kafka, String httpUrl) {
        private Node(Json json) {
            this(Integer.parseInt(json.get("node_id").text()), json.get("kafka").text(), json.get("http_url").text());
        }
    }

    /** The options of a cluster. */
    public static final class Builder {
        private final List<String> args = new ArrayList<>();

        private Builder() {}

        /** Sets the number of nodes. The default is 1. */
        public Builder nodes(int nodes) {
            args.add("--nodes=" + nodes);
            return this;
        }

        /** Creates the topics, schemas and records in a JSON file. */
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

        /** Requires TLS, a login and ACLs. */
        public Builder secure() {
            args.add("--secure");
            return this;
        }

        /** Starts a cluster, and returns when it is ready. */
        public Cluster start() {
            try {
                return new Cluster(new OttlaProcess(args));
            } catch (IOException error) {
                throw new OttlaException("cannot run ottla: " + error.getMessage(), error);
            }
        }
    }

    /** Returns the default options, for a cluster that the caller starts and closes. */
    public static Builder builder() {
        return new Builder();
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

    /** Returns what the nodes have logged. Call it before {@link #close}. */
    public String log() {
        return process.log();
    }

    /** Stops the process, which removes its data. */
    @Override
    public void close() {
        process.stop();
    }

    /** Removes all rules and data, restarts every node on its ports, and creates the initial contents again. */
    public void reset() {
        api.post("/reset", Map.of());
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

    private void act(String action, Map<String, ?> fields) {
        Map<String, Object> body = new HashMap<>(fields);
        body.put("action", action);
        api.post("/actions", body);
    }
}
