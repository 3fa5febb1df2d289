package io.github.ottla.junit;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Starts one cluster for a test class and its nested classes, and resets it after each test. Constructors and methods
 * receive it as a parameter of type {@link Cluster}. Because the tests share the cluster, they do not run in parallel.
 *
 * <p>In a Spring test, it replaces {@code @EmbeddedKafka}, whose attribute names and defaults it has. The cluster is
 * then a bean that lives as long as its application context, and the context's properties point at it. {@link #topics},
 * {@link #brokerProperties}, {@link #brokerPropertiesLocation}, {@link #init} and {@link #env} can contain Spring's
 * placeholders.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(OttlaExtension.class)
@Execution(ExecutionMode.SAME_THREAD)
public @interface OttlaTest {
    /** The number of nodes. */
    int count() default 1;

    /** Another name for {@link #count}. */
    int value() default 1;

    /** The Kafka port of each node. They must be consecutive, or 0 for free ports. */
    int[] ports() default {0};

    /** Topics to create, each with a replica on every node. */
    String[] topics() default {};

    /** The number of partitions of the {@link #topics}, and the default of {@code num.partitions}. */
    int partitions() default 2;

    /** Broker properties, each as a line of a properties file: {@code key=value}. */
    String[] brokerProperties() default {};

    /**
     * A properties file, as a Spring resource such as {@code classpath:broker.properties}. {@link #brokerProperties}
     * override it. Needs {@code spring-core}.
     */
    String brokerPropertiesLocation() default "";

    /** Whether the broker properties that are not set have Apache Kafka's defaults instead of Ottla's. */
    boolean kafkaDefaults() default false;

    /** A Spring property that receives the bootstrap servers. The default one always does. */
    String bootstrapServersProperty() default "spring.kafka.bootstrap-servers";

    /** A YAML or JSON file with topics, schemas and records, relative to the working directory. */
    String init() default "";

    /** Whether to require TLS, a login and ACLs. */
    boolean secure() default false;

    /** Environment variables of the nodes, each as {@code NAME=value}. See {@link Cluster.Builder#env}. */
    String[] env() default {};

    /** What to remove after each test. */
    Reset reset() default Reset.DEFAULT;

    /** Has no effect. The nodes stop together, and {@link Cluster#stopNode} always shuts one down gracefully. */
    boolean controlledShutdown() default false;

    /** Has no effect. Ottla always uses KRaft. */
    boolean kraft() default false;

    /** Has no effect. The start waits until the topics exist. */
    int adminTimeout() default 10;

    /** Has no effect, because there is no ZooKeeper. */
    int zookeeperPort() default 0;

    /** Has no effect, because there is no ZooKeeper. */
    int zkConnectionTimeout() default 18_000;

    /** Has no effect, because there is no ZooKeeper. */
    int zkSessionTimeout() default 18_000;

    /** What to remove after each test. */
    enum Reset {
        /** Rules and records, as by {@link Cluster#reset}. Clients can stay open. */
        DEFAULT,
        /** Everything, as by {@link Cluster#resetFully}. A Spring test also gets a new application context. */
        FULL,
        /** Nothing. */
        OFF
    }
}
