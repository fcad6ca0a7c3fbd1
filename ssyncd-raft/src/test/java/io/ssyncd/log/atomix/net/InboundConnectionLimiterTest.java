package io.ssyncd.log.atomix.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests which connection is evicted when there are too many unauthenticated connections. */
@Tag("security")
class InboundConnectionLimiterTest {
  private static final int FLOOD = 100 * InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE;

  private final TransportCounters counters = new TransportCounters();
  private final InboundConnectionLimiter limiter =
      new InboundConnectionLimiter(counters, new RejectedPeerLog("b"));

  private EmbeddedChannel acceptConnectionFrom(String address) {
    EmbeddedChannel channel =
        new EmbeddedChannel() {
          @Override
          protected SocketAddress remoteAddress0() {
            return new InetSocketAddress(address, 1);
          }
        };
    limiter.onAccepted(channel);
    return channel;
  }

  @Test
  void handshakingConnectionSurvivesFloodOfIdleConnections() {
    EmbeddedChannel member = acceptConnectionFrom("127.0.0.1");
    limiter.moveToHandshakeStage(member);
    for (int i = 0; i < FLOOD; i++) {
      acceptConnectionFrom("127.0.0.1");
    }
    assertThat(member.isOpen()).isTrue();
    assertThat(limiter.openChannels())
        .hasSize(InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE + 1);
    assertThat(counters.snapshot())
        .containsEntry(
            "too_many_connections",
            (long) FLOOD - InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE);
    assertThat(limiter.registerMemberConnection(member, "a")).isNull();
  }

  @Test
  void floodFromOneAddressDoesNotAbortOtherHandshakes() {
    EmbeddedChannel member = acceptConnectionFrom("127.0.0.1");
    limiter.moveToHandshakeStage(member);
    for (int i = 0; i < FLOOD; i++) {
      limiter.moveToHandshakeStage(acceptConnectionFrom("127.0.0.9"));
    }
    assertThat(member.isOpen()).isTrue();
    assertThat(limiter.openChannels())
        .hasSize(InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE);
  }

  /**
   * The newest connection is never evicted, so a member that shares its address with a flood always
   * has a chance to connect.
   */
  @Test
  void neverEvictsNewestConnection() {
    for (int i = 0; i < FLOOD; i++) {
      EmbeddedChannel newest = acceptConnectionFrom("127.0.0.1");
      assertThat(newest.isOpen()).isTrue();
      limiter.moveToHandshakeStage(newest);
      assertThat(newest.isOpen()).isTrue();
    }
    assertThat(limiter.openChannels())
        .hasSize(InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE);
  }

  /** When every connection comes from a different address, any of them may be evicted. */
  @Test
  void evictsRandomConnectionWhenAllComeFromDifferentAddresses() {
    int stayed = 0;
    for (int i = 0; i < 100; i++) {
      EmbeddedChannel member = acceptConnectionFrom("10.1.0." + i);
      limiter.moveToHandshakeStage(member);
      for (int other = 0;
          other < InboundConnectionLimiter.MAX_UNAUTHENTICATED_PER_STAGE / 8;
          other++) {
        limiter.moveToHandshakeStage(acceptConnectionFrom("10.2." + i + "." + other));
      }
      stayed += member.isOpen() ? 1 : 0;
    }
    // About seven in eight connections should survive, so fewer than half is extremely unlikely.
    assertThat(stayed).isGreaterThan(50);
  }
}
