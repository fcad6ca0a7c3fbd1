package io.ssyncd.log.atomix.net;

import static io.ssyncd.log.atomix.net.EchoTransports.echo;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Audience;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.tls.TestCertificates;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests that a member can connect while another process with the same IP address opens 200
 * connections per second and leaves them open.
 */
@Tag("security")
class ConnectionFloodTest {
  private static final int EVERY_MILLIS = 5;
  private static final int OPEN = 2 * InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE;

  private static final byte[] NOTHING = {};

  /** The first bytes of a plain-text handshake that is never completed. */
  private static final byte[] PLAIN = {0, 40, 0x73, 0x73};

  private static final byte[] TLS = {0x16, 3, 1, 2, 0, 1};

  @TempDir Path dir;

  private final EchoTransports echoes = new EchoTransports();
  private final ScheduledExecutorService flood = Executors.newSingleThreadScheduledExecutor();
  private final Deque<Socket> open = new ArrayDeque<>();

  @AfterEach
  void stop() throws Exception {
    flood.shutdownNow();
    assertThat(flood.awaitTermination(10, TimeUnit.SECONDS)).isTrue();
    for (Socket socket : open) {
      socket.close();
    }
    echoes.close();
  }

  private Transport start(String name, String authentication) throws Exception {
    TransportIdentity identity =
        new TransportIdentity("test", name, echoes.members, null, Audience.OPERATOR);
    return echoes.startWithEchoHandler(
        switch (authentication) {
          case "TLS" ->
              Transport.withTls(
                  identity,
                  List.of(),
                  TestCertificates.forMember("test", name),
                  NetworkFaultInjector.ALLOW_ALL);
          case "key" ->
              Transport.withSharedKey(identity, List.of(), key(), NetworkFaultInjector.ALLOW_ALL);
          default -> new Transport(identity, List.of(), NetworkFaultInjector.ALLOW_ALL);
        });
  }

  private SharedKey key() throws IOException {
    Path file = Files.writeString(dir.resolve("key"), "k".repeat(40));
    return SharedKey.read(
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------")));
  }

  private void connect(byte[] begin) {
    try {
      Socket socket = echoes.connect("b");
      open.add(socket);
      socket.getOutputStream().write(begin);
      if (open.size() > OPEN) {
        open.remove().close();
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @ParameterizedTest
  @CsvSource({"none, false", "none, true", "key, false", "key, true", "TLS, false", "TLS, true"})
  void memberConnectsDespiteConnectionFlood(String authentication, boolean startsHandshake)
      throws Exception {
    Transport b = start("b", authentication);
    byte[] begun = startsHandshake ? authentication.equals("TLS") ? TLS : PLAIN : NOTHING;
    for (int i = 0; i < InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE; i++) {
      connect(begun);
    }
    ScheduledFuture<?> running =
        flood.scheduleAtFixedRate(() -> connect(begun), 0, EVERY_MILLIS, TimeUnit.MILLISECONDS);
    await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> b.counters().snapshot().get("too_many_connections") > 0);

    Transport a = start("a", authentication);

    await().atMost(Duration.ofSeconds(30)).until(() -> isEchoSuccessful(a));
    assertThat(running.isDone()).isFalse();
  }

  private static boolean isEchoSuccessful(Transport a) throws Exception {
    try {
      return echo(a, "b").equals("hi");
    } catch (ExecutionException evicted) {
      return false;
    }
  }
}
