package io.github.ottla.junit;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Implements {@link OttlaTest}. The cluster is kept in the store of the annotated class. In a Spring test, the
 * application context owns the cluster, and this extension only resolves parameters.
 */
final class OttlaExtension implements ParameterResolver, BeforeEachCallback, AfterEachCallback, AfterAllCallback {
    private static final Namespace NAMESPACE = Namespace.create(OttlaExtension.class);
    /** A name instead of a class, because Spring is optional. */
    private static final String SPRING_EXTENSION = "org.springframework.test.context.junit.jupiter.SpringExtension";

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        if (parameter.getParameter().getType() != Cluster.class) {
            return false;
        }
        // JUnit rejects a parameter that two extensions support.
        return !usesSpring(context) || !SpringParameters.isAutowired(parameter, context);
    }

    @Override
    public Cluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return usesSpring(context) ? SpringParameters.cluster(context) : cluster(context);
    }

    @Override
    public void beforeEach(ExtensionContext context) {
        // A test that connects to a fixed port takes no parameter.
        if (!usesSpring(context)) {
            cluster(context);
        }
    }

    @Override
    public void afterEach(ExtensionContext context) {
        if (usesSpring(context)) {
            return;
        }
        switch (options(annotated(context)).reset()) {
            case DEFAULT -> cluster(context).reset();
            case FULL -> cluster(context).resetFully();
            case OFF -> {}
        }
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
        ExtensionContext owner = annotated(context);
        var options = new TestOptions(options(owner), UnaryOperator.identity());
        return owner.getStore(NAMESPACE)
                .getOrComputeIfAbsent(owner.getUniqueId(), id -> options.start(), Cluster.class);
    }

    /** Returns the context of the innermost class with the annotation. */
    private static ExtensionContext annotated(ExtensionContext context) {
        if (AnnotationSupport.isAnnotated(context.getElement(), OttlaTest.class)) {
            return context;
        }
        return annotated(context.getParent().orElseThrow());
    }

    private static OttlaTest options(ExtensionContext annotated) {
        return AnnotationSupport.findAnnotation(annotated.getElement(), OttlaTest.class).orElseThrow();
    }

    private static boolean usesSpring(ExtensionContext context) {
        if (context.getTestClass().isEmpty()) {
            return false;
        }
        for (Class<?> extension : extensions(context.getRequiredTestClass())) {
            if (extension.getName().equals(SPRING_EXTENSION)) {
                return true;
            }
        }
        return usesSpring(context.getParent().orElseThrow());
    }

    private static List<Class<?>> extensions(Class<?> testClass) {
        List<Class<?>> extensions = new ArrayList<>();
        for (ExtendWith annotation : AnnotationSupport.findRepeatableAnnotations(testClass, ExtendWith.class)) {
            extensions.addAll(List.of(annotation.value()));
        }
        for (Field field : AnnotationSupport.findAnnotatedFields(testClass, RegisterExtension.class)) {
            extensions.add(field.getType());
        }
        return extensions;
    }
}
