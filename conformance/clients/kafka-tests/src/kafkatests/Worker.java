package kafkatests;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.apache.kafka.common.test.api.DetectThreadLeak;
import org.apache.kafka.common.utils.Utils;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Reads jobs of the form {@code CLASS METHOD...} from standard input, and runs them on the JUnit Platform. Prints one
 * line per job: its {@link Report} as JSON.
 */
public final class Worker implements TestExecutionListener {
    /** The method is null if the class itself failed, and the error is null if the invocation passed. */
    public record Result(String method, String name, String error, String directory, double seconds) { }

    /** The result of each invocation of a test, and the names of the threads that the job has left running. */
    public record Report(List<Result> results, List<String> leakedThreads) { }

    /** The thread pools that the JDK and the libraries start on first use, and that belong to no test. */
    private static final Pattern SHARED_THREADS =
        Pattern.compile("process reaper|ForkJoinPool|Attach Listener|junit-|scala-|metrics-meter-tick-thread");

    private final List<Result> results = new ArrayList<>();
    private long startedNanos;

    public static void main(String[] args) throws Exception {
        // JUnit does not catch an OutOfMemoryError, and the test's other threads would keep the JVM alive.
        Thread.currentThread().setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        // The tests of the command line tools use both standard streams.
        BufferedReader jobs = new BufferedReader(new InputStreamReader(System.in));
        PrintStream output = System.out;
        System.setIn(InputStream.nullInputStream());
        System.setOut(System.err);
        Launcher launcher = launcher();
        DetectThreadLeak leaks = DetectThreadLeak.of(thread -> !SHARED_THREADS.matcher(thread.getName()).lookingAt());
        for (String line; (line = jobs.readLine()) != null; ) {
            List<String> job = List.of(line.split(" "));
            PostDiscoveryFilter isInJob = test -> FilterResult.includedIf(
                methodOf(TestIdentifier.from(test)).map(method -> job.contains(method.getMethodName())).orElse(true));
            Worker worker = new Worker();
            var request = LauncherDiscoveryRequestBuilder.request().filters(isInJob);
            launcher.execute(request.selectors(DiscoverySelectors.selectClass(job.get(0))).build(), worker);
            Node.killAll();
            List<String> leakedThreads = leaks.newThreads().stream().map(Thread::getName).toList();
            System.err.println("=== leaked threads: " + leakedThreads);
            output.println(new ObjectMapper().writeValueAsString(new Report(worker.results, leakedThreads)));
        }
        Runtime.getRuntime().halt(0);
    }

    /** Returns a launcher without the filter of Kafka's build, which selects tests by their history. */
    static Launcher launcher() {
        var config = LauncherConfig.builder().enablePostDiscoveryFilterAutoRegistration(false);
        return LauncherFactory.create(config.build());
    }

    static Optional<MethodSource> methodOf(TestIdentifier test) {
        return test.getSource().filter(MethodSource.class::isInstance).map(MethodSource.class::cast);
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        startedNanos = System.nanoTime();
        CurrentTest.begin(methodOf(test));
        System.err.println("=== " + test.getUniqueId());
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        boolean hasFailed = result.getStatus() == TestExecutionResult.Status.FAILED;
        boolean isSkipped = result.getStatus() == TestExecutionResult.Status.ABORTED || CurrentTest.isSkipped();
        if (test.isTest() ? isSkipped : !hasFailed) {
            return;
        }
        String error = CurrentTest.describeFailure(result.getThrowable().orElse(null));
        results.add(new Result(methodOf(test).map(MethodSource::getMethodName).orElse(null), test.getDisplayName(),
            error, CurrentTest.directory().toString(), (System.nanoTime() - startedNanos) / 1e9));
        if (hasFailed && !CurrentTest.sharesNodes()) {
            // The test kit does not stop a cluster that has failed to start. Its nodes would disturb the next tests.
            Utils.closeQuietly(Node::killAll, "the nodes");
        }
    }
}
