package io.ssyncd.source.pound;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import jnr.constants.platform.Signal;
import jnr.posix.POSIX;
import jnr.posix.POSIXFactory;
import jnr.posix.SpawnFileAction;
import jnr.unixsocket.UnixSocketChannel;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A child process that discards Pound's events while this JVM hangs. Pound sends each event with a
 * blocking call under a lock that every request needs ({@code send_action} in its source), so it
 * stops serving after about 280 unread events. Only a read from the same socket releases it;
 * closing the socket instead would end its events until it restarts.
 *
 * <p>The child shares the socket, and reads from it once the reader thread has sent no heartbeat
 * for a second. It announces that before its first read. Everything that the reader thread has
 * received before a successful {@link #confirmNothingDiscarded} is therefore complete. After a
 * failed one, the link reconnects, and a new dump replaces the discarded events.
 *
 * <p>Confined to the reader thread.
 */
final class PoundEventDrain implements AutoCloseable {
  /**
   * Standard input is the control socket, and standard output is Pound's. The script closes the
   * JVM's other descriptors, and ends with the control socket, which includes the JVM's death.
   * {@code read} returns more than 128 at a timeout.
   */
  private static final String SCRIPT =
      """
      trap '' HUP INT QUIT TERM
      for fd in /proc/self/fd/*; do fd=${fd##*/}; ((fd > 1)) && exec {fd}>&-; done
      exec 3<&1 >/dev/null 2>&1
      while :; do
        read -r -t 1 && continue
        (($? > 128)) || exit
        read -t 0 -u 3 && ! read -t 0 && break
      done
      echo >&0
      cat <&3 &
      while read -r; do :; done
      kill -KILL $!
      wait
      """;

  private static final long HEARTBEAT_NANOS = Duration.ofMillis(200).toNanos();
  private static final int EXIT_TIMEOUT_MS = 1_000;
  private static final POSIX LIBC = POSIXFactory.getNativePOSIX();
  private static final Logger log = LoggerFactory.getLogger(PoundEventDrain.class);

  private final String farm;
  private final int pid;
  private final UnixSocketChannel control;
  private final SocketQueueInspector announcements;
  private long lastHeartbeatNanos = System.nanoTime();
  private boolean ended;

  private PoundEventDrain(String farm, int pid, UnixSocketChannel control) {
    this.farm = farm;
    this.pid = pid;
    this.control = control;
    this.announcements = new SocketQueueInspector(control.getFD());
  }

  /** Starts the process. Returns null if that fails, because replication works without it. */
  static @Nullable PoundEventDrain start(String farm, int socketFd) throws IOException {
    UnixSocketChannel[] pair = UnixSocketChannel.pair();
    int childEnd = pair[1].getFD();
    // ProcessBuilder cannot pass a socket. With a socket as its input, bash would read ~/.bashrc.
    long pid =
        LIBC.posix_spawnp(
            "bash",
            List.of(SpawnFileAction.dup(childEnd, 0), SpawnFileAction.dup(socketFd, 1)),
            List.of("bash", "--norc", "-c", SCRIPT, "pound-event-drain"),
            List.of("PATH=/usr/bin:/bin"));
    // Closing the channel would also shut down the child's copy.
    LIBC.close(childEnd);
    if (pid <= 0) {
      pair[0].close();
      log.warn("Farm {}: cannot start bash, so a hung daemon would block Pound.", farm);
      return null;
    }
    pair[0].configureBlocking(false);
    return new PoundEventDrain(farm, (int) pid, pair[0]);
  }

  /**
   * Sends the heartbeat. Call several times a second, and before using data from Pound.
   *
   * @throws IOException if the process may have read from the socket
   */
  void confirmNothingDiscarded() throws IOException {
    if (ended) {
      return;
    }
    long now = System.nanoTime();
    if (announcements.awaitReadable(0) != 0) {
      if (readAnnouncement()) {
        throw new IOException(
            "the daemon hung, and Pound's events were discarded so that Pound kept serving");
      }
      ended = true;
      log.warn(
          "Farm {}: the process {} has ended, so a hung daemon would block Pound. Restart the"
              + " daemon to replace it.",
          farm,
          pid);
    } else if (now - lastHeartbeatNanos >= HEARTBEAT_NANOS) {
      lastHeartbeatNanos = now;
      // A write fails only if the process has stopped or ended, which needs no heartbeat.
      LIBC.write(control.getFD(), new byte[] {'\n'}, 1);
    }
  }

  private boolean readAnnouncement() {
    return LIBC.read(control.getFD(), new byte[1], 1) > 0;
  }

  /** Ends the process, and with it its use of Pound's socket. */
  @Override
  public void close() throws IOException {
    try (control) {
      control.shutdownOutput();
      if (announcements.awaitReadable(EXIT_TIMEOUT_MS) != 0 && readAnnouncement()) {
        announcements.awaitReadable(EXIT_TIMEOUT_MS);
      }
    } finally {
      LIBC.kill(pid, Signal.SIGKILL.intValue());
      LIBC.waitpid(pid, new int[1], 0);
    }
  }
}
