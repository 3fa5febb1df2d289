package kafkatests;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.SharedServer;
import net.bytebuddy.implementation.bind.annotation.AllArguments;
import net.bytebuddy.implementation.bind.annotation.Origin;
import net.bytebuddy.implementation.bind.annotation.RuntimeType;
import net.bytebuddy.implementation.bind.annotation.This;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;

/** Implements the patched methods of Kafka's server classes, and the accessors that the tests' helpers wait on. */
public final class Servers {
    @RuntimeType
    public static Object intercept(@This Object server, @Origin Method method, @AllArguments Object[] args)
        throws Exception {
        Node node = Node.of(server instanceof BrokerServer broker ? broker.sharedServer()
            : server instanceof ControllerServer controller ? controller.sharedServer() : (SharedServer) server);
        Call call = new Call(method, args);
        switch (call.name()) {
            case "startup" -> {
                if (server instanceof ControllerServer controller) {
                    node.startController(controller);
                } else {
                    node.startBroker();
                }
            }
            case "shutdown" -> node.stop(server instanceof BrokerServer, Duration.ZERO.equals(call.arg(0)));
            case "awaitShutdown", "stopForBroker", "stopForController" -> { }
            default -> {
                return get(node, call);
            }
        }
        return null;
    }

    /** Implements the accessors of the servers. Their components share many of them. */
    static Object get(Node node, Call call) throws Exception {
        return switch (call.name()) {
            case "config" -> node.config();
            case "nodeId", "brokerId", "localBrokerId" -> node.id();
            case "clusterId" -> node.shared.clusterId();
            case "isShutdown" -> !node.isRunning();
            case "brokerState" -> node.isRunning() ? BrokerState.RUNNING
                : node.hasRun() ? BrokerState.SHUTTING_DOWN : BrokerState.NOT_RUNNING;
            case "boundPort" -> node.port(call.<ListenerName>arg(0).value());
            case "socketServer", "dataPlaneRequestProcessor", "lifecycleManager", "raftManager", "raftLog", "client" ->
                call.standIn(it -> get(node, it));
            case "leaderAndEpoch" -> new LeaderAndEpoch(
                IntStream.of((int) node.metric("quorum_leader_id")).filter(id -> id >= 0).findAny(),
                (int) node.metric("quorum_epoch"));
            case "isConsumerGroupProtocolEnabled" ->
                node.metadata().features().finalizedFeatures().getOrDefault("group.version", (short) 0) > 0
                    && node.config().getList("group.coordinator.rebalance.protocols").contains("consumer");
            case "brokerEpoch" -> node.metadata().currentImage().cluster().broker(node.id()).epoch();
            case "initialUnfenceFuture" -> CompletableFuture.completedFuture(null);
            case "endOffset" -> new LogOffsetMetadata(node.isRunning() ? node.metric("quorum_log_end_offset") : 0);
            case "loader" -> !node.isRunning() ? null
                : call.standIn(it -> it.only("lastAppliedOffset", node.metric("metadata_applied_offset") - 1));
            case "metadataCache" -> Call.standIn(KRaftMetadataCache.class, it -> metadataCache(node, it));
            case "controller" -> call.standIn(it -> controller(node, it));
            case "groupCoordinator" -> call.standIn(it -> groupCoordinator(node, it));
            case "replicaManager", "logManager" -> call.standIn(it -> Replicas.manager(node, it));
            case "authorizerPlugin" -> call.option(node.hasAuthorizer() ? Security.authorizerPlugin(node) : null);
            case "credentialProvider" -> Security.credentialProvider(node);
            default -> throw call.unsupported();
        };
    }

    /** Tests keep the cache and poll it, so it must catch up on every call. */
    private static Object metadataCache(Node node, Call call) throws Exception {
        try {
            return call.method().invoke(node.metadata(), call.args());
        } catch (InvocationTargetException e) {
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
    }

    private static Object groupCoordinator(Node node, Call call) {
        if (call.name().equals("partitionFor")) {
            return Utils.abs(call.arg(0).hashCode()) % node.config().getInt("offsets.topic.num.partitions");
        }
        String segmentBytes = node.config().getInt("offsets.topic.segment.bytes").toString();
        return call.only("groupMetadataTopicConfigs", Utils.mkProperties(
            Map.of("cleanup.policy", "compact", "compression.type", "producer", "segment.bytes", segmentBytes)));
    }

    private static Object controller(Node node, Call call) throws Exception {
        if (call.name().equals("isActive")) {
            return node.isRunning() && node.metric("quorum_leader_id") == node.id();
        }
        KRaftMetadataCache metadata = node.metadata();
        return CompletableFuture.completedFuture(switch (call.name()) {
            case "waitForReadyBrokers" -> {
                Node.await("unfenced brokers", () -> node.metadata().currentImage().cluster().brokers().values()
                    .stream().filter(broker -> !broker.fenced()).count() >= call.<Integer>arg(0));
                yield null;
            }
            case "findAllTopicIds" -> new HashMap<>(metadata.topicNamesToIds());
            case "findTopicIds" -> call.<Collection<String>>arg(1).stream()
                .collect(Collectors.toMap(name -> name, name -> ResultOrError.of(metadata.getTopicId(name))));
            default -> throw call.unsupported();
        });
    }
}
