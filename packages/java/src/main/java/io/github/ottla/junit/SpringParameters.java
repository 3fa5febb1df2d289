package io.github.ottla.junit;

import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/** The calls from {@link OttlaExtension} to Spring. They are apart so that the extension loads without Spring. */
final class SpringParameters {
    private SpringParameters() {}

    static boolean isAutowired(ParameterContext parameter, ExtensionContext context) {
        return new SpringExtension().supportsParameter(parameter, context);
    }

    static Cluster cluster(ExtensionContext context) {
        return SpringCustomizer.cluster(SpringExtension.getApplicationContext(context));
    }
}
