package io.github.ottla.junit;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Locale;

/** Finds the ottla binary. */
final class Binary {
    private static Path extracted;

    private Binary() {}

    static synchronized String path() throws IOException {
        String override = System.getenv("OTTLA_BINARY");
        if (override != null && !override.isEmpty()) {
            return override;
        }
        if (extracted == null) {
            extracted = extract(classifier());
        }
        return extracted.toString();
    }

    private static Path extract(String classifier) throws IOException {
        try (InputStream binary = Binary.class.getResourceAsStream("/META-INF/native/" + classifier + "/ottla")) {
            if (binary == null) {
                throw new OttlaException("the ottla binary is not on the class path. Add a second dependency on"
                        + " io.github.ottla:ottla-junit with the classifier " + classifier + ", or set OTTLA_BINARY to"
                        + " the path of a binary. The classifiers are linux-x86_64, linux-aarch_64 and osx-aarch_64");
            }
            Path path = Files.createTempFile("ottla-", "");
            path.toFile().deleteOnExit();
            try (OutputStream file = Files.newOutputStream(path)) {
                binary.transferTo(file);
            }
            return Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwx------"));
        }
    }

    /** Names the platform as os-maven-plugin and Gradle's osdetector do. */
    private static String classifier() {
        String os = System.getProperty("os.name").toLowerCase(Locale.ROOT).replace("mac os x", "osx");
        return os + "-" + System.getProperty("os.arch").replace("amd64", "x86_64").replace("aarch64", "aarch_64");
    }
}
