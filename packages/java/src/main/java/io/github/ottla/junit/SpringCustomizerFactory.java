package io.github.ottla.junit;

import java.util.List;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Finds {@link OttlaTest} on a Spring test. Spring loads it from {@code META-INF/spring.factories}. */
final class SpringCustomizerFactory implements ContextCustomizerFactory {
    @Override
    public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> configs) {
        OttlaTest annotation = TestContextAnnotationUtils.findMergedAnnotation(testClass, OttlaTest.class);
        return annotation == null ? null : new SpringCustomizer(annotation);
    }
}
