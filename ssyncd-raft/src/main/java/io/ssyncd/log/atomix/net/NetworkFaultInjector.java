package io.ssyncd.log.atomix.net;

/**
 * Lets tests simulate network partitions and delays between members. Blocked messages are dropped
 * silently.
 */
@FunctionalInterface
public interface NetworkFaultInjector {
  /** Delivers all messages without delay, as in production. */
  NetworkFaultInjector ALLOW_ALL = (from, to) -> true;

  /** Returns whether a message from one member is delivered to another. */
  boolean allowsMessage(String from, String to);

  /**
   * Returns the simulated delay in milliseconds before a received message is processed. Different
   * delays can reorder messages.
   */
  default long simulatedMessageDelayMillis(String from, String to) {
    return 0;
  }
}
