package io.ssyncd.log.atomix;

import io.ssyncd.log.atomix.net.NetworkFaultInjector;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A network that drops some of the first messages in each direction and delays others beyond the
 * request timeout, and then becomes reliable. The seed determines which messages are affected.
 */
final class LossyNetwork implements NetworkFaultInjector {
  private static final int LATE_MILLIS = 1200;
  private static final int MAX_NORMAL_DELAY_MILLIS = 30;

  private final long seed;
  private final int messages;
  private final Map<String, Link> links = new ConcurrentHashMap<>();

  /**
   * @param messages how many initial messages in each direction may be dropped or delayed
   */
  LossyNetwork(long seed, int messages) {
    this.seed = seed;
    this.messages = messages;
  }

  @Override
  public boolean allowsMessage(String from, String to) {
    return link(from, to).allowsMessage();
  }

  @Override
  public long simulatedMessageDelayMillis(String from, String to) {
    return link(from, to).delayMillis();
  }

  private Link link(String from, String to) {
    return links.computeIfAbsent(from + ">" + to, name -> new Link(seed ^ name.hashCode()));
  }

  private final class Link {
    private final SplittableRandom random;
    private int left = messages;

    Link(long seed) {
      random = new SplittableRandom(seed);
    }

    /**
     * Returns false to drop a message. Called both when the message is sent and when it arrives.
     */
    synchronized boolean allowsMessage() {
      return left == 0 || random.nextInt(10) != 0;
    }

    synchronized long delayMillis() {
      if (left == 0) {
        return 0;
      }
      left--;
      return random.nextInt(3) == 0 ? LATE_MILLIS : random.nextInt(MAX_NORMAL_DELAY_MILLIS);
    }
  }
}
