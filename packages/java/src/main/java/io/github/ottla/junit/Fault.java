package io.github.ottla.junit;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/** An effect and the requests that it applies to, for {@link Cluster#addRule}. Each method returns a new value. */
public final class Fault {
    final Map<String, Object> fields;

    private Fault(Map<String, Object> fields) {
        this.fields = fields;
    }

    /** Responds with an error, such as {@code NOT_LEADER_OR_FOLLOWER}. Needs an {@link #api}. */
    public static Fault error(String error) {
        return new Fault(Map.of("effect", "error", "error", error));
    }

    /** Responds with an HTTP status from 400 to 599. Needs a {@link #registryPath}. */
    public static Fault error(int status) {
        return new Fault(Map.of("effect", "error", "status", status));
    }

    /** Closes the connection without a response. */
    public static Fault disconnect() {
        return new Fault(Map.of("effect", "disconnect"));
    }

    /** Delays the request, and the later ones on its connection. */
    public static Fault delay(Duration delay) {
        return new Fault(Map.of("effect", "delay", "ms", delay.toMillis()));
    }

    /** Holds the request until the rule is removed. */
    public static Fault hold() {
        return new Fault(Map.of("effect", "hold"));
    }

    /** Responds with a throttle time, and ignores the connection for that long. */
    public static Fault throttle(Duration time) {
        return new Fault(Map.of("effect", "throttle", "ms", time.toMillis()));
    }

    /** Fires after the broker has applied the request, instead of before. */
    public Fault after() {
        return with("when", "after");
    }

    /** Selects an API by its name in the protocol, such as {@code Produce}. */
    public Fault api(String api) {
        return with("api", api);
    }

    /** Selects the requests that list this topic. */
    public Fault topic(String topic) {
        return with("topic", topic);
    }

    /** Selects the requests that list this partition of the {@link #topic}. */
    public Fault partition(int partition) {
        return with("partition", partition);
    }

    /** Selects the requests that name this group. */
    public Fault group(String group) {
        return with("group", group);
    }

    /** Selects the requests that name this transactional id. */
    public Fault transactionalId(String transactionalId) {
        return with("transactional_id", transactionalId);
    }

    /** Selects the requests of the clients with this {@code client.id}. */
    public Fault clientId(String clientId) {
        return with("client_id", clientId);
    }

    /** Selects the requests to this node. */
    public Fault node(int node) {
        return with("node", node);
    }

    /** Selects the schema registry's requests whose path has this prefix. {@code "/"} selects all of them. */
    public Fault registryPath(String prefix) {
        return with("registry_path", prefix);
    }

    /** Lets this many matching requests pass first. */
    public Fault skip(long requests) {
        return with("skip", requests);
    }

    /** Fires at most this many times. */
    public Fault times(long times) {
        return with("times", times);
    }

    /** Fires with this probability. */
    public Fault probability(double probability) {
        return with("probability", probability);
    }

    /** Seeds the random sequence of {@link #probability}. */
    public Fault seed(long seed) {
        return with("seed", seed);
    }

    private Fault with(String name, Object value) {
        Map<String, Object> copy = new HashMap<>(fields);
        copy.put(name, value);
        return new Fault(copy);
    }
}
