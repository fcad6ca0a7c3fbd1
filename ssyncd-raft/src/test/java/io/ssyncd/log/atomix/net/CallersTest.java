package io.ssyncd.log.atomix.net;

import static io.ssyncd.log.atomix.net.EchoTransports.awaitFailure;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.ssyncd.log.Audience;
import io.ssyncd.log.SharedKey;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The founder b lists only itself, and the caller a lists both. */
class CallersTest {
  @TempDir Path dir;

  private final EchoTransports echoes = new EchoTransports();
  private final MemberEndpoint caller = new MemberEndpoint(echoes.members.get("a").host(), 7001);
  private final MemberEndpoint founder = echoes.members.get("b");

  @AfterEach
  void stop() {
    echoes.close();
  }

  private Transport start(TransportIdentity identity, @Nullable String secret) throws IOException {
    if (secret == null) {
      return echoes.startWithEchoHandler(
          new Transport(identity, List.of(), NetworkFaultInjector.ALLOW_ALL));
    }
    Path file = Files.writeString(dir.resolve(secret), secret.repeat(40));
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    return echoes.startWithEchoHandler(
        Transport.withSharedKey(
            identity, List.of(), SharedKey.read(file), NetworkFaultInjector.ALLOW_ALL));
  }

  private Transport startFounder(Callers.Hosts hosts, @Nullable String secret) throws IOException {
    Transport transport =
        start(
            new TransportIdentity("test", "b", Map.of("b", founder), null, Audience.OPERATOR),
            secret);
    transport.callers().listenTo(hosts);
    return transport;
  }

  private Transport startCaller(String cluster, @Nullable String secret) throws IOException {
    return start(
        new TransportIdentity(
            cluster, "a", Map.of("a", caller, "b", founder), null, Audience.OPERATOR),
        secret);
  }

  private static void assertCallers(Transport transport, Map<String, MemberEndpoint> expected) {
    await()
        .atMost(EchoTransports.TIMEOUT)
        .until(() -> !transport.callers().hasOpenCallFromBefore(System.nanoTime()));
    assertThat(transport.callers().addresses()).isEqualTo(expected);
  }

  @Test
  void recordsTheAddressOfACallerButStillRejectsIt() throws Exception {
    Transport b = startFounder(Callers.Hosts.ALL, null);
    Transport a = startCaller("test", null);

    awaitFailure(a, "b", "is not a member's address");

    assertThat(a.membershipRejectionReason("b")).isNotNull();
    assertCallers(b, Map.of("a", caller));
    b.callers().forgetThoseSilentSince(System.nanoTime());
    assertCallers(b, Map.of());
  }

  @Test
  void trustsACallerWithTheSharedKey() throws Exception {
    Transport b = startFounder(Callers.Hosts.TRUSTED, "k");
    awaitFailure(startCaller("test", "k"), "b", "is not a member's address");
    assertCallers(b, Map.of("a", caller));
  }

  @Test
  void ignoresACallerWithAnotherKey() throws Exception {
    Transport b = startFounder(Callers.Hosts.ALL, "k");
    awaitFailure(startCaller("test", "l"), "b", "different shared keys");
    assertCallers(b, Map.of());
  }

  @Test
  void doesNotTrustAnUnknownAddressInPlainText() throws Exception {
    Transport b = startFounder(Callers.Hosts.TRUSTED, null);
    Transport a = startCaller("test", null);
    await()
        .atMost(EchoTransports.TIMEOUT)
        .until(
            () -> {
              a.connectToAll().join();
              return b.counters().snapshot().get("not_allowed") > 0;
            });
    assertCallers(b, Map.of());
  }

  @Test
  void ignoresAnotherClusterAndDoesNotTellItThisOnesName() throws Exception {
    Transport b = startFounder(Callers.Hosts.ALL, null);
    awaitFailure(startCaller("other", null), "b", "is not a member's address");
    assertCallers(b, Map.of());
  }

  @Test
  void assumesItsOwnPortForACallerThatReportsNoAddress() throws Exception {
    Transport b = startFounder(Callers.Hosts.ALL, null);
    try (Socket socket = echoes.connect("b")) {
      socket
          .getOutputStream()
          .write(
              ByteBufUtil.getBytes(
                  new HandshakeRequest("test", "a", "b")
                      .encode(new UnpooledByteBufAllocator(false))));
      assertThat(socket.getInputStream().read()).isNotNegative();
      assertThat(b.callers().hasOpenCallFromBefore(System.nanoTime())).isTrue();
    }
    assertCallers(b, Map.of("a", new MemberEndpoint(caller.host(), founder.port())));
  }
}
