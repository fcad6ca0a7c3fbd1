package io.ssyncd.log.atomix.net;

import io.netty.channel.Channel;
import io.ssyncd.log.MinuteRation;
import java.util.OptionalLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Logs warnings about failed incoming connections. The warnings are rate-limited, because any host
 * can trigger them. Thread-safe.
 */
final class Complaints {
  private static final Logger log = LoggerFactory.getLogger(Complaints.class);

  private static final int MOST = 10;

  private final String self;
  private final MinuteRation ration = new MinuteRation(MOST);

  /**
   * @param self the local member's name, for log messages
   */
  Complaints(String self) {
    this.self = self;
  }

  void about(Channel channel, String what) {
    OptionalLong unsaid = ration.toSay(System.nanoTime());
    if (unsaid.isEmpty()) {
      return;
    }
    if (unsaid.getAsLong() > 0) {
      log.warn(
          "Suppressed {} further warnings about failed incoming connections.", unsaid.getAsLong());
    }
    log.warn(
        "A connection from {} to {} failed: {}.", channel.remoteAddress(), self, printable(what));
  }

  /**
   * Truncates untrusted text and replaces its control characters, so that a peer cannot forge log
   * lines.
   */
  private static String printable(String text) {
    String cut = text.length() > 300 ? text.substring(0, 300) : text;
    return cut.replaceAll("\\p{Cntrl}", "?");
  }
}
