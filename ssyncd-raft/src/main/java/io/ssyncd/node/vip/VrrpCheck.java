package io.ssyncd.node.vip;

import io.ssyncd.node.vip.KeepalivedDump.Instance;
import io.ssyncd.node.vip.VrrpAdvertisement.Channel;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;

/**
 * Decides whether the VIP holder's advertisements arrive, and whether a foreign router uses the
 * same router ID. Its only I/O is {@link Cluster#includes}. Its clock advances by {@link #POLL_MS}
 * at each poll, so a pause of the daemon never counts as silence. Times are in milliseconds. Not
 * thread-safe.
 */
final class VrrpCheck {
  static final long POLL_MS = 500;

  /** Outlasts the time for which the members' reports of the VIP holder can be outdated. */
  private static final long PATIENCE_MS = 5_000;

  /** Applies while the interval of the advertisements is unknown. */
  private static final long LONG_PATIENCE_MS = 10_000;

  /** A foreign router with a lower priority gives up its own VIP, and is then silent. */
  private static final long MEMORY_MS = 3_600_000;

  private static final int MAX_SIGHTINGS = 512;
  private static final int MAX_SOURCES = 8;

  /**
   * @param holders the other reachable members that hold the VIP and run keepalived
   * @param noPeerHoldsVip whether every other balancer is known not to hold it
   * @param addresses the known addresses and host names of all members, including unreachable ones
   */
  record Cluster(
      List<String> holders, boolean holdsVip, boolean noPeerHoldsVip, Set<String> addresses) {
    /** May block on DNS, so call it only for a sender that would otherwise be foreign. */
    boolean includes(InetAddress source) {
      return addresses.contains(source.getHostAddress())
          || addresses.stream().anyMatch(host -> resolvesTo(host, source));
    }

    private static boolean resolvesTo(String host, InetAddress address) {
      try {
        return List.of(InetAddress.getAllByName(host)).contains(address);
      } catch (UnknownHostException hasNoAddress) {
        return false;
      }
    }
  }

  private record Sighting(VrrpAdvertisement advert, long firstMs, long lastMs) {}

  private final List<InetAddress> vips;
  private final boolean keepalivedMovesVip;

  /** The last advertisement for each sender, interface and router ID, oldest first. */
  private final Map<List<Object>, Sighting> sightings = new LinkedHashMap<>();

  private long now;
  private List<String> holders = List.of();
  private long holdersChangedMs;
  private long peerMayHaveHeldVipMs;
  private long overflowedMs = -MEMORY_MS;

  /**
   * @param keepalivedMovesVip false if the local keepalived may be unrelated to the VIP
   */
  VrrpCheck(List<InetAddress> vips, boolean keepalivedMovesVip) {
    this.vips = vips;
    this.keepalivedMovesVip = keepalivedMovesVip;
  }

  /**
   * @param instances those that move the VIP; empty without a dump
   */
  VrrpReport poll(
      List<VrrpAdvertisement> arrived,
      boolean overflowed,
      List<Instance> instances,
      Cluster cluster) {
    now += POLL_MS;
    arrived.forEach(this::remember);
    sightings.values().removeIf(each -> now - each.lastMs > MEMORY_MS);
    overflowedMs = overflowed ? now : overflowedMs;
    holdersChangedMs = holders.equals(cluster.holders) ? holdersChangedMs : now;
    holders = cluster.holders;
    peerMayHaveHeldVipMs = cluster.noPeerHoldsVip && !vips.isEmpty() ? peerMayHaveHeldVipMs : now;

    List<Channel> channels = new ArrayList<>();
    Set<InetAddress> own = new HashSet<>(vips);
    for (Instance instance : instances) {
      channels.add(instance.channel());
      instance.addresses().forEach(each -> own.add(each.ip()));
    }
    String unchecked = instances.isEmpty() ? learnChannels(channels) : "";
    Predicate<VrrpAdvertisement> hasOwnVip =
        advert -> advert.addresses().isEmpty() || !Collections.disjoint(advert.addresses(), own);

    int received = 0;
    List<String> overdue = new ArrayList<>();
    String foreign = "";
    for (Channel channel : channels) {
      List<Sighting> ofCluster = new ArrayList<>();
      for (Sighting each : sightings.values()) {
        if (channel.receives(each.advert.channel())) {
          if ((hasOwnVip.test(each.advert) && !isImpostor(each))
              || cluster.includes(each.advert.source())) {
            ofCluster.add(each);
          } else if (!each.advert.resigns()) {
            foreign = describe(each.advert);
          }
        }
      }
      long lastMs = holdersChangedMs;
      long patience = patienceFor(channel);
      String cause = "";
      for (Sighting each : ofCluster) {
        if (channel.accepts(each.advert.channel())) {
          lastMs = Math.max(lastMs, each.lastMs);
          patience = Math.max(patience, patienceFor(each.advert.channel()));
        } else if (isRecent(each)) {
          cause = ", because their VRRP version or advert_int differs from its own";
        }
      }
      if (now - lastMs > patience) {
        overdue.add(" for router ID " + channel.routerId() + cause);
      } else if (lastMs > holdersChangedMs) {
        received++;
      }
    }
    // Without promotion.vip, some instances may be unrelated. A second holder receives nothing for
    // the instances whose master it is. In both cases, one working instance must suffice.
    int needed = vips.isEmpty() || cluster.holdsVip ? 1 : Math.max(1, channels.size());
    boolean silent = !overdue.isEmpty() && channels.size() - overdue.size() < needed;
    boolean waitedLong = now - holdersChangedMs > LONG_PATIENCE_MS;
    if (channels.isEmpty() && keepalivedMovesVip && waitedLong) {
      silent = sightings.values().stream().noneMatch(this::isRecent);
    }
    String names = String.join(" and ", holders);
    List<String> sources =
        instances.stream()
            .flatMap(each -> each.source().stream())
            .map(InetAddress::getHostAddress)
            .distinct()
            .limit(MAX_SOURCES)
            .toList();
    if (holders.isEmpty()) {
      return new VrrpReport("", "", "", foreign, sources);
    }
    if (silent && now - overflowedMs <= LONG_PATIENCE_MS) {
      return new VrrpReport("", "", "too many VRRP packets arrive", foreign, sources);
    }
    if (silent) {
      String missing =
          "the VRRP advertisements of " + names + (overdue.isEmpty() ? "" : overdue.get(0));
      return new VrrpReport("", missing, "", foreign, sources);
    }
    boolean confirmed = received >= needed && unchecked.isEmpty();
    return new VrrpReport(
        confirmed ? names : "", "", waitedLong ? unchecked : "", foreign, sources);
  }

  private void remember(VrrpAdvertisement advert) {
    Channel channel = advert.channel();
    List<Object> key = List.of(advert.source(), channel.devices(), channel.routerId());
    Sighting before = sightings.remove(key);
    if (before == null && !advert.addresses().isEmpty()) {
      // The sender may have moved these addresses to another router ID.
      sightings
          .values()
          .removeIf(
              each ->
                  each.advert.source().equals(advert.source())
                      && each.advert.channel().routerId() != channel.routerId()
                      && each.advert.addresses().equals(advert.addresses()));
    }
    sightings.put(
        key, new Sighting(advert, before != null && isRecent(before) ? before.firstMs : now, now));
    if (sightings.size() > MAX_SIGHTINGS) {
      sightings.remove(sightings.keySet().iterator().next());
    }
  }

  /**
   * Adds the channel on which each VIP was last advertised. Returns why the result is incomplete,
   * or an empty text.
   */
  private String learnChannels(List<Channel> channels) {
    String unchecked =
        vips.isEmpty() ? "its router ID is unknown, and promotion.vip is not set" : "";
    for (InetAddress vip : vips) {
      List<VrrpAdvertisement> found =
          sightings.values().stream()
              .map(Sighting::advert)
              .filter(each -> each.addresses().contains(vip))
              .toList();
      if (found.isEmpty()) {
        unchecked = "its router ID is unknown, and no advertisement names " + vip.getHostAddress();
      } else {
        channels.add(found.get(found.size() - 1).channel());
      }
    }
    return unchecked;
  }

  /**
   * An unknown sender of the cluster's own VIP may be a member whose daemon is down. It is foreign
   * only if it keeps advertising while all other balancers deny that they hold the VIP.
   */
  private boolean isImpostor(Sighting sighting) {
    return isRecent(sighting)
        && sighting.lastMs - Math.max(sighting.firstMs, peerMayHaveHeldVipMs) > PATIENCE_MS;
  }

  private boolean isRecent(Sighting sighting) {
    return now - sighting.lastMs <= patienceFor(sighting.advert.channel());
  }

  private static long patienceFor(Channel channel) {
    return Math.max(PATIENCE_MS, 4 * channel.intervalMs());
  }

  private static String describe(VrrpAdvertisement advert) {
    return advert.source().getHostAddress()
        + " has advertised "
        + (advert.addresses().isEmpty() ? "itself" : advert.addresses().get(0).getHostAddress())
        + " with router ID "
        + advert.channel().routerId();
  }
}
