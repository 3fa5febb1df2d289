package io.github.ottla.junit;

import java.io.IOException;
import java.util.Properties;
import org.springframework.core.io.DefaultResourceLoader;
import org.springframework.core.io.support.PropertiesLoaderUtils;

/** The calls from {@link TestOptions} to Spring. They are apart so that the options load without Spring. */
final class SpringResources {
    private SpringResources() {}

    static Properties properties(String location) throws IOException {
        return PropertiesLoaderUtils.loadProperties(new DefaultResourceLoader().getResource(location));
    }
}
