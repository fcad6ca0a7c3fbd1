package io.ssyncd.daemon.check;

import io.ssyncd.daemon.settings.internal.HostNameResolver;
import io.ssyncd.log.LogConfig;
import io.ssyncd.log.LogConfig.MemberAddress;
import io.ssyncd.node.Warning;
import io.ssyncd.node.warning.HostWarning;
import io.ssyncd.node.warning.WarningField;
import io.ssyncd.node.warning.WarningType;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;

/**
 * Checks that the configured member addresses resolve on this host and are usable for connections
 * between members.
 */
final class MemberAddressCheck {
  private final LogConfig log;
  private final Map<String, HostNameResolver.LookupResult> resolved = new TreeMap<>();
  private final HostNameResolver.LookupResult listenResult;

  /**
   * Resolves the host names of all members in parallel. Blocks for at most {@link
   * HostNameResolver#TIMEOUT}.
   */
  MemberAddressCheck(LogConfig log) {
    this.log = log;
    Map<String, HostNameResolver> lookups = new TreeMap<>();
    log.members().forEach((name, at) -> lookups.put(name, HostNameResolver.start(at.host())));
    listenResult = HostNameResolver.start(log.listenAddress().host()).awaitResultOrTimeout();
    lookups.forEach((name, lookup) -> resolved.put(name, lookup.awaitResultOrTimeout()));
  }

  List<Warning> warnings() {
    boolean spansHosts =
        resolved.values().stream().anyMatch(MemberAddressCheck::appearsToBeOnSeparateHost);
    List<Warning> all = new ArrayList<>();
    for (String name : log.members().keySet()) {
      checkMemberAddress(name, spansHosts).ifPresent(all::add);
    }
    return all;
  }

  /**
   * Returns whether a member's DNS result suggests that the members run on different hosts. That is
   * the case if the name is unknown, or resolves to an address other than a loopback or wildcard
   * address. A lookup that timed out returns false.
   */
  private static boolean appearsToBeOnSeparateHost(HostNameResolver.LookupResult dnsResult) {
    return dnsResult
        .address()
        .map(address -> !address.isLoopbackAddress() && !address.isAnyLocalAddress())
        .orElse(!dnsResult.timedOut());
  }

  private Optional<Warning> checkMemberAddress(String name, boolean clusterSpansMultipleHosts) {
    boolean self = name.equals(log.member());
    MemberAddress memberAddress =
        self ? log.listenAddress() : Objects.requireNonNull(log.members().get(name));
    HostNameResolver.LookupResult result =
        self ? listenResult : Objects.requireNonNull(resolved.get(name));
    if (result.timedOut()) {
      return createWarningAboutMember(
          HostWarning.NOT_CHECKED,
          name,
          "The address of %s could not be checked, because resolving %s took more than %d s."
              .formatted(name, memberAddress.host(), HostNameResolver.TIMEOUT.toSeconds()));
    }
    if (result.address().isEmpty()) {
      return createWarningAboutMember(
          HostWarning.ADDRESS_UNRESOLVED,
          name,
          "The host name %s of member %s does not resolve, so %s. Use an IP address in cluster.members, or add the name to /etc/hosts."
              .formatted(
                  memberAddress.host(),
                  name,
                  self
                      ? "the daemon cannot accept connections yet"
                      : "this member cannot connect to it"));
    }
    // A sidecar forwards connections to a listen address on loopback.
    if (result.isLoopback() && clusterSpansMultipleHosts && !(self && log.listen().isPresent())) {
      return createWarningAboutMember(
          HostWarning.ADDRESS_LOOPBACK,
          name,
          "Member %s has the loopback address %s, so %s. Use its network address in cluster.members, or correct /etc/hosts."
              .formatted(
                  name,
                  formatAddressWithHostName(memberAddress, result),
                  self
                      ? "members on other hosts cannot reach it"
                      : "connections to that member would never leave this host"));
    }
    return self ? checkAddressIsLocal(result.address().get()) : Optional.empty();
  }

  /**
   * Checks that a local interface has the address. A trial bind is not used, because it always
   * succeeds with {@code ip_nonlocal_bind}.
   */
  private Optional<Warning> checkAddressIsLocal(InetAddress address) {
    try {
      if (address.isLoopbackAddress()
          || address.isAnyLocalAddress()
          || NetworkInterface.getByInetAddress(address) != null) {
        return Optional.empty();
      }
      return createWarningAboutMember(
          HostWarning.ADDRESS_NOT_LOCAL,
          log.member(),
          "No interface of this host has the address %s of member %s, so the other members cannot reach it. Check the settings node, cluster.members and cluster.listen."
              .formatted(describeListenAddress(), log.member()));
    } catch (SocketException e) {
      return createWarningAboutMember(
          HostWarning.NOT_CHECKED,
          log.member(),
          "This host's addresses could not be checked: " + e.getMessage());
    }
  }

  /**
   * Returns the address to listen on, such as {@code 10.0.0.1:7777}, followed by the configured
   * host name if there is one.
   */
  String describeListenAddress() {
    return formatAddressWithHostName(log.listenAddress(), listenResult);
  }

  private static String formatAddressWithHostName(
      MemberAddress memberAddress, HostNameResolver.LookupResult dnsResult) {
    boolean ipv6Literal = memberAddress.host().contains(":");
    return dnsResult
        .address()
        .map(InetAddress::getHostAddress)
        .filter(ip -> !ipv6Literal && !ip.equals(memberAddress.host()))
        .map(
            ip ->
                new MemberAddress(ip, memberAddress.port()).text()
                    + " ("
                    + memberAddress.host()
                    + ")")
        .orElse(memberAddress.text());
  }

  private static Optional<Warning> createWarningAboutMember(
      WarningType warningType, String member, String text) {
    return Optional.of(warningType.createWarning(text, WarningField.MEMBER.withValue(member)));
  }
}
