package io.ssyncd.log.atomix.net;

import io.netty.channel.Channel;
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
 * Limits incoming connections, so that a connection flood cannot lock out a member. Connections
 * that have sent nothing and connections in the handshake have separate limits. When a limit is
 * reached, a connection from the address with the most connections is evicted: the oldest silent
 * one, or a random one in the handshake. Each member has its own limit too, and normally needs one
 * connection, or two while it reconnects. Thread-safe.
 */
final class Lobby {
  /**
   * The limit on connections that have sent nothing yet, and separately on connections in the
   * handshake.
   */
  static final int MOST_UNKNOWN = 64;

  /** The maximum number of open connections from one member. */
  static final int MOST_OF_ONE = 4;

  private final NetCounters counters;
  private final Complaints complaints;
  private final List<Channel> silent = new ArrayList<>();
  private final List<Channel> greeting = new ArrayList<>();
  private final Map<String, Deque<Channel>> known = new HashMap<>();

  Lobby(NetCounters counters, Complaints complaints) {
    this.counters = counters;
    this.complaints = complaints;
  }

  /** Registers a newly accepted connection, and evicts another one if the limit is reached. */
  void enter(Channel channel) {
    makeWay(seat(channel, silent));
  }

  /** Moves a connection to the handshake stage when its first bytes arrive. */
  void speaks(Channel channel) {
    makeWay(begin(channel));
  }

  private synchronized @Nullable Channel begin(Channel channel) {
    return silent.remove(channel) ? seat(channel, greeting) : null;
  }

  private synchronized @Nullable Channel seat(Channel channel, List<Channel> room) {
    Channel drawn = null;
    if (room.size() == MOST_UNKNOWN) {
      Map<String, Long> byAddress =
          room.stream().collect(Collectors.groupingBy(Lobby::address, Collectors.counting()));
      Long most = Collections.max(byAddress.values());
      List<Channel> oldestFirst =
          room.stream().filter(one -> most.equals(byAddress.get(address(one)))).toList();
      // A real member sends data immediately, so evict the oldest silent connection. Handshake
      // times vary by host, so evict a random connection at that stage.
      int place = room == silent ? 0 : ThreadLocalRandom.current().nextInt(oldestFirst.size());
      drawn = oldestFirst.get(place);
      room.remove(drawn);
    }
    room.add(channel);
    return drawn;
  }

  private static String address(Channel channel) {
    return String.valueOf(Channels.address(channel));
  }

  private void makeWay(@Nullable Channel drawn) {
    if (drawn != null) {
      counters.tooManyConnections.increment();
      complaints.about(
          drawn,
          "the connection was dropped because more than "
              + MOST_UNKNOWN
              + " connections were waiting for a handshake");
      Channels.close(drawn);
    }
  }

  /**
   * Assigns a connection to a member after its handshake. Returns the connection that the caller
   * must close to respect the limits, or null.
   */
  synchronized @Nullable Channel greeted(Channel channel, String member) {
    if (!greeting.remove(channel)) {
      return channel;
    }
    Deque<Channel> all = known.computeIfAbsent(member, unused -> new ArrayDeque<>());
    all.addLast(channel);
    return all.size() > MOST_OF_ONE ? all.removeFirst() : null;
  }

  /** Stops tracking a closed connection. */
  synchronized void left(Channel channel) {
    silent.remove(channel);
    greeting.remove(channel);
    known.values().forEach(all -> all.remove(channel));
  }

  /** Returns all open incoming connections. */
  synchronized List<Channel> all() {
    List<Channel> all = new ArrayList<>(silent);
    all.addAll(greeting);
    known.values().forEach(all::addAll);
    return all;
  }
}
