package io.ssyncd.testkit.report;

import java.time.Instant;
import org.junit.jupiter.api.ClassTemplate;
import org.junit.jupiter.api.extension.ConditionEvaluationResult;
import org.junit.jupiter.api.extension.ExecutionCondition;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Starts no test after {@code -Dssyncd.deadline}, in seconds since the epoch. {@code ./run-tests
 * ci} keeps its time limit this way, because a killed test would lose its result and leave its
 * daemons and namespaces behind.
 */
public final class DeadlineCondition implements ExecutionCondition {
  @Override
  public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
    long deadline =
        context.getConfigurationParameter("ssyncd.deadline", Long::valueOf).orElse(Long.MAX_VALUE);
    return Instant.now().getEpochSecond() < deadline || isClassTemplate(context)
        ? ConditionEvaluationResult.enabled("Time remains")
        : ConditionEvaluationResult.disabled(TestSummary.LEFT_OUT);
  }

  /**
   * A parameterized class has no tests until it is invoked, so Surefire would report no reason for
   * skipping it. Its tests are skipped instead.
   */
  private static boolean isClassTemplate(ExtensionContext context) {
    return AnnotationSupport.isAnnotated(context.getElement(), ClassTemplate.class);
  }
}
