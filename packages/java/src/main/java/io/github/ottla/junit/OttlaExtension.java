package io.github.ottla.junit;

import java.nio.file.Path;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/** Implements {@link OttlaTest}. The cluster is kept in the store of the annotated class. */
final class OttlaExtension implements ParameterResolver, BeforeEachCallback, AfterAllCallback {
    private static final Namespace NAMESPACE = Namespace.create(OttlaExtension.class);

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == Cluster.class;
    }

    @Override
    public Cluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return cluster(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        cluster(context).reset();
    }

    @Override
    public void afterAll(ExtensionContext context) {
        // A store closes its values by itself only from JUnit 5.13 on.
        Cluster cluster = context.getStore(NAMESPACE).remove(context.getUniqueId(), Cluster.class);
        if (cluster != null) {
            cluster.close();
        }
    }

    private static Cluster cluster(ExtensionContext context) {
        return AnnotationSupport.findAnnotation(context.getElement(), OttlaTest.class)
                .map(options -> context.getStore(NAMESPACE)
                        .getOrComputeIfAbsent(context.getUniqueId(), id -> start(options), Cluster.class))
                .orElseGet(() -> cluster(context.getParent().orElseThrow()));
    }

    private static Cluster start(OttlaTest options) {
        Cluster.Builder builder = Cluster.builder().nodes(options.nodes()).properties(options.properties());
        if (!options.init().isEmpty()) {
            builder.init(Path.of(options.init()));
        }
        if (options.secure()) {
            builder.secure();
        }
        return builder.start();
    }
}
