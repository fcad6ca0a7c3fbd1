package io.ssyncd.daemon.control.socket;

import io.ssyncd.log.io.ErrorText;
import java.io.IOException;
import java.net.ConnectException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;

/** Distinguishes the Unix socket of a running daemon from a stale socket file. */
public final class SocketProbe {
  private SocketProbe() {}

  /**
   * Returns whether a process listens on the Unix socket. The probe does not block, even if the
   * listener's backlog is full.
   *
   * @throws IOException if the check fails; the message names the path
   */
  public static boolean isAnyProcessListening(Path socketPath) throws IOException {
    try (SocketChannel probe = SocketChannel.open(StandardProtocolFamily.UNIX)) {
      probe.configureBlocking(false);
      boolean unused = probe.connect(UnixDomainSocketAddress.of(socketPath));
      return true;
    } catch (ConnectException refused) {
      return false;
    } catch (IOException e) {
      throw new IOException(
          "cannot check whether another daemon is using "
              + socketPath
              + ": "
              + ErrorText.describe(e),
          e);
    }
  }
}
