package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.ExternalCommand;
import java.util.List;

/**
 * Sends SIGSTOP and SIGCONT, which {@link ProcessHandle} cannot send. A process that has exited is
 * ignored.
 */
public final class Signals {
  private Signals() {}

  public static void suspend(ProcessHandle process) {
    send("-STOP", process);
  }

  public static void resume(ProcessHandle process) {
    send("-CONT", process);
  }

  private static void send(String signal, ProcessHandle process) {
    ExternalCommand.ExitCodeAndOutput result =
        ExternalCommand.run(List.of("kill", signal, Long.toString(process.pid())));
    if (process.isAlive()) {
      result.assertSuccess();
    }
  }
}
