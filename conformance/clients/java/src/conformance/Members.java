package conformance;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.NullNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** Consumer group members. Each member is a thread that polls until it leaves the group. */
final class Members {
    private static final String ASSIGNORS = "org.apache.kafka.clients.consumer.";
    private static final Map<String, String> CLASSIC_ASSIGNORS = Map.of(
        "range", ASSIGNORS + "RangeAssignor", "roundrobin", ASSIGNORS + "RoundRobinAssignor", "sticky",
        ASSIGNORS + "StickyAssignor", "cooperative-sticky", ASSIGNORS + "CooperativeStickyAssignor");
    private final String bootstrap;
    private final Map<String, Member> members = new HashMap<>();

    Members(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    Member get(JsonNode request) {
        return members.get(request.get("member").asText());
    }

    JsonNode join(JsonNode request) {
        Map<String, Object> settings = Security.addTo(Map.of(
            "bootstrap.servers", bootstrap, "client.id", request.get("member").asText(), "group.id",
            request.get("group").asText(), "enable.auto.commit", false, "auto.offset.reset",
            request.get("reset").asText(), "fetch.max.wait.ms", 100, "group.protocol",
            request.get("protocol").asText()));
        JsonNode strategy = request.get("strategy");
        if (request.get("protocol").asText().equals("classic")) {
            settings.put("partition.assignment.strategy", CLASSIC_ASSIGNORS.get(strategy.asText()));
            settings.put("session.timeout.ms", request.get("session_timeout_ms").asInt());
            settings.put("heartbeat.interval.ms", request.get("heartbeat_interval_ms").asInt());
        } else if (!strategy.isNull()) {
            settings.put("group.remote.assignor", strategy.asText());
        }
        if (!request.get("instance").isNull()) {
            settings.put("group.instance.id", request.get("instance").asText());
        }
        List<String> topics = new ArrayList<>();
        request.get("topics").forEach(topic -> topics.add(topic.asText()));
        Member member =
            new Member(new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer()), topics);
        members.put(request.get("member").asText(), member);
        member.start();
        return NullNode.instance;
    }

    JsonNode leave(JsonNode request) throws Exception {
        Member member = members.remove(request.get("member").asText());
        member.execute("leave");
        return member.view();
    }

    private record Command(String name, CompletableFuture<Exception> done) {}

    /** A consumer, with its events and records since the last call to view(). */
    static final class Member extends Thread implements ConsumerRebalanceListener {
        private final KafkaConsumer<byte[], byte[]> consumer;
        private final ConcurrentLinkedQueue<Command> commands = new ConcurrentLinkedQueue<>();
        private TreeSet<String> owned;
        private ArrayNode events = JsonNodeFactory.instance.arrayNode();
        private ArrayNode records = JsonNodeFactory.instance.arrayNode();
        private String error;

        Member(KafkaConsumer<byte[], byte[]> consumer, List<String> topics) {
            this.consumer = consumer;
            setDaemon(true);
            consumer.subscribe(topics, this);
        }

        @Override
        public void run() {
            while (true) {
                Command command = commands.poll();
                if (command == null) {
                    read();
                    continue;
                }
                Exception failure = null;
                try {
                    if (command.name.equals("commit")) {
                        consumer.commitSync();
                    } else {
                        consumer.close();
                    }
                } catch (KafkaException e) {
                    failure = e;
                }
                command.done.complete(failure);
                if (command.name.equals("leave")) {
                    return;
                }
            }
        }

        private void read() {
            try {
                for (ConsumerRecord<byte[], byte[]> item : consumer.poll(Duration.ofMillis(50))) {
                    synchronized (this) {
                        records.addArray()
                            .add(item.topic())
                            .add(item.partition())
                            .add(item.offset())
                            .add(new String(item.value(), StandardCharsets.UTF_8));
                    }
                }
            } catch (KafkaException e) {
                synchronized (this) {
                    error = e.getClass().getSimpleName();
                }
            }
        }

        /** Runs a command on the member's thread, between two polls. */
        JsonNode execute(String name) throws Exception {
            Command command = new Command(name, new CompletableFuture<>());
            commands.add(command);
            Exception failure = command.done.get();
            if (failure != null) {
                throw new Agent.ClientException(failure.getClass().getSimpleName());
            }
            return NullNode.instance;
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            changed("assigned", partitions);
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            changed("revoked", partitions);
        }

        private synchronized void changed(String type, Collection<TopicPartition> partitions) {
            TreeSet<String> names = new TreeSet<>();
            partitions.forEach(item -> names.add(item.toString()));
            if (type.equals("assigned")) {
                owned = owned == null ? new TreeSet<>() : owned;
                owned.addAll(names);
            } else if (owned != null) {
                owned.removeAll(names);
            }
            ArrayNode event = events.addArray().add(type);
            event.add(array(names));
        }

        private static ArrayNode array(Collection<String> names) {
            ArrayNode result = JsonNodeFactory.instance.arrayNode();
            names.forEach(result::add);
            return result;
        }

        synchronized JsonNode view() {
            ObjectNode result = JsonNodeFactory.instance.objectNode();
            result.set("owned", owned == null ? NullNode.instance : array(owned));
            result.set("events", events);
            result.set("records", records);
            result.put("error", error);
            events = JsonNodeFactory.instance.arrayNode();
            records = JsonNodeFactory.instance.arrayNode();
            return result;
        }
    }
}
