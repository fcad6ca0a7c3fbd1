package io.ssyncd.log.atomix.net;

import static io.ssyncd.log.atomix.net.EchoTransports.awaitFailure;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.ssyncd.log.Audience;
import io.ssyncd.log.LoopbackNetwork;
import io.ssyncd.log.tls.TestCertificates;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/**
 * Tests that a slow TLS handshake is logged as a timeout, not as an unknown peer or a certificate
 * problem.
 */
@Tag("raft")
class SlowPeerTest {
  private static final String CAUSE = "TLS handshake did not complete within 3000 ms";

  private final EchoTransports echoes = new EchoTransports();
  private final Logger log = (Logger) LoggerFactory.getLogger(SlowPeerTest.class.getPackageName());
  private final ListAppender<ILoggingEvent> logAppender = new ListAppender<>();

  @BeforeEach
  void listen() {
    logAppender.start();
    log.addAppender(logAppender);
  }

  @AfterEach
  void stop() {
    log.detachAppender(logAppender);
    echoes.close();
  }

  private Transport start(String name) throws Exception {
    return echoes.startWithEchoHandler(
        Transport.withTls(
            new TransportIdentity("test", name, echoes.members, null, Audience.OPERATOR),
            List.of(),
            TestCertificates.forMember("test", name),
            NetworkFaultInjector.ALLOW_ALL));
  }

  /** Returns the log lines that mention the address, which excludes lines from concurrent tests. */
  private List<String> logLinesMentioning(String address) {
    return List.copyOf(logAppender.list).stream()
        .map(ILoggingEvent::getFormattedMessage)
        .filter(line -> line.contains(address))
        .toList();
  }

  @Test
  void logsOutboundTlsHandshakeTimeout() throws Exception {
    String host = echoes.members.get("b").host();
    try (ServerSocket silent =
        new ServerSocket(LoopbackNetwork.PORT, 10, InetAddress.getByName(host))) {
      Transport a = start("a");
      awaitFailure(a, "b", CAUSE);
      assertThat(logLinesMentioning(silent.getInetAddress().getHostAddress()))
          .isNotEmpty()
          .allSatisfy(line -> assertThat(line).contains("a cannot connect to b", CAUSE));
    }
  }

  @Test
  void logsInboundTlsHandshakeTimeout() throws Exception {
    Transport b = start("b");
    try (Socket slow = echoes.connect("b")) {
      slow.getOutputStream().write(new byte[] {0x16, 3, 1, 2, 0, 1});
      assertThat(slow.getInputStream().read()).isNegative();
      String from = ":" + slow.getLocalPort();
      await().atMost(EchoTransports.TIMEOUT).until(() -> !logLinesMentioning(from).isEmpty());
      assertThat(logLinesMentioning(from)).singleElement().asString().contains(CAUSE);
    }
    assertThat(b.counters().snapshot()).containsEntry("tls_failures", 1L);
    assertThat(b.counters().snapshot()).containsEntry("strangers", 0L);
  }
}
