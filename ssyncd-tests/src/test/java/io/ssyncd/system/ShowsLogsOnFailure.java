package io.ssyncd.system;

import io.ssyncd.testkit.DaemonCluster;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.LifecycleMethodExecutionExceptionHandler;
import org.junit.jupiter.api.extension.TestExecutionExceptionHandler;
import org.opentest4j.TestAbortedException;

/**
 * Attaches the status and logs of all test clusters to a test failure, so that they appear in the
 * build output and reports. Also covers failures in setup and teardown methods.
 */
public final class ShowsLogsOnFailure
    implements TestExecutionExceptionHandler, LifecycleMethodExecutionExceptionHandler {

  /** Carries the daemons' status and logs as a suppressed exception of the test failure. */
  private static final class DaemonLogs extends Exception {
    private static final long serialVersionUID = 1;

    private DaemonLogs(String description) {
      super(description, null, false, false);
    }
  }

  @Override
  public void handleTestExecutionException(ExtensionContext context, Throwable failure)
      throws Throwable {
    throw withLogs(failure);
  }

  @Override
  public void handleBeforeAllMethodExecutionException(ExtensionContext context, Throwable failure)
      throws Throwable {
    throw withLogs(failure);
  }

  @Override
  public void handleBeforeEachMethodExecutionException(ExtensionContext context, Throwable failure)
      throws Throwable {
    throw withLogs(failure);
  }

  @Override
  public void handleAfterEachMethodExecutionException(ExtensionContext context, Throwable failure)
      throws Throwable {
    throw withLogs(failure);
  }

  /**
   * Attaches the logs, unless the test was skipped or the message already contains them, as it does
   * after a timed-out wait.
   */
  private static Throwable withLogs(Throwable failure) {
    boolean shown =
        String.valueOf(failure.getMessage()).contains(DaemonCluster.MEMBER_HEADING_PREFIX);
    if (!shown && !(failure instanceof TestAbortedException)) {
      failure.addSuppressed(new DaemonLogs(DaemonCluster.describeAllClustersInJvm()));
    }
    return failure;
  }
}
