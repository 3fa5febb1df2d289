package io.github.ottla.junit;

import java.io.IOException;
import java.io.StringReader;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.Properties;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;

/**
 * The cluster that an annotation describes.
 *
 * @param resolver replaces the placeholders in an attribute
 */
record TestOptions(OttlaTest annotation, UnaryOperator<String> resolver) {
    Cluster start() {
        Cluster.Builder builder = Cluster.builder().nodes(nodes());
        if (Arrays.stream(annotation.ports()).anyMatch(port -> port != 0)) {
            builder.port(firstPort());
        }
        if (annotation.kafkaDefaults()) {
            builder.kafkaDefaults();
        }
        brokerProperties().forEach((key, value) -> builder.properties(key + "=" + value));
        StringJoiner topics = new StringJoiner(",");
        for (String topic : topics()) {
            topics.add(topic + ":" + annotation.partitions() + ":" + nodes());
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

    private int nodes() {
        if (annotation.value() == 1) {
            return annotation.count();
        }
        if (annotation.count() != 1 && annotation.count() != annotation.value()) {
            throw new OttlaException("value and count both give the number of nodes; set only one of them");
        }
        return annotation.value();
    }

    private int firstPort() {
        int first = annotation.ports()[0];
        int[] consecutive = IntStream.range(first, first + nodes()).toArray();
        if (first == 0 || !Arrays.equals(annotation.ports(), consecutive)) {
            throw new OttlaException("ports must have one port for each node, and they must be consecutive");
        }
        return first;
    }

    private Properties brokerProperties() {
        Properties properties = new Properties();
        properties.setProperty("num.partitions", Integer.toString(annotation.partitions()));
        try {
            if (!annotation.brokerPropertiesLocation().isBlank()) {
                Properties file = SpringResources.properties(resolver.apply(annotation.brokerPropertiesLocation()));
                file.forEach((key, value) -> properties.put(key, resolver.apply((String) value)));
            }
            properties.load(new StringReader(resolver.apply(String.join("\n", annotation.brokerProperties()))));
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return properties;
    }
}
