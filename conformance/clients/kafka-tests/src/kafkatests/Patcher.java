package kafkatests;

import static net.bytebuddy.matcher.ElementMatchers.isDeclaredBy;
import static net.bytebuddy.matcher.ElementMatchers.named;
import static net.bytebuddy.matcher.ElementMatchers.namedOneOf;

import java.io.File;
import java.io.IOException;
import kafka.server.BrokerServer;
import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.SharedServer;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.description.modifier.Visibility;
import net.bytebuddy.dynamic.scaffold.TypeValidation;
import net.bytebuddy.implementation.FixedValue;
import net.bytebuddy.implementation.Implementation;
import net.bytebuddy.implementation.MethodDelegation;
import org.apache.kafka.common.test.PreboundSocketFactoryManager;
import org.apache.kafka.raft.KafkaRaftClient;

/**
 * Writes copies of Kafka's server classes that run Ottla instead. The copies come first on the class path.
 *
 * <p>Kafka has three test harnesses, and all of them construct a BrokerServer and a ControllerServer. Replacing those
 * two classes therefore redirects every test, and the tests themselves stay unchanged.
 */
public final class Patcher {
    private static final Implementation TO_SERVERS =
        MethodDelegation.withDefaultConfiguration().filter(named("intercept")).to(Servers.class);

    public static void main(String[] args) throws IOException {
        File out = new File(args[0]);
        patch(out, BrokerServer.class, TO_SERVERS, "startup", "shutdown", "awaitShutdown", "isShutdown", "boundPort",
            "brokerState", "socketServer", "metadataCache", "replicaManager", "logManager", "groupCoordinator",
            "dataPlaneRequestProcessor", "authorizerPlugin", "credentialProvider", "lifecycleManager", "quotaManagers",
            "transactionCoordinator", "brokerTopicStats", "logDirFailureChannel", "kafkaScheduler", "tokenManager",
            "clientMetricsManager", "groupConfigManager", "remoteLogManagerOpt", "dynamicConfigHandlers", "tokenCache",
            "clientToControllerChannelManager", "dataPlaneRequestHandlerPool", "brokerMetadataPublisher");
        patch(out, ControllerServer.class, TO_SERVERS, "startup", "shutdown", "awaitShutdown", "socketServer",
            "metadataCache", "controller", "authorizerPlugin", "credentialProvider", "quotaManagers", "controllerApis",
            "registrationsPublisher", "quorumControllerMetrics", "tokenCache");
        patch(out, SharedServer.class, TO_SERVERS, "raftManager", "loader", "stopForBroker", "stopForController",
            "snapshotEmitter", "controllerServerMetrics", "brokerMetrics");
        patch(out, PreboundSocketFactoryManager.class, MethodDelegation.to(Ports.class), "getOrCreatePortForListener");
        // The request tests ask the broker's config whether to send unreleased versions, which Ottla does not serve.
        patch(out, KafkaConfig.class, FixedValue.value(false), "unstableApiVersionsEnabled");
        // A stand-in is a subclass, so its class must not be final.
        new ByteBuddy().redefine(KafkaRaftClient.class).modifiers(Visibility.PUBLIC).make().saveIn(out);
    }

    private static void patch(File out, Class<?> type, Implementation body, String... methods) throws IOException {
        new ByteBuddy().with(TypeValidation.DISABLED).redefine(type)
            .method(isDeclaredBy(type).and(namedOneOf(methods))).intercept(body).make().saveIn(out);
    }
}
