package io.ssyncd.log.atomix.net;

import static io.ssyncd.log.atomix.net.EchoTransports.TIMEOUT;
import static io.ssyncd.log.atomix.net.EchoTransports.awaitFailure;
import static io.ssyncd.log.atomix.net.EchoTransports.echo;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.ssyncd.log.Audience;
import io.ssyncd.log.LogWarning;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.tls.TestCertificates;
import io.ssyncd.log.tls.TlsFiles;
import io.ssyncd.log.tls.internal.CredentialsException;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests which TLS certificates are accepted, and how both sides report a rejection. */
@Tag("security")
class TlsTransportTest {
  @TempDir Path dir;

  private final EchoTransports echoes = new EchoTransports();
  private final Map<String, TransportIdentity.MemberEndpoint> members = echoes.members;

  @AfterEach
  void stop() {
    echoes.close();
  }

  private Transport start(String name, TlsFiles files) throws Exception {
    return echoes.startWithEchoHandler(
        Transport.withTls(
            new TransportIdentity("test", name, members, null, Audience.OPERATOR),
            java.util.List.of(),
            files,
            NetworkFaultInjector.ALLOW_ALL));
  }

  private Transport start(String name) throws Exception {
    return start(name, TestCertificates.forMember("test", name));
  }

  private static long count(Transport of, String counter) {
    return of.counters().snapshot().get(counter);
  }

  @Test
  void membersExchangeRequestsOverTls() throws Exception {
    Transport a = start("a");
    Transport b = start("b");
    assertThat(echo(a, "b")).isEqualTo("hi");
    assertThat(echo(b, "a")).isEqualTo("hi");
    byte[] large = new byte[TransportFrame.MAX_BYTES - 100];
    assertThat(a.sendRequest("b", "echo", large, TIMEOUT).get(20, TimeUnit.SECONDS))
        .isEqualTo(large);
    assertThat(a.tlsAndNetworkWarnings()).isEmpty();
    assertThat(a.reasonNotConnected("b")).isNull();
  }

  @Test
  void startFailsWithCertificateOfAnotherMember() {
    assertThatThrownBy(() -> start("b", TestCertificates.forMember("test", "a")))
        .isInstanceOf(CredentialsException.class)
        .hasMessageContaining("is for ssyncd://test/a");
  }

  @Test
  void bothSidesRejectCertificateFromAnotherCa() throws Exception {
    Transport a = start("a", TestCertificates.forMember("stranger", "test", "a"));
    Transport b = start("b");
    awaitFailure(a, "b", "the certificate of ssyncd://test/b was signed by another CA");
    assertThat(a.reasonNotConnected("b")).contains("was signed by another CA");
    assertThat(count(a, "tls_failures")).isPositive();
    await().atMost(TIMEOUT).until(() -> count(b, "tls_failures") > 0);
    assertThat(count(b, "strangers")).isZero();
  }

  @Test
  void serverRejectsClientFromAnotherCaEvenIfClientTrustsServer() throws Exception {
    TlsFiles ours = TestCertificates.forMember("test", "b");
    TlsFiles strange = TestCertificates.forMember("stranger", "test", "a");
    Path both = dir.resolve("both.crt");
    Files.writeString(both, Files.readString(ours.ca()) + Files.readString(strange.ca()));
    Transport a = start("a", new TlsFiles(strange.certificate(), strange.key(), both));
    Transport b = start("b");
    awaitFailure(a, "b", "rejected this member's certificate");
    assertThat(count(b, "tls_failures")).isPositive();
    assertThat(count(a, "tls_failures")).isPositive();
  }

  @Test
  void memberCannotImpersonateAnotherMember() throws Exception {
    members.put("c", new TransportIdentity.MemberEndpoint("127.0.0.1", 1));
    Transport b = start("b");
    try (SSLSocket socket = connectWithTls("b", TestCertificates.forMember("test", "c"))) {
      socket.getOutputStream().write(encodeHandshake("test", "a", "b"));
      DataInputStream in = new DataInputStream(socket.getInputStream());
      assertThat(new String(in.readNBytes(in.readUnsignedShort()), StandardCharsets.UTF_8))
          .contains("claims to be a,", "ssyncd://test/c");
    }
    assertThat(count(b, "wrong_names")).isEqualTo(1);
    assertThat(count(b, "strangers")).isEqualTo(1);
  }

  @Test
  void clientRejectsServerWithCertificateOfAnotherMember() throws Exception {
    start("b");
    members.put("c", members.get("b"));
    Transport a = start("a");
    awaitFailure(a, "c", "certificate of b instead of c");
    assertThat(count(a, "wrong_names")).isPositive();
    assertThat(count(a, "connects")).isZero();
  }

  @Test
  void rejectsTrustedCertificateOfAnotherCluster() throws Exception {
    Path both = dir.resolve("both.crt");
    TlsFiles elsewhere = TestCertificates.forMember("elsewhere", "elsewhere", "a");
    TlsFiles ours = TestCertificates.forMember("test", "b");
    Files.writeString(both, Files.readString(ours.ca()) + Files.readString(elsewhere.ca()));
    Transport b = start("b", new TlsFiles(ours.certificate(), ours.key(), both));
    try (SSLSocket socket = connectWithTls("b", elsewhere)) {
      socket.startHandshake();
      DataInputStream in = new DataInputStream(socket.getInputStream());
      assertThat(new String(in.readNBytes(in.readUnsignedShort()), StandardCharsets.UTF_8))
          .contains("ssyncd://elsewhere/a", "cluster.name on this member is test");
    }
    assertThat(count(b, "wrong_names")).isEqualTo(1);
  }

  @Test
  void rejectsClientWithoutCertificate() throws Exception {
    Transport b = start("b");
    try (SSLSocket socket = connectWithTls("b", null)) {
      assertRejected(socket);
    }
    await().atMost(TIMEOUT).until(() -> count(b, "tls_failures") == 1);
  }

  @Test
  void anExpiredCertificateIsRefused() throws Exception {
    TlsFiles old = TestCertificates.withValidity("test", "a", "-10d", 5);
    Transport b = start("b");
    try (SSLSocket socket = connectWithTls("b", old)) {
      assertRejected(socket);
    }
    await().atMost(TIMEOUT).until(() -> count(b, "tls_failures") == 1);
  }

  /**
   * The server spends no CPU on TLS for a disallowed address, but the rejected member's status
   * still names the fix.
   */
  @Test
  void rejectsDisallowedAddressBeforeTlsHandshake() throws Exception {
    Transport b = start("b");
    String third = members.get("a").host().replaceFirst("1$", "3");
    members.put("c", new TransportIdentity.MemberEndpoint(third, LoopbackNetwork.PORT));
    Transport c = start("c");
    awaitFailure(c, "b", "cluster.allow");
    assertThat(c.membershipRejectionReason()).contains("cluster.allow");
    assertThat(c.isClusterDissolved()).isFalse();
    assertThat(count(b, "not_allowed")).isPositive().isEqualTo(count(b, "strangers"));
    assertThat(count(b, "tls_failures")).isZero();
  }

  @Test
  void plainTextClientLearnsThatServerUsesTls() throws Exception {
    Transport b = start("b");
    Transport a =
        echoes.startWithEchoHandler(
            new Transport(
                new TransportIdentity("test", "a", members, null, Audience.OPERATOR),
                List.of(),
                NetworkFaultInjector.ALLOW_ALL));
    awaitFailure(a, "b", "remote member uses TLS");
    assertThat(count(b, "mixed_transports")).isPositive();
  }

  @Test
  void tlsClientLearnsThatServerUsesPlainText() throws Exception {
    Transport b =
        echoes.startWithEchoHandler(
            new Transport(
                new TransportIdentity("test", "b", members, null, Audience.OPERATOR),
                List.of(),
                NetworkFaultInjector.ALLOW_ALL));
    Transport a = start("a");
    awaitFailure(a, "b", "peer uses plain text");
    assertThat(count(b, "mixed_transports")).isPositive();
  }

  @Test
  void thousandUnauthenticatedConnectionsDoNotBlockMember() throws Exception {
    Transport b = start("b");
    Transport a = start("a");
    List<Socket> open = new ArrayList<>();
    try {
      for (int i = 0; i < 1000; i++) {
        Socket socket = echoes.connect("b");
        open.add(socket);
        if (i % 2 == 0) {
          // Send the first bytes of a TLS handshake that is never completed.
          socket.getOutputStream().write(new byte[] {0x16, 3, 1, 2, 0, 1});
        }
      }
      await().atMost(Duration.ofSeconds(20)).until(() -> echo(a, "b").equals("hi"));
    } finally {
      for (Socket socket : open) {
        socket.close();
      }
    }
    assertThat(count(b, "too_many_connections")).isPositive();
  }

  @Test
  void reloadsRenewedCertificateWithoutLosingRequests() throws Exception {
    TlsFiles files =
        TestCertificates.copy(TestCertificates.withValidity("test", "a", "-1H", 5), dir);
    Transport a = start("a", files);
    Transport b = start("b");
    assertThat(echo(a, "b")).isEqualTo("hi");
    assertThat(a.tlsAndNetworkWarnings())
        .extracting(LogWarning::code)
        .containsExactly("certificate-expires");

    TestCertificates.replace(files, TestCertificates.forMember("test", "a"));

    await()
        .atMost(Duration.ofSeconds(30))
        .until(
            () -> {
              echo(a, "b");
              echo(b, "a");
              return count(a, "tls_renewals") == 1 && count(a, "connects") == 2;
            });
    assertThat(a.tlsAndNetworkWarnings()).isEmpty();
  }

  @Test
  void failedRenewalKeepsOldCertificateAndWarns() throws Exception {
    TlsFiles files = TestCertificates.copy(TestCertificates.forMember("test", "a"), dir);
    Transport a = start("a", files);
    start("b");
    String key = Files.readString(files.key());
    Files.writeString(files.key(), "oops");
    await().atMost(Duration.ofSeconds(30)).until(() -> !a.tlsAndNetworkWarnings().isEmpty());
    assertThat(a.tlsAndNetworkWarnings())
        .singleElement()
        .satisfies(
            warning -> {
              assertThat(warning.code()).isEqualTo("tls-renewal-failed");
              assertThat(warning.text()).contains(files.key().toString());
            });
    assertThat(echo(a, "b")).isEqualTo("hi");
    assertThat(count(a, "tls_renewal_failures")).isEqualTo(1);

    Files.writeString(files.key(), key);
    await().atMost(Duration.ofSeconds(30)).until(() -> a.tlsAndNetworkWarnings().isEmpty());
  }

  @Test
  void closesConnectionWhenPeerCaIsNoLongerTrusted() throws Exception {
    TlsFiles files = TestCertificates.copy(TestCertificates.forMember("test", "b"), dir);
    Transport a = start("a");
    Transport b = start("b", files);
    assertThat(echo(a, "b")).isEqualTo("hi");
    assertThat(echo(b, "a")).isEqualTo("hi");

    TestCertificates.replace(files, TestCertificates.forMember("stranger", "test", "b"));

    await().atMost(Duration.ofSeconds(30)).until(() -> count(b, "outdated_certificates") == 2);
    awaitFailure(a, "b", "was signed by another CA");
    awaitFailure(b, "a", "was signed by another CA");
  }

  /**
   * Asserts that writing or the following read fails. With TLS 1.3, a client can write before it
   * learns that it was rejected.
   */
  private static void assertRejected(SSLSocket socket) {
    assertThatThrownBy(
            () -> {
              socket.getOutputStream().write(encodeHandshake("test", "a", "b"));
              if (socket.getInputStream().read() < 0) {
                throw new IOException("closed");
              }
            })
        .isInstanceOf(IOException.class);
  }

  /**
   * Connects with a JDK TLS client that trusts any server and presents the given certificate, or
   * none if null.
   */
  private SSLSocket connectWithTls(
      String to, @org.jspecify.annotations.Nullable TlsFiles clientCredentials) throws Exception {
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(
        clientCredentials == null ? null : keys(clientCredentials),
        new TrustManager[] {new TrustsAnybody()},
        null);
    return (SSLSocket)
        context
            .getSocketFactory()
            .createSocket(echoes.connect(to), members.get(to).host(), members.get(to).port(), true);
  }

  private static KeyManager[] keys(TlsFiles clientCredentials) throws Exception {
    char[] password = "x".toCharArray();
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    java.security.cert.Certificate certificate;
    try (var in = Files.newInputStream(clientCredentials.certificate())) {
      certificate =
          java.security.cert.CertificateFactory.getInstance("X.509").generateCertificate(in);
    }
    String base64 =
        Files.readString(clientCredentials.key())
            .replaceAll("-----[A-Z ]+-----", "")
            .replaceAll("\\s", "");
    store.setKeyEntry(
        "x",
        java.security.KeyFactory.getInstance("EC")
            .generatePrivate(
                new java.security.spec.PKCS8EncodedKeySpec(
                    java.util.Base64.getDecoder().decode(base64))),
        password,
        new java.security.cert.Certificate[] {certificate});
    KeyManagerFactory factory = KeyManagerFactory.getInstance("PKIX");
    factory.init(store, password);
    return factory.getKeyManagers();
  }

  private static final class TrustsAnybody implements javax.net.ssl.X509TrustManager {
    @Override
    public void checkClientTrusted(java.security.cert.X509Certificate[] chain, String type) {}

    @Override
    public void checkServerTrusted(java.security.cert.X509Certificate[] chain, String type) {}

    @Override
    public java.security.cert.X509Certificate[] getAcceptedIssuers() {
      return new java.security.cert.X509Certificate[0];
    }
  }

  private static byte[] encodeHandshake(String cluster, String from, String to) {
    var buffer =
        new HandshakeRequest(cluster, from, to)
            .encode(io.netty.buffer.UnpooledByteBufAllocator.DEFAULT);
    byte[] bytes = new byte[buffer.readableBytes()];
    buffer.readBytes(bytes);
    buffer.release();
    return bytes;
  }
}
