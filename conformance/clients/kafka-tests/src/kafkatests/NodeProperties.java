package kafkatests;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.TreeMap;
import java.util.stream.Collectors;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.KafkaPrincipalBuilder;
import org.apache.kafka.common.security.auth.PlaintextAuthenticationContext;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.common.security.plain.PlainLoginModule;
import org.apache.kafka.common.utils.Utils;
import scala.jdk.javaapi.CollectionConverters;

/** Translates the configuration of a test's server into the properties of an Ottla process. */
final class NodeProperties {
    /** The listener and the super user with which the harness changes ACLs. */
    static final String LISTENER = "HARNESS";
    static final String USER = "harness";
    /** The name under which the port of the metrics is reserved. */
    static final String HTTP = "HTTP_ENDPOINT";

    final Properties properties = new Properties();
    final List<Relay> relays = new ArrayList<>();
    private final Node node;
    private final KafkaConfig config;
    private final Map<String, String> protocols = new TreeMap<>();

    NodeProperties(Node node) throws Exception {
        this.node = node;
        config = node.config();
        config.originals().forEach((name, value) -> properties.compute(name, (key, old) -> text(value)));
        if (properties.getProperty("principal.builder.class", "").endsWith("BuilderReturningAuthorized")) {
            // This builder returns the default principal, and the authorizer that goes with it allows it everything.
            properties.remove("principal.builder.class");
            properties.remove("authorizer.class.name");
        }
        properties.compute("ottla.jaas.file", (key, old) -> System.getProperty("java.security.auth.login.config"));
        if (!node.hasRole("broker")) {
            properties.put("log.dirs", config.metadataLogDir());
        }
        setListeners();
        setVoters();
        properties.putAll(Map.of(
            "ottla.http.listener", "localhost:" + node.reservePort(HTTP, 0),
            "ottla.http.security.protocol", "PLAINTEXT",
            "ottla.http.anonymous.access", "metrics",
            "ottla.defaults", "kafka",
            // Tests list the reassignments, and would find those that add replicas to __consumer_offsets.
            "ottla.offsets.topic.auto.replication.enable", "false",
            // Tests list the topics, and would find the registry's.
            "ottla.registry.enable", "false"));
        if (!CurrentTest.isRequestTest()) {
            // Only the request tests expect Kafka's intervals in the responses, and the others finish sooner.
            properties.put("ottla.group.rebalance.heartbeat.interval.ms", "500");
        }
    }

    private static String text(Object value) {
        if (value instanceof Password password) {
            return password.value();
        }
        if (value instanceof Collection<?> list) {
            return list.stream().map(NodeProperties::text).collect(Collectors.joining(","));
        }
        return value instanceof Class<?> type ? type.getName() : Objects.toString(value, null);
    }

    /** Replaces port 0 with real ports, and adds the listeners that stand in for plugins. */
    private void setListeners() throws Exception {
        config.effectiveListenerSecurityProtocolMap().forEach((name, it) -> protocols.put(name.value(), it.name));
        KafkaPrincipalBuilder builder = takePrincipalBuilder();
        List<String> listeners = new ArrayList<>();
        for (Endpoint endpoint : CollectionConverters.asJava(config.listeners())) {
            String name = endpoint.listener();
            int port = node.reservePort(name, endpoint.port());
            boolean isRelayed = builder != null && !config.controllerListenerNames().contains(name);
            listeners.add(name + "://localhost:" + (isRelayed ? addRelay(name, port, builder) : port));
        }
        List<String> advertised = new ArrayList<>();
        for (Endpoint endpoint : CollectionConverters.asJava(config.effectiveAdvertisedBrokerListeners())) {
            advertised.add("%s://%s:%d".formatted(endpoint.listener(), Objects.toString(endpoint.host(), "localhost"),
                endpoint.port() == 0 ? node.port(endpoint.listener()) : endpoint.port()));
        }
        // In the OAuth tests, brokers log in with unsigned tokens, which Ottla rejects.
        boolean usesOAuth = config.saslMechanismInterBrokerProtocol().equals("OAUTHBEARER");
        boolean replacesBrokerLogin = builder != null || usesOAuth;
        if (node.hasRole("broker") && (node.hasAuthorizer() || replacesBrokerLogin)) {
            String listener = LISTENER + "://localhost:" + node.reservePort(LISTENER, 0);
            listeners.add(listener);
            advertised.add(listener);
            requireLogin(LISTENER, USER);
            if (replacesBrokerLogin) {
                properties.remove("security.inter.broker.protocol");
                properties.put("inter.broker.listener.name", LISTENER);
                properties.put("sasl.mechanism.inter.broker.protocol", "PLAIN");
            }
        }
        if (node.hasAuthorizer()) {
            properties.merge("super.users", "User:" + USER, (theirs, ours) -> theirs + ";" + ours);
        }
        properties.put("listeners", String.join(",", listeners));
        if (node.hasRole("broker")) {
            properties.put("advertised.listeners", String.join(",", advertised));
        }
    }

    /** Removes and returns the principal builder if relays can replace it. The nodes then log in as the super user. */
    private KafkaPrincipalBuilder takePrincipalBuilder() throws ReflectiveOperationException {
        boolean isPlaintext = config.listeners().forall(it -> it.securityProtocol() == SecurityProtocol.PLAINTEXT);
        if (!isPlaintext || !node.hasAuthorizer() || !properties.containsKey("principal.builder.class")) {
            return null;
        }
        config.controllerListenerNames().forEach(name -> requireLogin(name, USER));
        properties.put("sasl.mechanism.controller.protocol", "PLAIN");
        return Utils.newInstance((String) properties.remove("principal.builder.class"), KafkaPrincipalBuilder.class);
    }

    /** Puts a relay on the listener's port, and returns the port for Ottla. */
    private int addRelay(String listener, int port, KafkaPrincipalBuilder builder) {
        var principal = builder.build(new PlaintextAuthenticationContext(InetAddress.getLoopbackAddress(), listener));
        if (!principal.getPrincipalType().equals(KafkaPrincipal.USER_TYPE)) {
            throw CurrentTest.explain("needs a custom principal type");
        }
        Relay relay = new Relay(port, node.reservePort(listener + "_BEHIND_RELAY", 0), principal.getName());
        relays.add(relay);
        requireLogin(listener, relay.user());
        return relay.to();
    }

    private void requireLogin(String listener, String user) {
        String prefix = ListenerName.normalised(listener).configPrefix();
        protocols.put(listener, "SASL_PLAINTEXT");
        properties.put("listener.security.protocol.map", Utils.mkString(protocols, "", "", ":", ","));
        properties.put(prefix + "sasl.enabled.mechanisms", "PLAIN");
        properties.put(prefix + "plain.sasl.jaas.config", PlainLoginModule.class.getName()
            + " required username=\"%s\" password=\"%s\" user_%1$s=\"%2$s\";".formatted(user, Relay.PASSWORD));
    }

    /** The Scala harness leaves port 0 in the property, and passes the controller's address in memory. */
    private void setVoters() throws Exception {
        if (properties.getProperty("controller.quorum.voters", "").endsWith(":0")) {
            properties.put("controller.quorum.voters", node.hasRole("controller")
                ? node.id() + "@localhost:" + node.port(config.controllerListenerNames().get(0))
                : node.shared.controllerQuorumVotersFuture().get().entrySet().stream()
                    .map(it -> it.getKey() + "@localhost:" + it.getValue().getPort()).collect(Collectors.joining(",")));
        }
    }
}
