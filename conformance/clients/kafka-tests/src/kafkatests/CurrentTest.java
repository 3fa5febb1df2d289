package kafkatests;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.regex.Pattern;
import org.apache.kafka.common.KafkaException;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.opentest4j.TestAbortedException;

/** What the harness knows about the running test. A worker runs one test at a time. */
public final class CurrentTest implements InvocationInterceptor {
    /** The stack frames outside Kafka's test classes. */
    private static final Pattern OTHER_FRAMES = Pattern.compile("\tat (?!(org.apache.)?kafka\\..*Test[.$]).*\n");
    private static final Set<String> HINTS = new ConcurrentSkipListSet<>();
    private static final Set<String> CRASHES = new ConcurrentSkipListSet<>();
    private static volatile Path directory;
    private static volatile boolean isRequestTest;
    private static volatile boolean hasReturned;
    private static volatile boolean isSkipped;
    private static Path classDirectory;
    private static int count;

    static void begin(Optional<MethodSource> test) {
        directory = Path.of(++count + "-" + test.map(MethodSource::getMethodName).orElse("class")).toAbsolutePath();
        if (test.isEmpty()) {
            classDirectory = directory;
        } else if (Files.exists(classDirectory)) {
            // The tests of this class share the nodes that it has started.
            directory = classDirectory;
        }
        isRequestTest = test.filter(it -> it.getClassName().startsWith("kafka.server.")).isPresent();
        hasReturned = isSkipped = false;
        HINTS.clear();
        CRASHES.clear();
    }

    /** The directory for the properties and logs of the test's nodes. It exists once a node has started. */
    static Path directory() {
        return directory;
    }

    /** Whether the nodes belong to the class, so that its next test needs them too. */
    static boolean sharesNodes() {
        return directory.equals(classDirectory);
    }

    /** Whether the test belongs to those that send raw requests, instead of using a client. */
    static boolean isRequestTest() {
        return isRequestTest;
    }

    /** Whether the test method has returned, so that only its teardown remains. */
    static boolean hasReturned() {
        return hasReturned;
    }

    /** Returns an exception whose message is part of the test's failure, even if the test catches the exception. */
    static KafkaException explain(String message) {
        HINTS.add(message);
        return new KafkaException(message);
    }

    /** Fails the test, even if its assertions hold. */
    static void reportCrash(String message) {
        CRASHES.add(message);
    }

    /** Returns an exception that ends this invocation of the test, which then counts neither as passed nor failed. */
    static TestAbortedException skip(String reason) {
        isSkipped = true;
        return new TestAbortedException(reason);
    }

    static boolean isSkipped() {
        return isSkipped;
    }

    /** Returns the description of the test's failure, or null if it has passed. */
    static String describeFailure(Throwable error) {
        if (error == null && CRASHES.isEmpty()) {
            return null;
        }
        StringWriter text = new StringWriter();
        PrintWriter writer = new PrintWriter(text);
        CRASHES.forEach(writer::println);
        HINTS.forEach(writer::println);
        if (error != null) {
            error.printStackTrace(writer);
        }
        return OTHER_FRAMES.matcher(text.toString()).replaceAll("");
    }

    @Override
    public void interceptTestMethod(
        Invocation<Void> test, ReflectiveInvocationContext<Method> method, ExtensionContext context
    ) throws Throwable {
        try {
            test.proceed();
        } finally {
            hasReturned = true;
        }
    }

    @Override
    public void interceptTestTemplateMethod(
        Invocation<Void> test, ReflectiveInvocationContext<Method> method, ExtensionContext context
    ) throws Throwable {
        interceptTestMethod(test, method, context);
    }
}
