package io.github.ottla.junit;

import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.springframework.kafka.test.EmbeddedKafkaBroker;

/** Presents a cluster as the bean that tests written for {@code @EmbeddedKafka} autowire. */
final class SpringBroker implements EmbeddedKafkaBroker {
    private static final Duration ASSIGNMENT_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(20);

    private final Cluster cluster;
    private final int partitions;
    private final Set<String> topics;

    SpringBroker(Cluster cluster, TestOptions options) {
        this.cluster = cluster;
        partitions = options.annotation().partitions();
        topics = options.topics();
    }

    @Override
    public String getBrokersAsString() {
        return cluster.bootstrapServers();
    }

    @Override
    public int getPartitionsPerTopic() {
        return partitions;
    }

    @Override
    public Set<String> getTopics() {
        return Set.copyOf(topics);
    }

    @Override
    public void addTopics(String... names) {
        addTopics(newTopics(names));
    }

    @Override
    public void addTopics(NewTopic... newTopics) {
        addTopicsWithResults(newTopics).forEach((name, error) -> {
            if (error != null) {
                throw new OttlaException("cannot create the topic " + name + ": " + error.getMessage(), error);
            }
        });
    }

    @Override
    public Map<String, Exception> addTopicsWithResults(String... names) {
        return addTopicsWithResults(newTopics(names));
    }

    @Override
    public Map<String, Exception> addTopicsWithResults(NewTopic... newTopics) {
        Map<String, Object> config = new HashMap<>(cluster.clientProperties());
        config.put("bootstrap.servers", cluster.bootstrapServers());
        Map<String, Exception> errors = new HashMap<>();
        try (Admin admin = Admin.create(config)) {
            for (NewTopic topic : newTopics) {
                try {
                    admin.createTopics(List.of(topic)).all().get();
                    topics.add(topic.name());
                    errors.put(topic.name(), null);
                } catch (ExecutionException error) {
                    errors.put(topic.name(), error);
                }
            }
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new OttlaException("interrupted while creating topics", error);
        }
        return errors;
    }

    @Override
    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
        consumeFromAllEmbeddedTopics(consumer, false);
    }

    @Override
    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd) {
        consumeFromEmbeddedTopics(consumer, seekToEnd, topics.toArray(String[]::new));
    }

    @Override
    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String name) {
        consumeFromEmbeddedTopics(consumer, false, name);
    }

    @Override
    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean seekToEnd, String name) {
        consumeFromEmbeddedTopics(consumer, seekToEnd, name);
    }

    @Override
    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) {
        consumeFromEmbeddedTopics(consumer, false, names);
    }

    @Override
    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean seekToEnd, String... names) {
        List<String> subscription = List.of(names);
        consumer.subscribe(subscription);
        long deadlineNanos = System.nanoTime() + ASSIGNMENT_TIMEOUT.toNanos();
        while (consumer.assignment().stream().noneMatch(partition -> subscription.contains(partition.topic()))) {
            if (System.nanoTime() - deadlineNanos > 0) {
                throw new OttlaException("the consumer was assigned no partition of " + subscription + " in time");
            }
            consumer.poll(POLL_TIMEOUT);
        }
        if (seekToEnd) {
            consumer.seekToEnd(consumer.assignment());
        } else {
            consumer.seekToBeginning(consumer.assignment());
        }
        // A seek is lazy, so it could otherwise skip the records that the test sends next.
        consumer.assignment().forEach(consumer::position);
    }

    @Override
    public EmbeddedKafkaBroker kafkaPorts(int... ports) {
        throw alreadyRunning();
    }

    @Override
    public EmbeddedKafkaBroker brokerProperties(Map<String, String> properties) {
        throw alreadyRunning();
    }

    @Override
    public EmbeddedKafkaBroker brokerListProperty(String property) {
        throw alreadyRunning();
    }

    @Override
    public EmbeddedKafkaBroker adminTimeout(int seconds) {
        throw alreadyRunning();
    }

    @Override
    public void afterPropertiesSet() {}

    /** Stops the cluster, which frees its ports. {@link SpringResetListener} then discards the context. */
    @Override
    public void destroy() {
        cluster.close();
    }

    private NewTopic[] newTopics(String... names) {
        short replicas = (short) cluster.nodes().size();
        return Arrays.stream(names).map(name -> new NewTopic(name, partitions, replicas)).toArray(NewTopic[]::new);
    }

    private static OttlaException alreadyRunning() {
        return new OttlaException("the cluster is already running; configure it with the attributes of @OttlaTest");
    }
}
