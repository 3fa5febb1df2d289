package io.github.ottla.junit;

import org.springframework.test.annotation.DirtiesContext.HierarchyMode;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.test.context.support.AbstractTestExecutionListener;
import org.springframework.test.context.support.DependencyInjectionTestExecutionListener;
import org.springframework.test.context.support.DirtiesContextTestExecutionListener;

/** Resets the cluster after each Spring test. Spring loads it from {@code META-INF/spring.factories}. */
final class SpringResetListener extends AbstractTestExecutionListener {
    /** Runs just before {@code @DirtiesContext}, so that no rule or stopped node blocks the clients' shutdown. */
    @Override
    public int getOrder() {
        return new DirtiesContextTestExecutionListener().getOrder() + 1;
    }

    @Override
    public void afterTestMethod(TestContext test) {
        OttlaTest annotation = annotation(test);
        if (annotation == null || annotation.reset() == OttlaTest.Reset.OFF || !test.hasApplicationContext()) {
            return;
        }

        Cluster cluster = SpringCustomizer.cluster(test.getApplicationContext());
        if (!cluster.isClosed()) {
            cluster.reset();
        }
        // The context's open clients would not survive Cluster.resetFully, so replace them with the cluster.
        if (cluster.isClosed() || annotation.reset() == OttlaTest.Reset.FULL) {
            discardContext(test);
        }
    }

    /** Keeps the next class from getting a cached context whose cluster an {@code @AfterAll} method has stopped. */
    @Override
    public void afterTestClass(TestContext test) {
        if (annotation(test) != null
                && test.hasApplicationContext()
                && SpringCustomizer.cluster(test.getApplicationContext()).isClosed()) {
            discardContext(test);
        }
    }

    private static OttlaTest annotation(TestContext test) {
        return TestContextAnnotationUtils.findMergedAnnotation(test.getTestClass(), OttlaTest.class);
    }

    private static void discardContext(TestContext test) {
        test.markApplicationContextDirty(HierarchyMode.EXHAUSTIVE);
        test.setAttribute(DependencyInjectionTestExecutionListener.REINJECT_DEPENDENCIES_ATTRIBUTE, true);
    }
}
