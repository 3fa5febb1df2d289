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
 * Starts one cluster for a test class and its nested classes, and resets it before each test. Constructors and methods
 * receive it as a parameter of type {@link Cluster}. Because the tests share the cluster, they do not run in parallel.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(OttlaExtension.class)
@Execution(ExecutionMode.SAME_THREAD)
public @interface OttlaTest {
    /** The number of nodes. */
    int nodes() default 1;

    /** A JSON file with topics, schemas and records, relative to the working directory. */
    String init() default "";

    /** Broker properties, each as {@code key=value}. */
    String[] properties() default {};

    /** Whether to require TLS, a login and ACLs. */
    boolean secure() default false;
}
