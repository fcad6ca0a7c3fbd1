package io.ssyncd.daemon.pair;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class OneShotControlClientTest {
  private static final Duration TIMEOUT = Duration.ofMillis(200);

  @TempDir Path directory;

  /**
   * Regression test: the query blocked a promotion forever, because the kernel accepts connections
   * even for a stopped process.
   */
  @Test
  @Timeout(60)
  void timesOutWhenDaemonAcceptsButNeverResponds() throws IOException {
    Path socket = directory.resolve("s");
    try (ServerSocketChannel hangs = ServerSocketChannel.open(StandardProtocolFamily.UNIX)) {
      hangs.bind(UnixDomainSocketAddress.of(socket));
      assertThat(OneShotControlClient.send(socket, "ping", TIMEOUT)).isEmpty();
    }
    assertThat(OneShotControlClient.send(socket, "ping", TIMEOUT)).isEmpty();
  }
}
