package io.github.ottla.junit;

import static org.springframework.core.env.StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME;

import java.util.HashMap;
import java.util.Map;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.Environment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.util.ClassUtils;
import org.springframework.util.ObjectUtils;

/**
 * Gives an application context its own cluster. In a shared one, the listeners of two cached contexts would join the
 * same groups, and take each other's records.
 *
 * <p>This value is part of the key of Spring's context cache, so only classes with equal annotations share a context.
 */
record SpringCustomizer(OttlaTest annotation) implements ContextCustomizer {
    private static final String BEAN_NAME = "ottlaCluster";
    private static final String BROKER_TYPE = "org.springframework.kafka.test.EmbeddedKafkaBroker";
    private static final String CLIENT_PREFIX = "spring.kafka.properties.";
    private static final String REGISTRY_URL = CLIENT_PREFIX + "schema.registry.url";

    static Cluster cluster(ApplicationContext context) {
        return context.getBean(BEAN_NAME, Cluster.class);
    }

    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration config) {
        var parent = (ConfigurableApplicationContext) config.getParentApplicationContext();
        Cluster cluster = parent != null && parent.containsBean(BEAN_NAME) ? share(parent, context) : start(context);
        var source = new MapPropertySource("ottla", properties(cluster, context.getEnvironment()));
        // As with @EmbeddedKafka, these override the application's properties, but not those of the test.
        context.getEnvironment().getPropertySources().addBefore(SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME, source);
    }

    /** The levels of a {@code @ContextHierarchy} are one application, so they use one cluster. */
    private static Cluster share(ConfigurableApplicationContext parent, ConfigurableApplicationContext child) {
        // When the JVM exits, the levels close concurrently. This makes the parent's cluster wait for the child.
        var beans = (DefaultSingletonBeanRegistry) parent.getBeanFactory();
        beans.registerDisposableBean(ObjectUtils.identityToString(child), child::close);
        return cluster(parent);
    }

    private Cluster start(ConfigurableApplicationContext context) {
        var options = new TestOptions(annotation, context.getEnvironment()::resolvePlaceholders);
        var beans = (DefaultSingletonBeanRegistry) context.getBeanFactory();
        Cluster cluster = options.start();
        beans.registerSingleton(BEAN_NAME, cluster);
        // Spring destroys beans in reverse order, so the cluster outlives every client.
        beans.registerDisposableBean(BEAN_NAME, cluster::close);
        if (hasBrokerInterface()) {
            beans.registerSingleton(SpringBroker.BEAN_NAME, new SpringBroker(cluster, options));
        }
        return cluster;
    }

    /** {@code spring-kafka-test} is optional. Before its version 3.1, the type is a class that runs Kafka itself. */
    private static boolean hasBrokerInterface() {
        ClassLoader loader = SpringCustomizer.class.getClassLoader();
        return ClassUtils.isPresent(BROKER_TYPE, loader)
                && ClassUtils.resolveClassName(BROKER_TYPE, loader).isInterface();
    }

    private Map<String, Object> properties(Cluster cluster, Environment environment) {
        Map<String, Object> properties = new HashMap<>();
        properties.put("spring.kafka.bootstrap-servers", cluster.bootstrapServers());
        properties.put("spring.embedded.kafka.brokers", cluster.bootstrapServers());
        properties.put(annotation.bootstrapServersProperty(), cluster.bootstrapServers());
        cluster.clientProperties().forEach((key, value) -> properties.put(CLIENT_PREFIX + key, value));
        cluster.registryUrl().ifPresent(url -> {
            properties.put("ottla.registry-url", url);
            properties.put(REGISTRY_URL, url);
        });
        // Tests that were written for Confluent's mock registry look for the application's schemas in it.
        if (environment.resolvePlaceholders("${" + REGISTRY_URL + "}").startsWith("mock://")) {
            properties.remove(REGISTRY_URL);
        }
        return properties;
    }
}
