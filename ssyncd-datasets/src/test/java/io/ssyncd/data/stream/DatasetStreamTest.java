package io.ssyncd.data.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.MemberName;
import io.ssyncd.log.tls.TlsFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("long")
class DatasetStreamTest {
  private static final InetSocketAddress ANY =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  private static final byte[] LONG = "0123456".repeat(50_000).getBytes(StandardCharsets.UTF_8);
  private static final DatasetStreamServer.Handler ECHO =
      (member, request, to) -> to.write(request);

  @TempDir static Path dir;

  @BeforeAll
  static void issueCertificates() throws IOException {
    for (String ca : List.of("ours", "theirs")) {
      Authority.create(dir.resolve(ca), "test").issue("a", 1, dir.resolve(ca));
    }
    // Make the untrusted client trust the server's CA, so that the server is the side that rejects
    // the connection.
    Files.writeString(
        dir.resolve("theirs/ca.crt"),
        Files.readString(dir.resolve("theirs/ca.crt"))
            + Files.readString(dir.resolve("ours/ca.crt")));
  }

  private static DatasetTls tls(String ca) {
    return new DatasetTls(TlsFiles.in(dir.resolve(ca), "a"), new MemberName("test", "a"));
  }

  private static byte[] sendRequest(DatasetStreamServer server, String expected, String ca)
      throws IOException {
    try (DatasetStreamClient client =
        new DatasetStreamClient(
            expected, ANY, new InetSocketAddress(ANY.getAddress(), server.port()), tls(ca))) {
      return client.sendRequest(new byte[] {1});
    }
  }

  @Test
  void clientGetsErrorWhenServerFailsMidResponse() throws IOException {
    AtomicBoolean fails = new AtomicBoolean();
    try (DatasetStreamServer server =
        new DatasetStreamServer(
            ANY,
            tls("ours"),
            any -> true,
            (member, request, to) -> {
              to.flush();
              to.write(LONG);
              if (fails.getAndSet(true)) {
                throw new IOException("send ended with 1");
              }
            })) {
      assertThat(sendRequest(server, "a", "ours")).isEqualTo(LONG);
      assertThatThrownBy(() -> sendRequest(server, "a", "ours")).hasMessage("a: send ended with 1");
    }
  }

  @Test
  void requiresMutualAuthenticationAndKnownAddress() throws IOException {
    AtomicBoolean known = new AtomicBoolean(true);
    try (DatasetStreamServer server =
        new DatasetStreamServer(ANY, tls("ours"), any -> known.get(), ECHO)) {
      assertThat(sendRequest(server, "a", "ours")).containsExactly(1);
      assertThatThrownBy(() -> sendRequest(server, "a", "theirs")).isInstanceOf(IOException.class);
      assertThatThrownBy(() -> sendRequest(server, "b", "ours"))
          .hasMessageContaining("a different member, a,");
      known.set(false);
      assertThatThrownBy(() -> sendRequest(server, "a", "ours")).isInstanceOf(IOException.class);
    }
  }

  @Test
  void throttleAllowsOnlyShortBurstAfterIdleHour() {
    TransferThrottle throttle = new TransferThrottle(2, 1_000);
    long later = System.nanoTime() + TimeUnit.HOURS.toNanos(1);

    assertThat(throttle.reserveAndGetDelayNanos(50, later)).isZero();
    assertThat(throttle.reserveAndGetDelayNanos(1_000, later)).isEqualTo(1_000_000_000);
    assertThat(throttle.reserveAndGetDelayNanos(1_000, later)).isEqualTo(2_000_000_000);
  }
}
