package io.ssyncd.data.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.MemberName;
import io.ssyncd.log.tls.TlsFiles;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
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
  void selectsAesOnlyIfBothMembersHaveTheNativeCipher() throws Exception {
    Consumer<SSLSocket> withNative = socket -> DatasetTls.setCipherPreference(socket, true);
    Consumer<SSLSocket> withoutNative = socket -> DatasetTls.setCipherPreference(socket, false);
    Consumer<SSLSocket> firstRelease =
        socket ->
            socket.setEnabledCipherSuites(
                new String[] {"TLS_CHACHA20_POLY1305_SHA256", "TLS_AES_128_GCM_SHA256"});

    assertThat(negotiateCipher(withNative, withNative)).contains("AES");
    for (Consumer<SSLSocket> other : List.of(withoutNative, firstRelease)) {
      assertThat(negotiateCipher(withNative, other)).contains("CHACHA20");
      assertThat(negotiateCipher(other, withNative)).contains("CHACHA20");
    }
  }

  private static String negotiateCipher(
      Consumer<SSLSocket> configureClient, Consumer<SSLSocket> configureServer) throws Exception {
    SSLContext context = tls("ours").getOrReloadSslContext();
    try (ServerSocket listener =
            context.getServerSocketFactory().createServerSocket(0, 1, ANY.getAddress());
        SSLSocket client =
            (SSLSocket)
                context.getSocketFactory().createSocket(ANY.getAddress(), listener.getLocalPort());
        SSLSocket server = (SSLSocket) listener.accept()) {
      configureClient.accept(client);
      configureServer.accept(server);
      CompletableFuture<String> onServer =
          CompletableFuture.supplyAsync(() -> server.getSession().getCipherSuite());
      client.startHandshake();
      return onServer.get();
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
