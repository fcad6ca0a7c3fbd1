package io.ssyncd.log.atomix.net;

import io.netty.channel.Channel;
import io.ssyncd.log.concurrent.MinuteRation;
import java.util.OptionalLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs warnings about failed incoming connections. The warnings are rate-limited, because any host
 * can trigger them. Thread-safe.
 */
final class RejectedPeerLog {
  private static final Logger log = LoggerFactory.getLogger(RejectedPeerLog.class);

  private static final int MAX_WARNINGS_PER_MINUTE = 10;

  final RetryingNonMembers nonMembers = new RetryingNonMembers();

  private final String self;
  private final MinuteRation rateLimiter = new MinuteRation(MAX_WARNINGS_PER_MINUTE);

  /**
   * @param self the local member's name, for log messages
   */
  RejectedPeerLog(String self) {
    this.self = self;
  }

  void warnOfRejection(Channel channel, HandshakeResponse rejection) {
    if (rejection.isRejectedAsNonMember()) {
      nonMembers.onRejected(NettyChannels.remoteAddress(channel), System.nanoTime());
    }
    warnOfFailedConnection(channel, rejection.text());
  }

  void warnOfFailedConnection(Channel channel, String reason) {
    OptionalLong suppressedCount = rateLimiter.toSay(System.nanoTime());
    if (suppressedCount.isEmpty()) {
      return;
    }
    if (suppressedCount.getAsLong() > 0) {
      log.warn(
          "Suppressed {} further warnings about failed incoming connections.",
          suppressedCount.getAsLong());
    }
    log.warn(
        "A connection from {} to {} failed: {}.", channel.remoteAddress(), self, sanitize(reason));
  }

  /**
   * Truncates untrusted text and replaces its control characters, so that a peer cannot forge log
   * lines.
   */
  private static String sanitize(String text) {
    String truncated = text.length() > 300 ? text.substring(0, 300) : text;
    return truncated.replaceAll("\\p{Cntrl}", "?");
  }
}
