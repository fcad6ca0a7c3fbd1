package io.ssyncd.data.stream;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.ssyncd.log.tls.Authority;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.log.tls.internal.MemberName;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("datasets")
@Tag("short")
class DataStreamTest {
  private static final InetSocketAddress ANY =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  private static final byte[] REQUEST = {1};
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final byte[] LONG = "0123456".repeat(50_000).getBytes(StandardCharsets.UTF_8);
  private static final DataPort.Handler ECHO = (member, request, to) -> to.write(request);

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

  private static DataTls tls(String ca) {
    return new DataTls(TlsFiles.in(dir.resolve(ca), "a"), new MemberName("test", "a"));
  }

  private static byte[] sendRequest(DataServer server, String expected, String ca)
      throws IOException {
    try (DataClient client = client(server::port, expected, ca)) {
      return client.sendRequest(new byte[] {1});
    }
  }

  private static DataClient client(IntSupplier port, String expected, String ca) {
    return new DataClient(
        expected,
        () -> false,
        () -> new DataClient.Route(ANY, new InetSocketAddress(ANY.getAddress(), port.getAsInt())),
        tls(ca));
  }

  private static DataServer server(DataPort.Handler handler) throws IOException {
    return new DataServer(ANY, tls("ours"), any -> Optional.of(handler));
  }

  @Test
  void reusesAConnectionOnlyAfterACompleteResponse() throws IOException {
    Set<Thread> connections = ConcurrentHashMap.newKeySet();
    try (DataServer server =
            server(
                (member, request, to) -> {
                  connections.add(Thread.currentThread());
                  to.write(LONG);
                  to.flush();
                });
        DataClient client = client(server::port, "a", "ours")) {
      byte[] exact = client.sendRequest(REQUEST, TIMEOUT, in -> in.readNBytes(LONG.length));
      assertThat(exact).isEqualTo(LONG);
      int first = client.sendRequest(REQUEST, TIMEOUT, InputStream::read);
      assertThat(first).isEqualTo(LONG[0]);
      assertThat(connections).hasSize(1);

      for (Exception failure : List.of(new IOException("full"), new IllegalStateException())) {
        assertThatThrownBy(
                () ->
                    client.sendRequest(
                        REQUEST,
                        TIMEOUT,
                        in -> {
                          in.skipNBytes(10);
                          if (failure instanceof IOException checked) {
                            throw checked;
                          }
                          throw (RuntimeException) failure;
                        }))
            .isSameAs(failure);
      }
      assertThat(client.sendRequest(REQUEST)).isEqualTo(LONG);
      assertThat(connections).hasSize(4);
    }
  }

  @Test
  void reportsAHandlersBugEvenAfterTheReaderHasAllItsData() throws IOException {
    try (DataServer server =
            server(
                (member, request, to) -> {
                  to.write(7);
                  throw new IllegalStateException("an intentional failure of this test");
                });
        DataClient client = client(server::port, "a", "ours")) {
      assertThatThrownBy(() -> client.sendRequest(REQUEST, TIMEOUT, InputStream::read))
          .hasMessageStartingWith("a: internal error");
    }
  }

  @Test
  void restartOfTheServerOnAnotherPortCostsOneFailure() throws IOException {
    AtomicInteger port = new AtomicInteger();
    try (DataServer restarted = server(ECHO);
        DataClient client = client(port::get, "a", "ours")) {
      try (DataServer first = server(ECHO)) {
        port.set(first.port());
        // The nested request leaves a second connection in the pool.
        client.sendRequest(
            REQUEST, TIMEOUT, in -> List.of(in.readAllBytes(), client.sendRequest(REQUEST)));
      }
      port.set(restarted.port());

      assertThatThrownBy(() -> client.sendRequest(REQUEST)).isInstanceOf(IOException.class);
      assertThat(client.sendRequest(REQUEST)).isEqualTo(REQUEST);
    }
  }

  @Test
  void clientGetsErrorWhenServerFailsMidResponse() throws IOException {
    AtomicBoolean fails = new AtomicBoolean();
    try (DataServer server =
        server(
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
    try (DataServer server =
        new DataServer(ANY, tls("ours"), any -> Optional.of(ECHO).filter(echo -> known.get()))) {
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
    Consumer<SSLSocket> withNative = socket -> DataTls.setCipherPreference(socket, true);
    Consumer<SSLSocket> withoutNative = socket -> DataTls.setCipherPreference(socket, false);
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
