package io.ssyncd.log.atomix.net;

import io.netty.channel.Channel;
import io.ssyncd.log.AddressRange;
import io.ssyncd.log.Audience;
import java.net.InetAddress;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Decides which IP addresses may connect: those of the routes to the members, and the configured
 * ranges. Thread-safe.
 */
final class PeerAddressAllowlist {
  private final String self;
  private final List<AddressRange> ranges;
  private final MemberAddressBook addressBook;
  private final Audience audience;

  PeerAddressAllowlist(
      String self, List<AddressRange> ranges, MemberAddressBook addressBook, Audience audience) {
    this.audience = audience;
    this.self = self;
    this.ranges = List.copyOf(ranges);
    this.addressBook = addressBook;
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
                + " is not a member's address and is not listed in "
                + audience.choose("cluster.allow", "allow(...)")
                + " on "
                + self);
  }

  private boolean isAllowed(InetAddress address) {
    return addressBook.isAddressOfAnyMember(address)
        || ranges.stream().anyMatch(range -> range.contains(address));
  }
}
