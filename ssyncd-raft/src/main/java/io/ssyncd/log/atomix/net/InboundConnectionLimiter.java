package io.ssyncd.log.atomix.net;

import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Limits incoming connections, so that a connection flood cannot lock out a member. Thread-safe.
 * There are three separate limits:
 *
 * <ul>
 *   <li>Connections that have sent nothing yet. At the limit, the oldest one from the IP address
 *       with the most such connections is closed.
 *   <li>Connections in the handshake. At the limit, a random one from the IP address with the most
 *       such connections is closed.
 *   <li>Established connections per member. A member normally needs one, or two while it
 *       reconnects.
 * </ul>
 */
final class InboundConnectionLimiter {
  private static final AttributeKey<Boolean> SUPERSEDED = AttributeKey.valueOf("ssyncd-superseded");

  /**
   * The limit on connections that have sent nothing yet, and separately on connections in the
   * handshake.
   */
  static final int MAX_UNAUTHENTICATED_PER_STAGE = 64;

  /** The maximum number of open connections from one member. */
  static final int MAX_PER_MEMBER = 4;

  private final TransportCounters counters;
  private final RejectedPeerLog rejectedPeerLog;
  private final List<Channel> silent = new ArrayList<>();
  private final List<Channel> handshaking = new ArrayList<>();
  private final Map<String, Deque<Channel>> connectionsByMember = new HashMap<>();

  InboundConnectionLimiter(TransportCounters counters, RejectedPeerLog rejectedPeerLog) {
    this.counters = counters;
    this.rejectedPeerLog = rejectedPeerLog;
  }

  /** Registers a newly accepted connection, and evicts another one if the limit is reached. */
  void onAccepted(Channel channel) {
    closeEvicted(addAndReturnEvictedConnection(channel, silent));
  }

  /** Moves a connection to the handshake stage when its first bytes arrive. */
  void moveToHandshakeStage(Channel channel) {
    closeEvicted(moveToHandshakeStageWithEviction(channel));
  }

  private synchronized @Nullable Channel moveToHandshakeStageWithEviction(Channel channel) {
    return silent.remove(channel) ? addAndReturnEvictedConnection(channel, handshaking) : null;
  }

  private synchronized @Nullable Channel addAndReturnEvictedConnection(
      Channel channel, List<Channel> connectionsInSameStage) {
    Channel evicted = null;
    if (connectionsInSameStage.size() == MAX_UNAUTHENTICATED_PER_STAGE) {
      Map<String, Long> byAddress =
          connectionsInSameStage.stream()
              .collect(
                  Collectors.groupingBy(
                      InboundConnectionLimiter::remoteAddressText, Collectors.counting()));
      Long highestCount = Collections.max(byAddress.values());
      List<Channel> oldestFirst =
          connectionsInSameStage.stream()
              .filter(one -> highestCount.equals(byAddress.get(remoteAddressText(one))))
              .toList();
      // Close the connection that is least likely to be a real member's. Among connections that
      // have sent nothing, that is the oldest, because a real member sends data immediately. Among
      // connections in the handshake, pick one at random, because a real member's handshake can be
      // slow.
      int victimIndex =
          connectionsInSameStage == silent
              ? 0
              : ThreadLocalRandom.current().nextInt(oldestFirst.size());
      evicted = oldestFirst.get(victimIndex);
      connectionsInSameStage.remove(evicted);
    }
    connectionsInSameStage.add(channel);
    return evicted;
  }

  private static String remoteAddressText(Channel channel) {
    return String.valueOf(NettyChannels.remoteAddress(channel));
  }

  private void closeEvicted(@Nullable Channel evicted) {
    if (evicted != null) {
      counters.tooManyConnections.increment();
      rejectedPeerLog.warnOfFailedConnection(
          evicted,
          "the connection was dropped because more than "
              + MAX_UNAUTHENTICATED_PER_STAGE
              + " connections were waiting for a handshake");
      NettyChannels.close(evicted);
    }
  }

  /**
   * Registers a connection as a member's established connection after the handshake.
   *
   * @return a connection that the caller must close, or null. It is the member's oldest connection
   *     if the member now has too many, or {@code channel} itself if it was already evicted or
   *     closed
   */
  synchronized @Nullable Channel registerMemberConnection(Channel channel, String member) {
    if (!handshaking.remove(channel)) {
      return channel;
    }
    Deque<Channel> all = connectionsByMember.computeIfAbsent(member, unused -> new ArrayDeque<>());
    all.forEach(older -> older.attr(SUPERSEDED).set(true));
    all.addLast(channel);
    return all.size() > MAX_PER_MEMBER ? all.removeFirst() : null;
  }

  /** Returns whether the connection's member may have established another one since. */
  static boolean isSuperseded(Channel channel) {
    return channel.hasAttr(SUPERSEDED) || !channel.isOpen();
  }

  synchronized void onClosed(Channel channel) {
    silent.remove(channel);
    handshaking.remove(channel);
    connectionsByMember.values().forEach(all -> all.remove(channel));
  }

  synchronized List<Channel> openChannels() {
    List<Channel> all = new ArrayList<>(silent);
    all.addAll(handshaking);
    connectionsByMember.values().forEach(all::addAll);
    return all;
  }
}
