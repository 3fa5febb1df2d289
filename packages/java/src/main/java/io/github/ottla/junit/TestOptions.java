package io.github.ottla.junit;

import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.Properties;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.UnaryOperator;

/**
 * The cluster that an annotation describes.
 *
 * @param resolver replaces the placeholders in an attribute
 */
record TestOptions(OttlaTest annotation, UnaryOperator<String> resolver) {
    Cluster start() {
        Cluster.Builder builder = Cluster.builder().nodes(annotation.count());
        brokerProperties().forEach((key, value) -> builder.properties(key + "=" + value));
        StringJoiner topics = new StringJoiner(",");
        for (String topic : topics()) {
            topics.add(topic + ":" + annotation.partitions() + ":" + annotation.count());
        }
        builder.env("KAFKA_CREATE_TOPICS", topics.toString());
        for (String variable : annotation.env()) {
            String[] parts = resolver.apply(variable).split("=", 2);
            if (parts.length != 2) {
                throw new OttlaException("the entry \"" + variable + "\" of env is not NAME=value");
            }
            builder.env(parts[0], parts[1]);
        }
        if (!annotation.init().isEmpty()) {
            builder.init(Path.of(resolver.apply(annotation.init())));
        }
        if (annotation.secure()) {
            builder.secure();
        }
        return builder.start();
    }

    Set<String> topics() {
        Set<String> topics = new LinkedHashSet<>();
        for (String topic : annotation.topics()) {
            topics.add(resolver.apply(topic));
        }
        return topics;
    }

    private Properties brokerProperties() {
        Properties properties = new Properties();
        properties.setProperty("num.partitions", Integer.toString(annotation.partitions()));
        try {
            properties.load(new StringReader(resolver.apply(String.join("\n", annotation.brokerProperties()))));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return properties;
    }
}
