package io.ssyncd.node.vip;

import io.ssyncd.log.collect.Lists;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Detects VIP problems that keepalived does not report: keepalived was killed, it hangs, or its
 * interface went down while it was already in FAULT. One thread polls; any thread may read the
 * result.
 */
final class KeepalivedHealthProbe {
  /**
   * keepalived counts as hung if its VRRP sockets hold at least this many unread bytes. The usual
   * sign of a hang is a growing receive queue. This threshold also catches a queue that is full and
   * cannot grow.
   */
  private static final long LONG_QUEUE_BYTES = 64 * 1024;

  private final VipWatch.HostNetworkState host;
  private final List<InetAddress> addresses;

  /** Whether keepalived should be running. Stays false if another program moves the VIP. */
  private boolean expectsKeepalived;

  private long lastUnreadBytes;
  private boolean hung;
  private volatile boolean running;
  private volatile @Nullable String obstacle;

  /**
   * @param expectsKeepalived whether the configuration implies that keepalived runs in this network
   *     namespace. If false, the probe reports a missing keepalived only if it has seen keepalived
   *     running before.
   */
  KeepalivedHealthProbe(
      VipWatch.HostNetworkState host, List<InetAddress> addresses, boolean expectsKeepalived) {
    this.host = host;
    this.addresses = addresses;
    this.expectsKeepalived = expectsKeepalived;
  }

  /** Returns whether the last poll found keepalived's VRRP sockets. */
  boolean isRunning() {
    return running;
  }

  /** Returns why this host cannot take the VIP according to the last poll, or null. */
  @Nullable String lastVipIneligibilityReason() {
    return obstacle;
  }

  /**
   * @param verdict names the VIP's interfaces; null if keepalived's dump is unavailable
   */
  void poll(@Nullable KeepalivedVerdict verdict) {
    try {
      obstacle = findVipIneligibilityReason(verdict);
    } catch (IOException e) {
      obstacle = "the state of the network interfaces cannot be read: " + e.getMessage();
    }
  }

  private @Nullable String findVipIneligibilityReason(@Nullable KeepalivedVerdict verdict)
      throws IOException {
    OptionalLong unread = host.unreadBytesInVrrpSockets();
    running = unread.isPresent();
    detectHangFromVrrpReceiveQueue(unread.orElse(0));
    expectsKeepalived |= running;
    Optional<HostInterface> down = findDownInterface(verdict);
    if (down.isPresent()) {
      return "the VIP's interface " + down.get().name() + " is down";
    }
    if (hung) {
      return "keepalived is hung and does not read incoming VRRP advertisements";
    }
    return expectsKeepalived && !running ? VipIneligibilityDetector.NOT_RUNNING : null;
  }

  /** Without a dump, any interface on a VIP's subnet may be the one that keepalived uses. */
  private Optional<HostInterface> findDownInterface(@Nullable KeepalivedVerdict verdict)
      throws IOException {
    List<HostInterface> all =
        verdict == null && addresses.isEmpty() ? List.of() : host.interfaces();
    if (!Lists.any(all, each -> !each.up())) {
      return Optional.empty();
    }
    if (verdict != null) {
      List<HostInterface> down = all.stream().filter(each -> !each.up()).toList();
      Set<Set<String>> groups = verdict.deviceGroups();
      boolean allGroupsFail =
          groups.stream()
              .allMatch(group -> down.stream().map(HostInterface::name).anyMatch(group::contains));
      return down.stream()
          .filter(
              each ->
                  allGroupsFail && groups.stream().anyMatch(group -> group.contains(each.name())))
          .findFirst();
    }
    return addresses.stream()
        .map(vip -> all.stream().filter(each -> each.isOnSubnetOf(vip)).toList())
        .filter(candidates -> candidates.stream().noneMatch(HostInterface::up))
        .flatMap(List::stream)
        .findFirst();
  }

  /**
   * Detects a hung keepalived from the number of unread bytes in its VRRP sockets. A healthy
   * keepalived reads VRRP packets immediately, even in FAULT, so a growing number means that it
   * hangs.
   *
   * <p>A small, constant number is harmless. keepalived never reads the socket that it uses for
   * sending, and attaches a filter to drop incoming packets. A packet that arrives before the
   * filter is attached stays unread forever.
   */
  private void detectHangFromVrrpReceiveQueue(long unreadBytes) {
    boolean grew = lastUnreadBytes > 0 && unreadBytes > lastUnreadBytes;
    hung = grew || (hung && unreadBytes == lastUnreadBytes) || unreadBytes >= LONG_QUEUE_BYTES;
    lastUnreadBytes = unreadBytes;
  }
}
