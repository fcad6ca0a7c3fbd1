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
 * The connections that others made to us, bounded so that no flood of them keeps a member out. A
 * member speaks as soon as it is connected, and its greeting may take long, with TLS: so those that
 * have said nothing make place for each other, and those that greet for each other. Who has to go
 * is of an address with most of them: who has been silent longest, or any that greets. And a member
 * needs one connection, two while it reconnects. Thread-safe.
 */
final class Lobby {
  /** How many may be open that have said nothing, and how many that have not greeted yet. */
  static final int MOST_UNKNOWN = 64;

  /** How many may be open of one member. */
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

  /** Takes a new one. */
  void enter(Channel channel) {
    makeWay(seat(channel, silent));
  }

  /** It has begun to speak. */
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
      // A member speaks at once. How long it greets depends on the host, so any may stay.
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

  /** It is a member's; the one that has to go for it is returned. */
  synchronized @Nullable Channel greeted(Channel channel, String member) {
    if (!greeting.remove(channel)) {
      return channel;
    }
    Deque<Channel> all = known.computeIfAbsent(member, unused -> new ArrayDeque<>());
    all.addLast(channel);
    return all.size() > MOST_OF_ONE ? all.removeFirst() : null;
  }

  /** It is closed. */
  synchronized void left(Channel channel) {
    silent.remove(channel);
    greeting.remove(channel);
    known.values().forEach(all -> all.remove(channel));
  }

  /** All that are open. */
  synchronized List<Channel> all() {
    List<Channel> all = new ArrayList<>(silent);
    all.addAll(greeting);
    known.values().forEach(all::addAll);
    return all;
  }
}
