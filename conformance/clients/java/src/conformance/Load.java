package conformance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java load client. See harness/cluster/load.py for the events that it prints. */
public final class Load {
    /** Maximum number of unacknowledged records per producer. */
    private static final int MAX_UNACKED = 5000;

    private final String bootstrap;
    private final JsonNode plan;
    private final List<TopicPartition> partitions = new ArrayList<>();
    private final CountDownLatch stopProducing = new CountDownLatch(1);
    private final CountDownLatch stopConsuming = new CountDownLatch(1);

    private Load(String bootstrap, JsonNode plan) {
        this.bootstrap = bootstrap;
        this.plan = plan;
        plan.get("topics").fields().forEachRemaining(topic -> {
            for (int i = 0; i < topic.getValue().asInt(); i++) {
                partitions.add(new TopicPartition(topic.getKey(), i));
            }
        });
    }

    public static void main(String[] arguments) throws Exception {
        Load load = new Load(arguments[0], new ObjectMapper().readTree(arguments[1]));
        BufferedReader stdin = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        List<Thread> producers = new ArrayList<>();
        List<Thread> readers = new ArrayList<>();
        for (int i = 0; i < load.plan.get("count").asInt(); i++) {
            String name = load.plan.get("name").asText() + "-" + i;
            producers.add(start(() -> load.produce(name)));
            load.plan.get("groups").fields().forEachRemaining(group -> {
                String member = group.getKey() + "." + name;
                readers.add(start(() -> load.consume(group.getKey(), group.getValue().asText(), member)));
            });
        }
        if (load.plan.get("watches").asBoolean()) {
            load.plan.get("groups").fieldNames().forEachRemaining(
                group -> readers.add(start(() -> load.watchOffsets(group))));
        }
        stdin.readLine();
        load.stopProducing.countDown();
        join(producers);
        emit("produced");
        stdin.readLine();
        load.stopConsuming.countDown();
        join(readers);
        if (load.plan.get("watches").asBoolean()) {
            load.readAll();
        }
    }

    private interface Action {
        void run() throws Exception;
    }

    /** Starts a thread. An exception halts the process, because a partial load would make the checks meaningless. */
    private static Thread start(Action action) {
        Thread thread = new Thread(() -> {
            try {
                action.run();
            } catch (Exception e) {
                e.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        });
        thread.start();
        return thread;
    }

    private static void join(List<Thread> threads) throws InterruptedException {
        for (Thread thread : threads) {
            thread.join();
        }
    }

    private static void emit(Object... words) {
        StringBuilder line = new StringBuilder();
        for (Object word : words) {
            line.append(line.isEmpty() ? "" : " ").append(word);
        }
        System.out.println(line);
    }

    /**
     * Writes small batches to all partitions, so that several batches are in flight when a leader fails.
     *
     * <p>Brokers track a producer's last five batches. During a leader change, the producer can have more than five
     * batches in flight, split between the old and the new leader. If the requests to the old leader time out, the
     * producer retries those batches on the new leader, which rejects them as out of sequence until the delivery
     * timeout expires. Some records can therefore fail even though no broker misbehaved.
     */
    private void produce(String name) throws InterruptedException {
        String acks = plan.get("acks").asText();
        Map<String, Object> settings = Security.addTo(Map.of(
            "bootstrap.servers", bootstrap, "client.id", name, "acks", acks, "enable.idempotence", acks.equals("all"),
            "linger.ms", 5, "batch.size", 500, "request.timeout.ms", milliseconds("timeout_ms"), "delivery.timeout.ms",
            milliseconds("delivery_timeout_ms")));
        Random rng = new Random(name.hashCode());
        Map<TopicPartition, Integer> numbers = new HashMap<>();
        AtomicInteger unacked = new AtomicInteger();
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            while (!stopProducing.await(milliseconds("pause_ms"), TimeUnit.MILLISECONDS)) {
                for (TopicPartition tp : unacked.get() < MAX_UNACKED ? partitions : List.<TopicPartition>of()) {
                    for (int i = rng.nextInt(plan.get("burst").asInt() + 1); i > 0; i--) {
                        String key = String.valueOf(rng.nextInt(plan.get("keys").asInt()));
                        String record = name + "." + numbers.merge(tp, 1, Integer::sum) + "." + key;
                        String value = record + " " + "x".repeat(rng.nextInt(200));
                        long sent = System.currentTimeMillis();
                        unacked.incrementAndGet();
                        producer.send(
                            new ProducerRecord<>(tp.topic(), tp.partition(), key, value), (metadata, error) -> {
                                unacked.decrementAndGet();
                                if (error == null) {
                                    emit("acked", tp, metadata.offset(), record, sent);
                                } else {
                                    emit("failed", tp, record, error.getClass().getSimpleName());
                                }
                            });
                    }
                }
            }
        }
    }

    private int milliseconds(String name) {
        return plan.get(name).asInt();
    }

    private KafkaConsumer<String, String> consumer(Map<String, Object> overrides) {
        Map<String, Object> settings = Security.addTo(overrides);
        settings.putAll(Map.of(
            "bootstrap.servers", bootstrap, "enable.auto.commit", false, "auto.offset.reset", "earliest",
            "fetch.max.wait.ms", 200, "request.timeout.ms", milliseconds("timeout_ms"), "default.api.timeout.ms",
            10_000));
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    /** Runs a series of short-lived members, so that the group keeps rebalancing. */
    private void consume(String group, String protocol, String name) {
        Random rng = new Random(name.hashCode());
        for (int incarnation = 1; stopConsuming.getCount() > 0; incarnation++) {
            Map<String, Object> settings = new HashMap<>(
                Map.of("group.id", group, "group.protocol", protocol, "client.id", name + "." + incarnation));
            if (protocol.equals("classic")) {
                settings.putAll(
                    Map.of("session.timeout.ms", 6000, "heartbeat.interval.ms", 2000, "max.poll.interval.ms", 10_000));
            }
            try (KafkaConsumer<String, String> consumer = consumer(settings)) {
                new Member(consumer, group, name + "." + incarnation)
                    .run(System.nanoTime() + (5_000 + rng.nextInt(15_000)) * 1_000_000L);
            }
        }
    }

    private final class Member implements ConsumerRebalanceListener {
        private final KafkaConsumer<String, String> consumer;
        private final String group;
        private final String name;
        private final Map<TopicPartition, OffsetAndMetadata> position = new HashMap<>();

        Member(KafkaConsumer<String, String> consumer, String group, String name) {
            this.consumer = consumer;
            this.group = group;
            this.name = name;
        }

        void run(long deadline) {
            consumer.subscribe(partitions.stream().map(TopicPartition::topic).distinct().toList(), this);
            long nextCommit = System.nanoTime();
            while (System.nanoTime() < deadline && stopConsuming.getCount() > 0) {
                try {
                    for (ConsumerRecord<String, String> item : consumer.poll(Duration.ofMillis(200))) {
                        TopicPartition tp = new TopicPartition(item.topic(), item.partition());
                        emit("read", group, name, tp, item.offset(), item.value().split(" ")[0]);
                        position.put(tp, new OffsetAndMetadata(item.offset() + 1));
                    }
                } catch (KafkaException e) {
                    emit("note", name, "cannot read:", e);
                }
                if (System.nanoTime() > nextCommit) {
                    commit();
                    nextCommit = System.nanoTime() + 500_000_000L;
                }
            }
            commit();
        }

        private void commit() {
            try {
                consumer.commitSync(position);
                position.forEach((tp, offset) -> emit("committed", group, tp, offset.offset()));
            } catch (KafkaException e) {
                emit("note", name, "cannot commit:", e);
            }
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> changed) {
            changed.forEach(tp -> emit("assigned", group, name, tp));
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> changed) {
            commit();
            onPartitionsLost(changed);
        }

        @Override
        public void onPartitionsLost(Collection<TopicPartition> changed) {
            changed.forEach(position::remove);
        }
    }

    /** Fetches the group's committed offsets once per second. */
    private void watchOffsets(String group) throws InterruptedException {
        try (KafkaConsumer<String, String> consumer = consumer(Map.of("group.id", group))) {
            while (!stopConsuming.await(1, TimeUnit.SECONDS)) {
                emit("fetching", group);
                try {
                    Map<TopicPartition, OffsetAndMetadata> result = consumer.committed(Set.copyOf(partitions));
                    result.forEach((tp, offset) -> emit("fetched", group, tp, offset == null ? 0 : offset.offset()));
                } catch (KafkaException e) {
                    emit("note", group, "cannot fetch offsets:", e);
                }
            }
        }
    }

    /** Reads every partition from start to end and prints the stored records. */
    private void readAll() {
        try (KafkaConsumer<String, String> consumer = consumer(Map.of())) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);
            Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
            while (ends.entrySet().stream().anyMatch(end -> consumer.position(end.getKey()) < end.getValue())) {
                for (ConsumerRecord<String, String> item : consumer.poll(Duration.ofSeconds(1))) {
                    emit("stored", item.topic() + "-" + item.partition(), item.offset(), item.value().split(" ")[0]);
                }
            }
        }
    }
}
