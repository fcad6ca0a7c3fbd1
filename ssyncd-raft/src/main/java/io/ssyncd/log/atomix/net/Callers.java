package io.ssyncd.log.atomix.net;

import io.ssyncd.log.LogConfig;
import io.ssyncd.log.atomix.net.TransportIdentity.MemberEndpoint;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Records the callers: the non-members whose handshake names this member and its cluster. They are
 * rejected like any non-member, but a sole founder asks them whether it belongs to their cluster.
 * Thread-safe.
 */
public final class Callers {
  /** Says whose handshakes are read and recorded. */
  public enum Hosts {
    NONE,
    /** The hosts that have an allowed address, a certificate or the shared key. */
    TRUSTED,
    /** Also all other hosts, if the transport has neither TLS nor a shared key. */
    ALL
  }

  /** One incoming connection. Its name and address are confined to the network thread. */
  static final class Call {
    private final long acceptedNanos;
    @Nullable String name;
    @Nullable MemberEndpoint address;

    private Call(long acceptedNanos) {
      this.acceptedNanos = acceptedNanos;
    }
  }

  private record Caller(MemberEndpoint address, long lastCallNanos) {}

  private final Set<Call> openCalls = new HashSet<>();
  private final Map<String, Caller> byName = new HashMap<>();
  private Hosts recorded = Hosts.NONE;

  public synchronized void listenTo(Hosts hosts) {
    recorded = hosts;
    if (hosts == Hosts.NONE) {
      byName.clear();
    }
  }

  /** Returns null if the new connection is not recorded. Otherwise {@link #end} must follow. */
  synchronized @Nullable Call begin(boolean trusted, long nowNanos) {
    if (recorded == Hosts.NONE || (recorded == Hosts.TRUSTED && !trusted)) {
      return null;
    }
    Call call = new Call(nowNanos);
    openCalls.add(call);
    return call;
  }

  synchronized void end(Call call, long nowNanos) {
    openCalls.remove(call);
    String name = call.name;
    MemberEndpoint address = call.address;
    if (name != null
        && address != null
        && (byName.size() < LogConfig.MAX_MEMBERS || byName.containsKey(name))) {
      byName.put(name, new Caller(address, nowNanos));
    }
  }

  /** Returns whether a connection from before this time may still turn out to be a caller's. */
  public synchronized boolean hasOpenCallFromBefore(long nanos) {
    return openCalls.stream().anyMatch(call -> call.acceptedNanos - nanos < 0);
  }

  public synchronized void forgetThoseSilentSince(long nanos) {
    byName.values().removeIf(caller -> caller.lastCallNanos - nanos < 0);
  }

  /** Returns the address on which each caller listens, by name. */
  public synchronized Map<String, MemberEndpoint> addresses() {
    Map<String, MemberEndpoint> addresses = new TreeMap<>();
    byName.forEach((name, caller) -> addresses.put(name, caller.address));
    return addresses;
  }
}
