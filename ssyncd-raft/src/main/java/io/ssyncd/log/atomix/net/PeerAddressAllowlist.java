package io.ssyncd.log.atomix.net;

import io.netty.channel.Channel;
import io.ssyncd.log.AddressRange;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which IP addresses may connect: those of the members, and the configured ranges. Host
 * names are resolved on the resolver thread when the members change, and at most every few seconds
 * when an unknown address connects. Thread-safe.
 */
final class PeerAddressAllowlist {
  private static final Logger log = LoggerFactory.getLogger(PeerAddressAllowlist.class);

  private static final long MIN_LOOKUP_INTERVAL_NANOS = TimeUnit.SECONDS.toNanos(5);

  private static final Pattern NUMERIC = Pattern.compile("[0-9.]+|[0-9A-Fa-f.:%]*:.*");

  private final String self;
  private final List<AddressRange> ranges;
  private final MemberAddressBook addressBook;
  private final Executor resolver;
  private final AtomicLong lastLookupNanos =
      new AtomicLong(System.nanoTime() - MIN_LOOKUP_INTERVAL_NANOS);

  /** The IP addresses of each member's host, from the last lookup. */
  private volatile Map<String, Set<InetAddress>> resolvedHosts = Map.of();

  PeerAddressAllowlist(
      String self, List<AddressRange> ranges, MemberAddressBook addressBook, Executor resolver) {
    this.self = self;
    this.ranges = List.copyOf(ranges);
    this.addressBook = addressBook;
    this.resolver = resolver;
  }

  /**
   * Returns the rejection to send if the channel's remote address is not allowed, or null if it is
   * allowed.
   */
  @Nullable HandshakeResponse rejectionIfAddressNotAllowed(Channel channel) {
    InetAddress address = NettyChannels.remoteAddress(channel);
    return address != null && isAllowed(address)
        ? null
        : HandshakeResponse.notAMemberRejection(
            (address == null ? "an unknown address" : address.getHostAddress())
                + " is not a member's address and is not listed in cluster.allow on "
                + self);
  }

  private boolean isAllowed(InetAddress address) {
    if (resolvedHosts.values().stream().anyMatch(addresses -> addresses.contains(address))
        || ranges.stream().anyMatch(range -> range.contains(address))) {
      return true;
    }
    long before = lastLookupNanos.get();
    long now = System.nanoTime();
    if (now - before > MIN_LOOKUP_INTERVAL_NANOS && lastLookupNanos.compareAndSet(before, now)) {
      refreshAddresses();
    }
    return false;
  }

  /**
   * Updates the allowed addresses from the member list. IP literals take effect immediately, and
   * host names keep their previous addresses until the DNS lookup completes.
   */
  void refreshAddresses() {
    resolvedHosts = resolveHosts(LookupMode.NUMERIC_ONLY);
    try {
      resolver.execute(() -> resolvedHosts = resolveHosts(LookupMode.ALL));
    } catch (RejectedExecutionException e) {
      log.debug("Skipping the DNS lookup of members because the transport has stopped.", e);
    }
  }

  private Map<String, Set<InetAddress>> resolveHosts(LookupMode lookupMode) {
    Map<String, Set<InetAddress>> found = new HashMap<>();
    for (TransportIdentity.MemberEndpoint member : addressBook.members().values()) {
      String host = member.host();
      Set<InetAddress> last = resolvedHosts.getOrDefault(host, Set.of());
      found.put(
          host,
          lookupMode == LookupMode.ALL || NUMERIC.matcher(host).matches()
              ? resolveOrUseLastKnown(host, last)
              : last);
    }
    return Map.copyOf(found);
  }

  private static Set<InetAddress> resolveOrUseLastKnown(
      String host, Set<InetAddress> lastKnownAddresses) {
    try {
      return Set.of(InetAddress.getAllByName(host));
    } catch (UnknownHostException e) {
      log.debug("Cannot resolve {}. Keeping its last known addresses.", host, e);
      return lastKnownAddresses;
    }
  }

  /**
   * Selects which members' hosts are resolved when the allowlist is refreshed. A member whose host
   * is not resolved keeps its last known IP addresses.
   */
  private enum LookupMode {
    /** Resolves only IP address literals, which needs no DNS lookup and never blocks. */
    NUMERIC_ONLY,
    /**
     * Resolves both IP address literals and host names. This may block on DNS, so only the resolver
     * thread uses this mode.
     */
    ALL
  }
}
