package io.ssyncd.log.atomix.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.Channel;
import io.netty.handler.ssl.SslHandler;
import io.ssyncd.log.Audience;
import io.ssyncd.log.tls.TestCertificates;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.net.ssl.SSLEngine;
import org.apache.commons.lang3.reflect.FieldUtils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("raft")
@Tag("short")
class FrameChannelTest {
  private static final int SMALL = FrameChannel.MAX_DIRECT_BYTES - 100;

  private final EchoTransports echoes = new EchoTransports();
  private final List<Integer> received = new CopyOnWriteArrayList<>();
  private final List<CompletableFuture<byte[]>> responses = new ArrayList<>();

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void framesKeepTheirOrderWhenTheSocketFillsAndSizesAlternate(boolean tls) throws Exception {
    CompletableFuture<Void> reading = new CompletableFuture<>();
    try (echoes) {
      Transport sender = start("a", tls);
      start("b", tls)
          .registerHandler(
              "count",
              (from, bytes) -> {
                reading.join();
                received.add(ByteBuffer.wrap(bytes).getInt());
                return CompletableFuture.completedFuture(EchoTransports.HI);
              });
      assertThat(EchoTransports.echo(sender, "b")).isEqualTo("hi");

      int beforeRefusal = 0;
      while (send(sender, SMALL)) {
        beforeRefusal++;
      }
      reading.complete(null);
      responses.forEach(CompletableFuture::join);
      for (int i = 0; i < 100; i++) {
        assertThat(send(sender, i % 3 == 0 ? 3 * SMALL : Integer.BYTES)).isTrue();
      }
      responses.forEach(CompletableFuture::join);

      assertThat(received).hasSize(beforeRefusal + 100).isSorted().doesNotHaveDuplicates();
      assertThat(sender.counters().connects.sum()).isEqualTo(1);
    }
  }

  @Test
  void requestsContinueAfterThePeerHasUpdatedItsTlsKeys() throws Exception {
    try (echoes) {
      Transport sender = start("a", /* tls= */ true);
      start("b", /* tls= */ true);
      assertThat(EchoTransports.echo(sender, "b")).isEqualTo("hi");
      Object connection = ((Map<?, ?>) FieldUtils.readField(sender, "outgoing", true)).get("b");
      Channel channel = (Channel) FieldUtils.readField(connection, "channel", true);
      SSLEngine engine = channel.pipeline().get(SslHandler.class).engine();

      for (int i = 0; i < 3; i++) {
        // In TLS 1.3, this makes both sides update their keys.
        engine.beginHandshake();
        assertThat(EchoTransports.echo(sender, "b")).isEqualTo("hi");
      }

      assertThat(sender.counters().connects.sum()).isEqualTo(1);
    }
  }

  /** Returns false if the transport's limits refuse the request. */
  private boolean send(Transport sender, int bytes) {
    byte[] payload = ByteBuffer.allocate(bytes).putInt(responses.size()).array();
    CompletableFuture<byte[]> response =
        sender.sendRequest("b", "count", payload, Duration.ofMinutes(1));
    return !response.isCompletedExceptionally() && responses.add(response);
  }

  private Transport start(String name, boolean tls) throws Exception {
    TransportIdentity identity =
        new TransportIdentity("test", name, echoes.members, null, Audience.OPERATOR);
    return echoes.startWithEchoHandler(
        tls
            ? Transport.withTls(
                identity,
                List.of(),
                TestCertificates.forMember("test", name),
                NetworkFaultInjector.ALLOW_ALL)
            : new Transport(identity, List.of(), NetworkFaultInjector.ALLOW_ALL));
  }
}
