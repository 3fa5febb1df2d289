package io.github.ottla.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** A process of {@code ottla start --test}. */
final class OttlaProcess {
    private static final long STOP_TIMEOUT_SECONDS = 30;
    /** Other variables are the application's, and those named {@code KAFKA_*} would configure the nodes. */
    private static final Set<String> INHERITED_VARIABLES =
            Set.of("PATH", "TMPDIR", "LD_LIBRARY_PATH", "RUST_BACKTRACE");

    private final Process process;
    private final InputStream logFile;
    private final ByteArrayOutputStream log = new ByteArrayOutputStream();
    private boolean isLogComplete;

    OttlaProcess(List<String> args, Map<String, String> env) throws IOException {
        List<String> command = new ArrayList<>(List.of(Binary.path(), "start", "--test"));
        command.addAll(args);
        ProcessBuilder builder = new ProcessBuilder(command);
        builder.environment().keySet().retainAll(INHERITED_VARIABLES);
        builder.environment().putAll(env);
        // A pipe would block the nodes once it is full.
        Path path = Files.createTempFile("ottla-", ".log");
        try {
            process = builder.redirectError(path.toFile()).start();
            logFile = Files.newInputStream(path);
        } finally {
            Files.delete(path);
        }
    }

    /** Returns the line that the process prints when it is ready. */
    String readyLine() throws IOException {
        try (BufferedReader stdout = process.inputReader(UTF_8)) {
            String line = stdout.readLine();
            if (line == null) {
                int status = process.onExit().join().exitValue();
                throw new OttlaException("ottla exited with status " + status + " before it was ready:\n" + log());
            }
            if (!line.startsWith("{")) {
                throw new OttlaException("ottla printed `" + line + "` instead of its addresses; check OTTLA_BINARY");
            }
            return line;
        }
    }

    synchronized String log() {
        try {
            if (!isLogComplete) {
                logFile.transferTo(log);
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return log.toString(UTF_8);
    }

    void stop() {
        process.destroy();
        process.onExit().completeOnTimeout(process, STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS).join();
        process.destroyForcibly().onExit().join();
        closeLog();
    }

    private synchronized void closeLog() {
        if (isLogComplete) {
            return;
        }
        isLogComplete = true;
        try (logFile) {
            logFile.transferTo(log);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }
}
