package io.ssyncd.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Test;

class DelayingProxyTest {
  /** The data exceeds the socket buffers, so the write ends only if the proxy keeps reading. */
  @Test
  void delaysBothDirectionsAndKeepsOrderAndSourceAddress() throws IOException {
    InetAddress loopback = InetAddress.getByName("127.0.0.1");
    InetAddress source = InetAddress.getByName("127.0.0.2");
    Duration roundTrip = Duration.ofMillis(200);
    byte[] data = new byte[24 << 20];
    new Random(1).nextBytes(data);
    try (ServerSocket server = new ServerSocket(0, 1, loopback);
        DelayingProxy proxy =
            new DelayingProxy(
                new InetSocketAddress(loopback, 0),
                new InetSocketAddress(loopback, server.getLocalPort()));
        Socket client = new Socket(loopback, proxy.address().getPort(), source, 0);
        Socket accepted = server.accept()) {
      assertThat(accepted.getInetAddress()).isEqualTo(source);

      proxy.setRoundTrip(roundTrip);
      long sent = System.nanoTime();
      client.getOutputStream().write(7);
      accepted.getOutputStream().write(accepted.getInputStream().read());
      assertThat(client.getInputStream().read()).isEqualTo(7);
      assertThat(Duration.ofNanos(System.nanoTime() - sent)).isGreaterThanOrEqualTo(roundTrip);

      client.getOutputStream().write(data, 0, data.length - 1);
      proxy.setRoundTrip(Duration.ZERO);
      client.getOutputStream().write(data[data.length - 1]);
      client.shutdownOutput();
      assertThat(accepted.getInputStream().readAllBytes()).isEqualTo(data);
    }
  }
}
