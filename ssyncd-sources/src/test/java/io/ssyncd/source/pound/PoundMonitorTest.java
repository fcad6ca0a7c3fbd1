package io.ssyncd.source.pound;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.node.Readiness;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PoundMonitorTest {
  @TempDir Path directory;

  /** The test simulates a Pound process that keeps running but stops reading its socket. */
  @Test
  void healthProbeDetectsThatIdlePoundStoppedReadingItsSocket() throws IOException {
    PoundLinkConfig config =
        PoundLinkConfig.of("f1")
            .withSocketDirectory(directory)
            .withAnswerTimeout(Duration.ofHours(1));
    try (ServerSocketChannel server = ServerSocketChannel.open(StandardProtocolFamily.UNIX);
        PoundLink link =
            new PoundLink(
                config, new FarmFile("f1", Optional.empty(), Optional.empty()), Runnable::run)) {
      server.bind(UnixDomainSocketAddress.of(config.socket()));
      PoundMonitor monitor = new PoundMonitor(link, Duration.ofMillis(20), Duration.ofMillis(20));
      assertThat(monitor.checkReadiness().state()).isEqualTo(Readiness.State.CATCHING_UP);
      link.open();
      try (SocketChannel pound = server.accept()) {
        pound.configureBlocking(false);
        awaitReadyWhileReading(pound, monitor);
        await()
            .until(
                monitor::checkReadiness,
                Readiness.unavailable("Pound does not read its session socket")::equals);
        awaitReadyWhileReading(pound, monitor);
      }
    }
  }

  private static void awaitReadyWhileReading(SocketChannel pound, PoundMonitor monitor) {
    await()
        .until(
            () ->
                pound.read(ByteBuffer.allocate(4096)) >= 0
                    && monitor.checkReadiness().equals(Readiness.READY));
  }
}
