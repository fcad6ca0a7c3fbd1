package io.ssyncd.testkit.mishap;

import io.ssyncd.testkit.ExternalCommand;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Runs an idle, uniquely named process that keepalived can track in place of one ssyncd daemon.
 * This is needed because all daemons on the test machine have the process name {@code ssyncd}.
 *
 * <p>The idle process starts when the daemon sets its process name, and exits with the daemon.
 *
 * <p>Tracking the daemon by its command line would not work, because the command line matches as
 * soon as the JVM starts. keepalived would then consider the daemon running while the track file
 * may still hold a stale value from the daemon's previous run.
 */
public final class KeepalivedMarkerProcess {
  private static final long POLL_MILLIS = 10;
  private static final AtomicInteger NUMBERS = new AtomicInteger();

  /**
   * The unique name of the idle process that keepalived tracks in place of the ssyncd daemon. The
   * name is short, because the kernel limits a process name to 15 characters.
   */
  private final String name = "d" + ProcessHandle.current().pid() + "-" + NUMBERS.incrementAndGet();

  private final Path program;

  public KeepalivedMarkerProcess(Path directory) throws IOException {
    program =
        Files.createSymbolicLink(
            directory.resolve(name), ExternalCommand.findExecutable("cat").orElseThrow());
  }

  public String uniqueProcessName() {
    return name;
  }

  /**
   * Runs an idle, uniquely named process for as long as the daemon runs, so that keepalived can
   * track that process in place of the daemon. A background thread starts the process once the
   * daemon has set its own process name to {@code ssyncd}.
   */
  public void startAliasProcess(ProcessHandle daemon) {
    Thread thread = new Thread(() -> runUntilDaemonExits(daemon), "alias-" + name);
    thread.setDaemon(true);
    thread.start();
  }

  private void runUntilDaemonExits(ProcessHandle daemon) {
    Path comm = Path.of("/proc", Long.toString(daemon.pid()), "comm");
    try {
      while (!Files.readString(comm).strip().equals("ssyncd")) {
        Thread.sleep(POLL_MILLIS);
      }
      Process alias = new ProcessBuilder(program.toString()).start();
      daemon.onExit().join();
      alias.destroyForcibly();
    } catch (IOException e) {
      if (daemon.isAlive()) {
        throw new UncheckedIOException(e);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
