package io.ssyncd.daemon.systemd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.ssyncd.testkit.SystemdSocket;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the sd_notify messages against a socket that simulates systemd. */
class SystemdNotifierTest {
  private static final SystemdNotifier.DaemonStatusReport STARTS =
      new SystemdNotifier.DaemonStatusReport(false, true, "reading");
  private static final SystemdNotifier.DaemonStatusReport RUNS =
      new SystemdNotifier.DaemonStatusReport(true, true, "follows lb1\n\u001b[m");
  private static final SystemdNotifier.DaemonStatusReport HANGS =
      new SystemdNotifier.DaemonStatusReport(true, false, "stands still");

  @TempDir Path directory;

  @Test
  void notifiesSystemdOfStartReadinessAndStop() throws Exception {
    Path socket = directory.resolve("notify");
    try (SystemdSocket notifySocket = new SystemdSocket(socket.toString());
        SystemdNotifier systemd =
            SystemdNotifier.start(Map.of("NOTIFY_SOCKET", socket.toString()))) {
      assertThat(notifySocket.receive())
          .containsExactly("EXTEND_TIMEOUT_USEC=30000000", "STATUS=starting");
      systemd.setStatusSupplier(() -> RUNS);
      assertThat(notifySocket.receiveUntilDatagramContains("READY=1"))
          .containsExactly("READY=1", "STATUS=follows lb1\\x0a\\x1b[m");
      systemd.notifyStopping();
      assertThat(notifySocket.receiveUntilDatagramContains("STOPPING=1"))
          .contains("STATUS=stopping");
    }
  }

  /** A service manager in a container may use a socket in the abstract namespace. */
  @Test
  void supportsAbstractNotifySocket() throws Exception {
    String name = "ssyncd-test-" + ProcessHandle.current().pid() + "-" + System.nanoTime();
    try (SystemdSocket notifySocket = new SystemdSocket("@" + name);
        SystemdNotifier systemd = SystemdNotifier.start(Map.of("NOTIFY_SOCKET", "@" + name))) {
      systemd.setStatusSupplier(() -> RUNS);
      assertThat(notifySocket.receiveUntilDatagramContains("READY=1")).isNotEmpty();
    }
  }

  @Test
  void sendsWatchdogPingsOnlyWhileDaemonIsAlive() throws Exception {
    Path socket = directory.resolve("notify");
    AtomicReference<SystemdNotifier.DaemonStatusReport> now = new AtomicReference<>(RUNS);
    Map<String, String> environment =
        Map.of("NOTIFY_SOCKET", socket.toString(), "WATCHDOG_USEC", "40000");
    try (SystemdSocket notifySocket = new SystemdSocket(socket.toString());
        SystemdNotifier systemd = SystemdNotifier.start(environment)) {
      systemd.setStatusSupplier(now::get);
      assertThat(notifySocket.receiveUntilDatagramContains("READY=1")).contains("WATCHDOG=1");
      assertThat(notifySocket.receive()).containsExactly("WATCHDOG=1");
      now.set(HANGS);
      assertThat(notifySocket.receiveUntilDatagramContains("STATUS=stands still"))
          .containsExactly("STATUS=stands still");
      now.set(RUNS);
      assertThat(notifySocket.receive()).contains("WATCHDOG=1");
    }
  }

  /**
   * A child process inherits the service's environment, including WATCHDOG_PID, but must not send
   * watchdog pings.
   */
  @Test
  void ignoresWatchdogMeantForAnotherPid() throws Exception {
    Path socket = directory.resolve("notify");
    Map<String, String> environment =
        Map.of("NOTIFY_SOCKET", socket.toString(), "WATCHDOG_USEC", "40000", "WATCHDOG_PID", "1");
    try (SystemdSocket notifySocket = new SystemdSocket(socket.toString());
        SystemdNotifier systemd = SystemdNotifier.start(environment)) {
      systemd.setStatusSupplier(() -> RUNS);
      assertThat(notifySocket.receiveUntilDatagramContains("READY=1")).doesNotContain("WATCHDOG=1");
    }
  }

  @Test
  void toleratesMissingOrUnreachableNotifySocket() {
    for (Map<String, String> environment :
        List.of(
            Map.<String, String>of(),
            Map.of("NOTIFY_SOCKET", directory.resolve("nobody").toString()),
            Map.of("NOTIFY_SOCKET", "vsock:2:1234", "WATCHDOG_USEC", "a lot"))) {
      assertThatCode(() -> runWith(environment)).doesNotThrowAnyException();
    }
  }

  private static void runWith(Map<String, String> environment) {
    try (SystemdNotifier systemd = SystemdNotifier.start(environment)) {
      systemd.setStatusSupplier(() -> STARTS);
      systemd.notifyStopping();
    }
  }
}
