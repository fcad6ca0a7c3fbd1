package io.ssyncd.source.pound;

import io.ssyncd.node.warning.PoundWarning;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import jnr.unixsocket.Credentials;

/**
 * The Pound process that listens on a session socket.
 *
 * @param process the process identity
 * @param configuredAtMs when the process read its configuration, in wall-clock milliseconds
 */
public record Peer(PeerProcess process, long configuredAtMs) {
  /**
   * A counter that supplies a unique identity for each connection to a Pound in another PID
   * namespace. ssyncd cannot tell such Pound processes apart, so each connection counts as a new
   * process.
   */
  private static final AtomicLong UNKNOWN_PROCESS_COUNTER = new AtomicLong();

  /** Returns when the worker started with an empty session table, in wall-clock milliseconds. */
  public long startedAtMs() {
    return process.pid() == 0
        ? configuredAtMs
        : process.estimateStartTimeMs().orElse(configuredAtMs);
  }

  /**
   * Identifies the Pound process at the other end of a Unix socket, from the socket's peer
   * credentials.
   *
   * @param socketPath the socket file. If Pound runs in another PID namespace, its start time is
   *     unreadable, and the file's modification time is used instead.
   * @throws LinkException if the process runs as an untrusted user or has exited
   */
  static Peer identifyPoundProcess(PoundSocket socket, Path socketPath, TrustedPoundUsers userCheck)
      throws IOException {
    Credentials credentials = socket.peerCredentials();
    int uid = credentials.getUid();
    if (!userCheck.isTrustedUid(uid)) {
      throw new LinkException(
          PoundWarning.POUND_PEER_REFUSED.code(),
          "refusing to use "
              + socketPath
              + ": the listening process runs as uid "
              + uid
              + ", not as "
              + userCheck.describeAllowedUsers()
              + " (see http.user)");
    }
    int pid = credentials.getPid();
    if (pid == 0) {
      long socketModifiedMs =
          Files.getLastModifiedTime(socketPath, LinkOption.NOFOLLOW_LINKS).toMillis();
      return new Peer(
          new PeerProcess(0, UNKNOWN_PROCESS_COUNTER.incrementAndGet()), socketModifiedMs);
    }
    Supplier<LinkException> exited =
        () ->
            new LinkException(
                PoundWarning.POUND_UNREACHABLE.code(),
                socketPath + ": the Pound process (pid " + pid + ") has exited");
    PeerProcess process = PeerProcess.findRunning(pid).orElseThrow(exited);
    long configured = process.estimateConfigLoadTimeMs().orElseThrow(exited);
    return new Peer(process, configured);
  }
}
