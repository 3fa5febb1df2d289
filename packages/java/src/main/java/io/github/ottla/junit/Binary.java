package io.github.ottla.junit;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds the ottla binary. */
final class Binary {
    // The values are the names that os-maven-plugin and Gradle's osdetector use.
    private static final Map<String, String> SYSTEMS = Map.of("Linux", "linux", "Mac OS X", "osx");
    private static final Map<String, String> ARCHITECTURES =
            Map.of("amd64", "x86_64", "x86_64", "x86_64", "aarch64", "aarch_64");
    private static final String PREFIX = "ottla-junit-";
    /** The name of an extracted binary has the process id of its JVM, and then a random number. */
    private static final Pattern NAME = Pattern.compile(PREFIX + "(\\d{1,10})-\\d+");

    private static Path extracted;

    private Binary() {}

    static synchronized String path() throws IOException {
        String override = System.getenv("OTTLA_BINARY");
        if (override != null && !override.isEmpty()) {
            return override;
        }

        Optional<String> classifier = classifier();
        Optional<URL> packaged =
                classifier.map(name -> Binary.class.getResource("/META-INF/native/" + name + "/ottla"));
        if (packaged.isEmpty()) {
            return findOnPath().orElseThrow(() -> notFound(classifier)).toString();
        }

        // A JVM in another container may have taken the file for an abandoned one.
        if (extracted == null || !Files.exists(extracted)) {
            extracted = extract(packaged.get());
        }
        return extracted.toString();
    }

    private static Optional<Path> findOnPath() {
        for (String directory : System.getenv().getOrDefault("PATH", "").split(File.pathSeparator)) {
            File candidate = new File(directory.isEmpty() ? "." : directory, "ottla");
            if (candidate.isFile() && candidate.canExecute()) {
                return Optional.of(candidate.toPath().toAbsolutePath());
            }
        }
        return Optional.empty();
    }

    private static OttlaException notFound(Optional<String> classifier) {
        String message = "no ottla binary is on the class path or on the PATH. Install Ottla, which runs on Linux, on"
                + " macOS and in WSL 2 on Windows. You can also run the container image in test mode and call"
                + " Cluster.attach, or set OTTLA_BINARY to the path of a binary";
        if (classifier.isPresent()) {
            message += ". If you have built the packages with binaries, add a second dependency on"
                    + " io.github.ottla:ottla-junit with the classifier " + classifier.get() + ", which has this"
                    + " platform's";
        }
        return new OttlaException(message);
    }

    private static Path extract(URL resource) throws IOException {
        try (InputStream binary = resource.openStream()) {
            Path path = Files.createTempFile(PREFIX + ProcessHandle.current().pid() + "-", "");
            path.toFile().deleteOnExit();
            removeAbandoned(path.getParent());
            Files.setPosixFilePermissions(path, PosixFilePermissions.fromString("rwx------"));
            if (!Files.isExecutable(path)) {
                throw new OttlaException("cannot run programs in " + path.getParent() + ", which may be mounted with"
                        + " noexec. Set java.io.tmpdir to another directory, or OTTLA_BINARY to the path of a binary");
            }
            try (OutputStream file = Files.newOutputStream(path)) {
                binary.transferTo(file);
            }
            return path;
        }
    }

    /** Removes the binaries that killed JVMs have left behind. It is no error if one belongs to another user. */
    private static void removeAbandoned(Path directory) {
        File[] files = directory.toFile().listFiles();
        if (files == null) {
            return;
        }
        for (File file : files) {
            Matcher name = NAME.matcher(file.getName());
            if (name.matches() && ProcessHandle.of(Long.parseLong(name.group(1))).isEmpty()) {
                file.delete();
            }
        }
    }

    /** Returns nothing on a platform for which no package has a binary. */
    private static Optional<String> classifier() throws IOException {
        String system = System.getProperty("os.name");
        String architecture = System.getProperty("os.arch");
        if (!SYSTEMS.containsKey(system) || !ARCHITECTURES.containsKey(architecture)) {
            return Optional.empty();
        }
        String classifier = SYSTEMS.get(system) + "-" + ARCHITECTURES.get(architecture);
        return Optional.of(system.equals("Linux") && usesMusl() ? classifier + "-musl" : classifier);
    }

    /** Looks at what this JVM has loaded, because a system with glibc can have musl installed too. */
    private static boolean usesMusl() throws IOException {
        return Files.readString(Path.of("/proc/self/maps"), ISO_8859_1).contains("/ld-musl-");
    }
}
