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
        OttlaTest annotation = TestContextAnnotationUtils.findMergedAnnotation(test.getTestClass(), OttlaTest.class);
        if (annotation == null || annotation.reset() == OttlaTest.Reset.OFF || !test.hasApplicationContext()) {
            return;
        }
        SpringCustomizer.cluster(test.getApplicationContext()).reset();
        if (annotation.reset() == OttlaTest.Reset.FULL) {
            // The context's open clients would not survive Cluster.resetFully, so replace them with the cluster.
            test.markApplicationContextDirty(HierarchyMode.EXHAUSTIVE);
            test.setAttribute(DependencyInjectionTestExecutionListener.REINJECT_DEPENDENCIES_ATTRIBUTE, true);
        }
    }
}
