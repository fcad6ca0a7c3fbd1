package io.ssyncd.sink.pound;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import org.junit.jupiter.api.Test;

class PoundPortsTest extends PoundFixture {
  @Test
  void reportsTheListenersThatAreNotOnLoopback() throws IOException {
    Files.writeString(
        cfg,
        """
        Name f1
        ListenHTTP
          Address 127.0.0.1
          Port 81
        End
        ListenHTTPS
          Address ::
          Port 443
        End
        """);
    PoundEndpoint endpoint = endpoint();
    awaitWithTimeout().until(() -> endpoint.clientPorts().whyUnknown().isEmpty());
    assertThat(endpoint.clientPorts().ranges()).hasToString("[443]");
  }
}
