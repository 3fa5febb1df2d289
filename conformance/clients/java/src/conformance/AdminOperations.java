package conformance;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.GroupListing;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.config.ConfigResource;

/** Admin operations with the Java client. */
final class AdminOperations {
    private final String bootstrap;
    private Admin admin;

    AdminOperations(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    JsonNode handle(JsonNode request) throws Exception {
        if (admin == null) {
            admin = Admin.create(Security.addTo(Map.of("bootstrap.servers", bootstrap)));
        }
        try {
            return Agent.JSON.valueToTree(execute(request, request.path("topic").asText()));
        } catch (ExecutionException e) {
            throw new Agent.ClientException(e.getCause().getClass().getSimpleName());
        }
    }

    private Object execute(JsonNode request, String topic) throws Exception {
        ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
        Collection<String> topics = List.of(topic);
        return switch (request.get("op").asText()) {
            case "create_topic" ->
                admin.createTopics(List.of(new NewTopic(topic, request.get("count").asInt(), (short) 1))).all().get();
            case "list_topics" -> admin.listTopics().names().get();
            case "count_partitions" ->
                admin.describeTopics(topics).allTopicNames().get().get(topic).partitions().size();
            case "add_partitions" ->
                admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(request.get("count").asInt())))
                    .all()
                    .get();
            case "set_config" -> {
                ConfigEntry entry = new ConfigEntry(request.get("key").asText(), request.get("value").asText());
                yield admin
                    .incrementalAlterConfigs(
                        Map.of(resource, List.of(new AlterConfigOp(entry, AlterConfigOp.OpType.SET))))
                    .all()
                    .get();
            }
            case "get_config" ->
                admin.describeConfigs(List.of(resource))
                    .all()
                    .get()
                    .get(resource)
                    .get(request.get("key").asText())
                    .value();
            case "list_nodes" -> admin.describeCluster().nodes().get().stream().map(Node::id).toList();
            case "list_groups" -> admin.listGroups().all().get().stream().map(GroupListing::groupId).toList();
            case "delete_group" -> admin.deleteConsumerGroups(List.of(request.get("group").asText())).all().get();
            case "delete_topic" -> admin.deleteTopics(topics).all().get();
            default -> throw new Agent.ClientException("no such operation");
        };
    }
}
