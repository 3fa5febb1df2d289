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
 * {@link #brokerProperties}, {@link #init} and {@link #env} can contain Spring's placeholders.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(OttlaExtension.class)
@Execution(ExecutionMode.SAME_THREAD)
public @interface OttlaTest {
    /** The number of nodes. */
    int count() default 1;

    /** Topics to create, each with a replica on every node. */
    String[] topics() default {};

    /** The number of partitions of the {@link #topics}, and the default of {@code num.partitions}. */
    int partitions() default 2;

    /** Broker properties, each as a line of a properties file: {@code key=value}. */
    String[] brokerProperties() default {};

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
