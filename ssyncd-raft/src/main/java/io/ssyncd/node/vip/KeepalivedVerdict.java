package io.ssyncd.node.vip;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;

import io.ssyncd.node.NodeConfig;
import io.ssyncd.node.Readiness;
import io.ssyncd.node.peer.ClientPorts;
import io.ssyncd.node.vip.KeepalivedDump.Instance;
import io.ssyncd.node.vip.KeepalivedDump.TrackedFile;
import io.ssyncd.node.vip.KeepalivedDump.VirtualAddress;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The result of comparing keepalived's loaded configuration with ssyncd's settings and the host's
 * interfaces. The comparison does no I/O.
 *
 * <p>A finding is an outage only if the host could serve on no VIP at all. Other findings make the
 * member not ready with a lesser impact, so that it still takes over from a leader whose proxy has
 * died.
 *
 * <p>An instance without any address is accepted, because a notify script may add the VIP. So is a
 * VIP on {@code lo}, outside the host's subnets, or in a narrower subnet than the host's, unless
 * that is a /32 or /128. A lesser finding does not make a leader hand over to a standby whose
 * keepalived is unchecked, because that standby probably has the same configuration.
 *
 * @param instances the names of the VRRP instances that move the VIPs
 * @param deviceGroups the interfaces to which keepalived adds the VIPs. A group fails with any of
 *     its interfaces, and the host can take no VIP if all groups fail.
 * @param lowestPriority the lowest configured priority of those instances, or 0 if there is none
 * @param summary the router IDs and addresses of those instances, on which the members must agree;
 *     null if there is a finding, because a faulty member must not outvote the others
 * @param needsDaemon whether one of those instances gives up the VIP when the daemon exits
 * @param checksProxy whether each of them has a check that may be the proxy's
 * @param whyWeightsAreIgnored the line because of which one of them drops its weighted checks, with
 *     the remedy; null if there is none
 * @param trackFileIsUnweighted whether every value except 0 in the track file causes FAULT
 */
record KeepalivedVerdict(
    Readiness readiness,
    Set<String> instances,
    Set<Set<String>> deviceGroups,
    int lowestPriority,
    @Nullable String summary,
    boolean needsDaemon,
    boolean checksProxy,
    @Nullable String whyWeightsAreIgnored,
    boolean trackFileIsUnweighted) {

  /** A subnet with a shorter prefix is so wide that a routed VIP can lie in it by chance. */
  private static final int MIN_TELLING_PREFIX = 16;

  private static final int MAX_SUMMARY_LENGTH = 80;

  /**
   * @param isTrackFile tells whether a path in the dump names {@code promotion.track-file}
   */
  static KeepalivedVerdict of(
      KeepalivedDump dump,
      NodeConfig.Promotion settings,
      List<HostInterface> host,
      List<ClientPorts> proxies,
      Predicate<String> isTrackFile) {
    return new Judge(dump.instances(), settings, host, proxies, isTrackFile).judge();
  }

  private record Judge(
      List<Instance> all,
      NodeConfig.Promotion settings,
      List<HostInterface> host,
      List<ClientPorts> proxies,
      Predicate<String> isTrackFile) {

    KeepalivedVerdict judge() {
      List<Instance> relevant = selectInstances();
      List<Readiness> results = new ArrayList<>();
      for (Instance instance : relevant) {
        Readiness own = checkInstance(instance);
        List<VirtualAddress> vips = vipsOf(instance);
        for (VirtualAddress vip : vips) {
          Readiness accepts = KeepalivedLines.checkAcceptMode(instance, vip, proxies);
          results.add(checkInterface(vip).worseOf(accepts).worseOf(own));
        }
        if (vips.isEmpty()) {
          results.add(own);
        }
      }
      // An instance without addresses leaves them to a notify script, as is usual in clouds.
      if (relevant.stream().noneMatch(instance -> instance.addresses().isEmpty())) {
        settings.vip().stream()
            .filter(vip -> !isVirtual(vip))
            .forEach(vip -> results.add(missingAddress(vip)));
      }
      if (results.isEmpty()) {
        results.add(
            Readiness.notReady(
                "keepalived has none of the VRRP instances that promotion.instances names"));
      }
      Readiness worst = results.stream().reduce(Readiness.READY, Readiness::worseOf);
      boolean servesSome = results.stream().anyMatch(each -> each.impact() != worst.impact());
      return new KeepalivedVerdict(
          worst.isProblem() && servesSome ? Readiness.notReady(worst.reason()) : worst,
          relevant.stream().map(Instance::name).collect(toSet()),
          relevant.stream().map(instance -> devicesNeededBy(instance, relevant)).collect(toSet()),
          relevant.stream().mapToInt(Instance::priority).min().orElse(0),
          worst.isProblem() ? null : summarize(relevant),
          relevant.stream().anyMatch(Instance::needsDaemon),
          relevant.stream().allMatch(Instance::checksProxy),
          relevant.stream()
              .flatMap(each -> KeepalivedLines.findWhyWeightsAreIgnored(each, all).stream())
              .findFirst()
              .orElse(null),
          needsTrackFile()
              && relevant.stream()
                  .flatMap(each -> ownFiles(each).stream())
                  .anyMatch(file -> file.weight() == 0));
    }

    /** Without {@code promotion.vip}, an instance outside the sync group may be unrelated. */
    private Set<String> devicesNeededBy(Instance instance, List<Instance> relevant) {
      return relevant.stream()
          .filter(each -> !settings.vip().isEmpty() || instance.movesWith(each))
          .flatMap(each -> vipsOf(each).stream())
          .map(VirtualAddress::baseDevice)
          .collect(toSet());
    }

    /** Returns the instances that move ssyncd's VIPs. Other instances are not judged. */
    private List<Instance> selectInstances() {
      List<String> names = settings.following().instances();
      List<Instance> named =
          all.stream().filter(each -> names.isEmpty() || names.contains(each.name())).toList();
      if (!settings.vip().isEmpty()) {
        List<Instance> carriers = all.stream().filter(each -> !vipsOf(each).isEmpty()).toList();
        if (!carriers.isEmpty()) {
          return carriers;
        }
        named = named.stream().filter(each -> each.addresses().isEmpty()).toList();
      }
      List<Instance> tracking = named.stream().filter(each -> !ownFiles(each).isEmpty()).toList();
      return names.isEmpty() && !tracking.isEmpty() ? tracking : named;
    }

    private List<VirtualAddress> vipsOf(Instance instance) {
      return instance.addresses().stream()
          .filter(each -> settings.vip().isEmpty() || settings.vip().contains(each.ip()))
          .toList();
    }

    private boolean isVirtual(InetAddress ip) {
      return all.stream()
          .anyMatch(each -> each.addresses().stream().anyMatch(vip -> vip.ip().equals(ip)));
    }

    private Readiness missingAddress(InetAddress vip) {
      return Readiness.unavailable(
          "keepalived does not have the VIP "
              + vip.getHostAddress()
              + " (promotion.vip); it has "
              + describeAddresses(all));
    }

    /** A VIP outside all of the host's subnets is routed, so any interface can be right. */
    private Readiness checkInterface(VirtualAddress vip) {
      List<String> onSubnet =
          host.stream()
              .filter(each -> each.addresses().stream().anyMatch(own -> placesVip(own, vip)))
              .map(HostInterface::name)
              .toList();
      if (onSubnet.isEmpty()
          || hasOwnSubnet(vip)
          || onSubnet.contains(vip.device())
          || onSubnet.contains(vip.baseDevice())
          || vip.device().equals("lo")
          || vip.ip().isLinkLocalAddress()) {
        return Readiness.READY;
      }
      return Readiness.unavailable(
          "keepalived puts the VIP "
              + vip.ip().getHostAddress()
              + " on "
              + vip.baseDevice()
              + ", but its subnet is on "
              + onSubnet.get(0));
    }

    /** A narrower prefix brings a route that wins over those of the host's wider subnets. */
    private boolean hasOwnSubnet(VirtualAddress vip) {
      return vip.prefixLength() < vip.ip().getAddress().length * Byte.SIZE
          && host.stream()
              .flatMap(each -> each.addresses().stream())
              .filter(own -> placesVip(own, vip))
              .allMatch(own -> own.prefixLength() < vip.prefixLength());
    }

    /** Addresses that keepalived added prove nothing, because they may be misplaced themselves. */
    private boolean placesVip(HostInterface.Address own, VirtualAddress vip) {
      return own.isOnSameSubnet(vip.ip())
          && own.prefixLength() >= Math.min(vip.prefixLength(), MIN_TELLING_PREFIX)
          && !isVirtual(own.ip());
    }

    private Readiness checkInstance(Instance instance) {
      String subject = KeepalivedLines.subjectOf(instance);
      if (instance.disabled()) {
        return Readiness.unavailable(
            subject
                + " stays in FAULT because of a configuration error that keepalived has logged");
      }
      return checkTrackFile(instance, subject)
          .worseOf(checkPreemption(instance, subject))
          .worseOf(checkTrackedDevices(instance, subject));
    }

    /**
     * The strict gate hides this FAULT on a standby. The VIP's own interfaces are left to {@link
     * KeepalivedHealthProbe}.
     */
    private Readiness checkTrackedDevices(Instance instance, String subject) {
      Set<String> ofVips = devicesNeededBy(instance, List.of(instance));
      List<Instance> group = all.stream().filter(instance::movesWith).toList();
      return host.stream()
          .filter(each -> !each.up() && !ofVips.contains(each.name()))
          .map(HostInterface::name)
          .filter(name -> group.stream().anyMatch(each -> each.trackedDevices().contains(name)))
          .findFirst()
          .map(name -> subject + " stays in FAULT because it tracks " + name + ", which is down")
          .map(Readiness::unavailable)
          .orElse(Readiness.READY);
    }

    /** If leadership follows the VIP, the track file may serve only to name the heartbeat file. */
    private boolean needsTrackFile() {
      return settings.trackFile().isPresent()
          && (settings.drawsAddress() || settings.gate() == NodeConfig.Gate.STRICT);
    }

    private Readiness checkTrackFile(Instance instance, String subject) {
      if (!needsTrackFile()) {
        return Readiness.READY;
      }
      String expected = settings.trackFile().orElseThrow() + " (promotion.track-file)";
      String needsWeight = subject + " must track " + expected + " with weight 1";
      Optional<String> ignored = KeepalivedLines.findWhyWeightsAreIgnored(instance, all);
      List<TrackedFile> own = ownFiles(instance);
      if (own.stream().anyMatch(file -> file.weight() < 0)) {
        return Readiness.unavailable(needsWeight);
      }
      // The host still serves; see TrackFile.valueWithoutWeight.
      if (own.stream().anyMatch(file -> file.weight() == 0)) {
        return Readiness.notReady(ignored.orElse(needsWeight));
      }
      if (!own.isEmpty()) {
        return checkGroupFollowsFile(instance, expected);
      }
      List<TrackedFile> others = instance.trackedFiles();
      if (others.isEmpty() && ignored.isPresent()) {
        return Readiness.notReady(ignored.get());
      }
      if (others.isEmpty()) {
        return Readiness.notReady(
            subject
                + " does not track "
                + expected
                + "; keepalived drops a track_file whose directory is missing at its start");
      }
      String paths = others.stream().map(TrackedFile::path).collect(joining(", "));
      String reason = subject + " tracks " + paths + " instead of " + expected;
      return others.stream().anyMatch(file -> file.value() * file.weight() <= TrackFile.FORCE_FAULT)
          ? Readiness.unavailable(reason)
          : Readiness.notReady(reason);
    }

    /** A group shares FAULT, but preempts only if each of its instances has the higher priority. */
    private Readiness checkGroupFollowsFile(Instance instance, String expected) {
      return all.stream()
          .filter(each -> settings.gate() != NodeConfig.Gate.STRICT && instance.movesWith(each))
          .filter(
              each -> each.trackedFiles().stream().map(TrackedFile::path).noneMatch(isTrackFile))
          .findFirst()
          .map(
              each ->
                  Readiness.notReady(
                      KeepalivedLines.subjectOf(each)
                          + " does not track "
                          + expected
                          + ", so its group would not follow the leader; move track_file into"
                          + " vrrp_sync_group "
                          + each.syncGroup()))
          .orElse(Readiness.READY);
    }

    /** Includes what the other instances of its sync group track. */
    private List<TrackedFile> ownFiles(Instance instance) {
      return all.stream()
          .filter(instance::movesWith)
          .flatMap(each -> each.trackedFiles().stream())
          .filter(file -> isTrackFile.test(file.path()))
          .toList();
    }

    /** {@code nopreempt} is harmless if every check causes FAULT instead of a lower priority. */
    private Readiness checkPreemption(Instance instance, String subject) {
      if (!instance.preempts() && instance.hasWeightedChecks()) {
        return Readiness.notReady(
            subject
                + " has nopreempt, so it would leave the VIP on a balancer whose priority has"
                + " dropped; remove that line");
      }
      if (settings.drawsAddress()
          && instance.preemptDelaySeconds() > Readiness.MAX_DELAY.toSeconds()) {
        return Readiness.notReady(
            subject
                + " has a preempt_delay, so the VIP would follow the leader late; remove that"
                + " line");
      }
      return Readiness.READY;
    }

    private static String summarize(List<Instance> instances) {
      String text =
          instances.stream()
              .map(
                  each ->
                      "router ID " + each.routerId() + " with " + describeAddresses(List.of(each)))
              .sorted()
              .collect(joining(" and "));
      return text.length() <= MAX_SUMMARY_LENGTH
          ? text
          : text.substring(0, MAX_SUMMARY_LENGTH - 24)
              + "... (checksum "
              + Integer.toHexString(text.hashCode())
              + ")";
    }

    /** Omits link-local addresses, which may differ between hosts. */
    private static String describeAddresses(List<Instance> instances) {
      String text =
          instances.stream()
              .flatMap(each -> each.addresses().stream())
              .map(VirtualAddress::ip)
              .filter(ip -> !ip.isLinkLocalAddress())
              .map(InetAddress::getHostAddress)
              .sorted()
              .collect(joining(", "));
      return text.isEmpty() ? "no address" : text;
    }
  }
}
